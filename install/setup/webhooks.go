package setup

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/install/setup/phpapp"
	"oncegate/provider"
)

// detectWebhooks inspects the app. If that fails, it adds a warning to the report.
func (p *Plan) detectWebhooks(ctx context.Context, presets []*provider.Preset) (found []phpapp.Webhook) {
	var err error
	switch p.Kind {
	case Laravel:
		found, err = phpapp.Laravel{Dir: p.Dir, PHP: p.php}.Webhooks(ctx, presets)
	case WordPress:
		found = phpapp.WordPress(p.site.root, p.wordpress)
	default:
		found, err = phpapp.Scripts(p.site.root, presets)
	}
	if err != nil {
		p.note(doctor.Warning, "routes", p.Dir, err.Error(), "check that PHP's user can run `php artisan`, or specify webhooks with --route")
	}
	return found
}

// webhooks returns the detected webhooks and those from --route, with one entry per URL. origins
// are the site's URLs.
func (p *Plan) webhooks(ctx context.Context, origins []*url.URL) (hooks []phpapp.Webhook, err error) {
	presets, err := p.presets()
	if err != nil {
		return nil, err
	}
	found := p.detectWebhooks(ctx, presets)
	hasMolliePackage := slices.ContainsFunc(found, isLaravelMollie)
	for i, w := range found {
		// A Laravel route such as /webhook/{configKey?} also serves longer paths. Warn about
		// them instead of covering them all with path_prefix, because each may have a
		// different secret.
		if w.Optional != "" && !w.Uncertain {
			p.note(doctor.Warning, "webhook", w.Path+w.Optional, "the paths below "+w.Path+" are NOT protected automatically, because each may have its own secret",
				"add each path that a provider calls, such as --route "+cmp.Or(w.Provider, "PROVIDER")+"="+quotedPath(w.Path+"/connect"))
		}
		secretIsForAnother := hasMolliePackage && !isLaravelMollie(w)
		if w.Provider == "mollie" && (p.secretVariables(w) == nil || secretIsForAnother) {
			found[i].Provider = "mollie-classic" // Mollie's classic webhooks are unsigned
		}
	}
	for _, route := range p.Routes {
		w, err := p.parseRoute(route, origins)
		if err != nil {
			return nil, err
		}
		found = append(found, w)
	}
	for _, w := range found {
		samePath := func(earlier phpapp.Webhook) bool { return earlier.Path == w.Path }
		if !w.Uncertain || !slices.ContainsFunc(hooks, samePath) {
			hooks = p.replace(hooks, w)
		}
	}
	for i, w := range hooks {
		if w.SignatureHeader != "" { // no event ID is known, and two different events can have the same body
			hooks[i].TakesTurns = !p.mustKeepKey(ctx, w)
		}
	}
	p.findSleepers(ctx, hooks)
	p.noteUnusedSecrets(hooks, presets)
	return p.withoutUncertain(hooks), nil
}

// isLaravelMollie reports whether w is the handler for signed events in mollie/laravel-mollie.
func isLaravelMollie(w phpapp.Webhook) bool { return strings.HasPrefix(w.Source, `Mollie\Laravel\`) }

// findSleepers sets Sleeps on the webhooks whose handlers sleep.
func (p *Plan) findSleepers(ctx context.Context, hooks []phpapp.Webhook) {
	sleeps := func(path string) bool { return phpapp.ScriptSleeps(p.site.root, path) }
	if p.Kind == Laravel {
		sleeps = phpapp.Laravel{Dir: p.Dir, PHP: p.php}.Sleepers(ctx)
	}
	for i, w := range hooks {
		path, _, _ := strings.Cut(w.Path, "?")
		hooks[i].Sleeps = sleeps(path)
	}
}

var routeParameter = regexp.MustCompile(`\{[^}]*\}`)

// checkLaravel reports problems in the app's CSRF, queue and proxy settings that oncegate
// cannot fix.
func (p *Plan) checkLaravel(ctx context.Context, hooks []phpapp.Webhook, public *url.URL) {
	s, err := phpapp.Laravel{Dir: p.Dir, PHP: p.php}.Settings(ctx)
	if err != nil {
		p.note(doctor.Skipped, "laravel", p.Dir, "could not check the queue, CSRF and TrustProxies settings: "+err.Error(), "")
		return
	}
	for _, w := range hooks {
		if !slices.Contains(s.CSRF, w.Path+w.Optional) {
			continue
		}
		if w.Provider == "" {
			// This may be a form that manages webhooks, which must keep its protection.
			p.note(doctor.Warning, "csrf", w.Path, "requires a CSRF token, so if a provider calls it, every delivery fails with status 419", "")
			continue
		}
		except := routeParameter.ReplaceAllString(w.Path[1:]+strings.TrimPrefix(w.Optional, "/"), "*")
		p.note(doctor.Error, "csrf", w.Path, "requires a CSRF token, so every delivery fails with status 419",
			fmt.Sprintf("add '%s' to $except in VerifyCsrfToken; since Laravel 11, to validateCsrfTokens(except: [...]) in bootstrap/app.php", except))
	}
	if s.RetryAfter > 0 && s.RetryAfter <= s.Timeout {
		p.note(doctor.Error, "queue", "config/queue.php",
			fmt.Sprintf("retry_after of %s is %ds, but a job may take %ds (%s), so the queue can run a slow job twice", s.Queue, s.RetryAfter, s.Timeout, s.TimeoutOf),
			fmt.Sprintf("set retry_after to %d", s.Timeout+30))
	}
	behindProxy := public.Scheme == "https" && !hasTLS(p.site.public()[0])
	trustsAll := slices.Contains(s.Proxies, "*") || slices.Contains(s.Proxies, "**")
	switch {
	case behindProxy && len(s.Proxies) == 0:
		p.note(doctor.Warning, "proxies", "TrustProxies", "a proxy in front of nginx terminates TLS, but the app trusts no proxy, so it sees the wrong scheme and client address", "add that proxy's address to TrustProxies")
	case !behindProxy && trustsAll:
		p.note(doctor.Warning, "proxies", "TrustProxies", "trusts all addresses, so clients can forge their IP address", "list only the proxies in front of nginx, if any; oncegate needs no entry")
	}
}
