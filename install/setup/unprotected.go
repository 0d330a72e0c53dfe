package setup

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/install/setup/phpapp"
	"oncegate/provider"
)

// routeAdvice tells the user how to add a route for a webhook.
func routeAdvice(w phpapp.Webhook) string {
	flag := "--route " + cmp.Or(w.Provider, "PROVIDER") + "="
	advice := "add " + flag + quotedPath(w.Path)
	if _, obstacle := pathSettings(w); obstacle != "" {
		advice = "add " + flag + "PATH for each path that the provider calls (" + obstacle + ")"
	}
	if w.Provider == "" {
		advice += ", where PROVIDER is a name from `oncegate providers`, a provider file, or NAME:turns to leave verification to the app"
	}
	return advice
}

// quotedPath quotes a path from the app if necessary, because root will paste it into a shell.
func quotedPath(path string) string {
	if plainPath.MatchString(path) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

// withoutUncertain removes the paths that only resemble webhooks, and warns about each. Enforcing
// one to which browsers return after a payment would break that page.
func (p *Plan) withoutUncertain(hooks []phpapp.Webhook) []phpapp.Webhook {
	return slices.DeleteFunc(hooks, func(w phpapp.Webhook) bool {
		if w.Uncertain {
			p.note(doctor.Warning, "webhook", w.Path, "may be a webhook, and is NOT protected ("+w.Source+")",
				"if this is the URL that you gave a provider, and browsers do not visit it, "+routeAdvice(w))
		}
		return w.Uncertain
	})
}

// noteUnusedSecrets warns about the signing secrets of providers for which no webhook was found.
func (p *Plan) noteUnusedSecrets(hooks []phpapp.Webhook, presets []*provider.Preset) {
	var known []string
	for _, w := range hooks {
		known = append(known, p.secretVariables(w)...)
	}
	for _, preset := range presets {
		for _, variable := range phpapp.SecretVariables(preset, p.env) {
			// Many apps have the API key of a service such as Twilio, but receive nothing from it.
			mayBeAPIKey := !preset.Payments && slices.Contains(preset.Secret.Variables, variable)
			if mayBeAPIKey || slices.Contains(known, variable) {
				continue
			}
			known = append(known, variable)
			p.note(doctor.Warning, "webhook", variable, "is set, but no webhook for "+preset.Title+" was found",
				"if the app has one, "+routeAdvice(phpapp.Webhook{Provider: preset.Name, Path: "PATH"}))
		}
	}
}

// noteMissingRoutes warns about the webhooks that an edited configuration lacks.
func (p *Plan) noteMissingRoutes(ctx context.Context) error {
	presets, err := p.presets()
	if err != nil {
		return err
	}
	for _, w := range p.detectWebhooks(ctx, presets) {
		if !hasRoute(p.Config, w.Path) {
			p.note(doctor.Warning, "webhook", w.Path, "may be a webhook, and has no route ("+w.Source+")",
				"if a provider calls it and browsers do not, add a route to "+p.host.configFile()+" and run init again")
		}
	}
	return nil
}
