package setup

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/cmd/oncegate/internal/setup/phpapp"
	"oncegate/provider"
)

// webhooks returns those that are found and those that are named, each path once.
func (p *Plan) webhooks(ctx context.Context) (hooks []phpapp.Webhook, err error) {
	presets, err := provider.All()
	if err != nil {
		return nil, err
	}
	var found []phpapp.Webhook
	switch p.Kind {
	case Laravel:
		found, err = phpapp.Laravel{Dir: p.Dir, PHP: p.php}.Webhooks(ctx, presets)
	case WordPress:
		found = phpapp.WordPress(p.site.root)
		p.note(doctor.Skipped, "nginx", p.site.main.Where(), "WordPress also takes wc-api and rest_route from a form's body, and routes from a batch's, which nginx does not see: no provider sends that, and such a request meets the plugin's own check alone", "")
	case PHP:
		found, err = phpapp.Scripts(p.site.root, presets)
	}
	if err != nil {
		p.note(doctor.Warning, "routes", p.Dir, err.Error(), "run it as the app's owner to see why, or name webhooks with --route")
	}
	for i, h := range found {
		if h.Optional != "" { // no prefix: one secret for all would refuse the others' deliveries
			p.note(doctor.Warning, "webhook", h.Path+h.Optional, "the paths below "+h.Path+" are NOT protected unless they are named: each may have a secret of its own",
				"name each that a sender was told, as in --route "+cmp.Or(h.Provider, "PROVIDER")+"="+h.Path+"/connect")
		}
		if h.Provider == "mollie" && phpapp.SecretVariables(h.Provider, p.env) == nil {
			found[i].Provider = "mollie-classic" // which is not signed
		}
	}
	for _, route := range p.Routes {
		name, path, ok := strings.Cut(route, "=")
		if _, err := provider.Get(name); err != nil || !ok {
			return nil, fmt.Errorf("--route %s: must be PROVIDER=PATH, as in stripe=/stripe/webhook; `oncegate providers` lists them", route)
		}
		found = append(found, phpapp.Webhook{Path: path, Provider: name, Source: "--route"})
	}
	for _, h := range found {
		hooks = append(slices.DeleteFunc(hooks, func(earlier phpapp.Webhook) bool { return earlier.Path == h.Path }), h)
	}
	return hooks, nil
}

// examineLaravel says what in the app makes duplicates or loses events, oncegate or not.
func (p *Plan) examineLaravel(ctx context.Context, hooks []phpapp.Webhook, public *url.URL) {
	s, err := phpapp.Laravel{Dir: p.Dir, PHP: p.php}.Settings(ctx)
	if err != nil {
		p.note(doctor.Skipped, "laravel", p.Dir, "queue, CSRF and TrustProxies were not looked at: "+err.Error(), "")
		return
	}
	for _, h := range hooks {
		if slices.Contains(s.CSRF, h.Path) {
			p.note(doctor.Fault, "csrf", h.Path, "asks for a CSRF token, so every delivery is answered 419",
				fmt.Sprintf("add '%s' to $except in VerifyCsrfToken; since Laravel 11, to validateCsrfTokens(except: [...]) in bootstrap/app.php", h.Path[1:]))
		}
	}
	if s.RetryAfter > 0 && s.RetryAfter <= s.Timeout {
		p.note(doctor.Fault, "queue", "config/queue.php",
			fmt.Sprintf("retry_after of %s is %ds, and a job may take %ds (%s): it runs twice, behind the webhook, where no proxy sees it", s.Queue, s.RetryAfter, s.Timeout, s.TimeoutOf),
			fmt.Sprintf("set retry_after to %d", s.Timeout+30))
	}
	switch behindProxy := public.Scheme == "https" && !hasTLS(p.site.main); {
	case behindProxy && len(s.Proxies) == 0:
		p.note(doctor.Warning, "proxies", "TrustProxies", "TLS ends in front of nginx, and the app believes no proxy: it takes requests for http, and the proxy for the sender", "name that proxy's address there")
	case !behindProxy && (slices.Contains(s.Proxies, "*") || slices.Contains(s.Proxies, "**")):
		p.note(doctor.Warning, "proxies", "TrustProxies", "believes everybody: a sender can choose the address that the app sees", "name the proxies in front of nginx, if there are any; oncegate needs no entry")
	}
}
