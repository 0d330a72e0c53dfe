package inject

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// An outcome records where a target's requests go after the changes. Its hosts are those of the
// rules, so they may be wildcards, or empty for every host.
type outcome struct {
	routed []string // the hosts on which requests reach the sidecar
	// elsewhere maps other hosts to a description of the rule that takes the requests.
	elsewhere map[string]string
}

// routeWebhooks makes the Ingresses and HTTPRoutes send each target to the sidecar.
func (e *editor) routeWebhooks() error {
	targets, err := e.targets()
	if err != nil || len(targets) == 0 {
		return err
	}
	for _, app := range e.appServices() {
		if err := e.checkSelector(app); err != nil && !e.checking { // Check looks at the real Services
			return err
		}
		if err := e.checkRollouts(app); err != nil {
			return err
		}
	}
	err = e.routeTargets(targets)
	if d, ok := errors.AsType[*doubt](err); ok && e.checking {
		return fmt.Errorf("%w\n\n%s", d, strings.TrimSpace(d.remedy+"\nIf you are sure that webhooks reach the sidecar unchanged, add --skip "+d.resource.String()+"."))
	} else if ok {
		return fmt.Errorf("%w\n\n%s", d, d.advice(targets))
	}
	return err
}

func (e *editor) routeTargets(targets []target) error {
	if err := e.once("other routers", e.checkOtherRouters); err != nil {
		return err
	}
	for _, t := range targets {
		result := &outcome{elsewhere: map[string]string{}}
		if err := e.routeIngresses(t, result); err != nil {
			return err
		}
		if err := e.routeHTTPRoutes(t, result); err != nil {
			return err
		}
		if err := e.checkOutcome(t, result); err != nil {
			return err
		}
	}
	for _, app := range e.appServices() {
		if app.Spec.Type == "LoadBalancer" {
			e.warn("%s has the type LoadBalancer, and webhooks that are sent to its own address bypass the sidecar; make it a ClusterIP, or use --whole-site", app)
		}
	}
	return nil
}

// checkOutcome returns an error if the provider's requests would not reach the sidecar.
func (e *editor) checkOutcome(t target, result *outcome) error {
	if t.optional {
		return nil
	}
	hosts := t.hosts
	if len(hosts) == 0 && e.config.PublicURL != nil {
		hosts = []string{strings.ToLower(e.config.PublicURL.Hostname())}
	}
	missing := filter(hosts, func(host string) bool {
		return !slices.ContainsFunc(result.routed, func(routed string) bool { return coversHost(routed, host) })
	})
	if len(result.routed) > 0 && len(missing) == 0 {
		return nil
	}
	if e.skipsRouting() {
		e.warn("no rule that inject checked sends %s to the sidecar; route it yourself", t)
		return nil
	}
	if len(result.routed) == 0 {
		return e.notRouted(t, result, slices.Sorted(maps.Keys(result.elsewhere)))
	}
	if taken := filter(missing, func(host string) bool { return result.elsewhere[host] != "" }); len(taken) > 0 {
		return e.notRouted(t, result, taken)
	}
	// A CDN may change the host, so this is not certain to be wrong.
	e.warn("no rule for %s in the input sends %s to the sidecar; check the host that the provider calls", strings.Join(missing, " or "), t)
	return nil
}

// notRouted explains that t does not reach the app, and where it goes on the given hosts.
func (e *editor) notRouted(t target, result *outcome, hosts []string) error {
	var b strings.Builder
	port := e.AppPort
	advice := "If that is a proxy that calls the app's Service, use --whole-site. Otherwise check the path, upstream and --workload."
	if e.checking {
		port = sidecarPort
		advice = "Correct the rule or its Service. If that is a proxy that calls the sidecar, name the rule's resource with --skip."
	}
	fmt.Fprintf(&b, "no Ingress or HTTPRoute in the input sends %s to port %d of the app's pods, so %s would not be protected\n\n", t, port, t.owner)
	for _, host := range hosts {
		fmt.Fprintf(&b, "On %s, %s.\n", cmp.Or(host, "every host"), result.elsewhere[host])
	}
	if len(hosts) > 0 {
		b.WriteString(advice)
		return errors.New(b.String())
	}
	b.WriteString("If you have such a resource, pass it too, and check that it serves the path.\n")
	b.WriteString("If requests reach the app's Service directly, as with a LoadBalancer, use --whole-site.\n")
	fmt.Fprintf(&b, "Or use --pods-only, and after the rollout send the path to %s yourself.", webhookBackend(e.appServices()))
	return errors.New(b.String())
}

func webhookBackend(apps []*manifest) string {
	var names []string
	for _, app := range apps {
		names = append(names, "Service/"+app.webhookServiceName())
	}
	return fmt.Sprintf("port %d of %s", webhookPort, strings.Join(names, " or "))
}

// A doubt is an error that means that a resource must be changed by hand.
type doubt struct {
	resource *manifest
	app      *manifest // the app's Service, which the resource routes to
	reason   string    // continues a sentence that starts with the resource
	remedy   string    // an optional sentence about this particular case
}

func (d *doubt) Error() string { return d.resource.String() + " " + d.reason }

// advice returns a message that tells the user what to add and how to continue.
func (d *doubt) advice(targets []target) string {
	var b strings.Builder
	if d.remedy != "" {
		b.WriteString(d.remedy + "\n\n")
	}
	b.WriteString("To route webhooks by hand:\n")
	b.WriteString("  1. Apply the manifests with --pods-only, and wait for the rollout.\n")
	fmt.Fprintf(&b, "  2. Send these URLs, unchanged and with their present access rules, to %s:\n", webhookBackend([]*manifest{d.app}))
	for _, t := range targets {
		if t.prefix {
			fmt.Fprintf(&b, "       %s and everything below it\n", t)
		} else {
			fmt.Fprintf(&b, "       %s\n", t)
		}
	}
	fmt.Fprintf(&b, "  3. From then on, run inject with --pods-ready --skip %s.\n", d.resource)
	b.WriteString("Or use --whole-site, which needs no new rules.")
	return b.String()
}

// mayMatch reports whether a controller's regular expression could match the start of p. It
// returns true if it does not understand the expression.
func mayMatch(expression, p string) bool {
	re, err := regexp.Compile("(?i)^(?:" + expression + ")")
	return err != nil || re.MatchString(p)
}

// mayMatchBelow is like mayMatch, but also considers every path below p.
func mayMatchBelow(expression, p string) bool {
	re, err := regexp.Compile(strings.TrimPrefix(expression, "^"))
	if err != nil {
		return true
	}
	start, _ := re.LiteralPrefix()
	start = strings.ToLower(start)
	folder := strings.ToLower(strings.TrimSuffix(p, "/") + "/")
	return strings.HasPrefix(folder, start) || strings.HasPrefix(start, folder)
}

// describeRoute summarises a rule that now sends t to the sidecar.
func (e *editor) describeRoute(resource *manifest, hosts []string, t target, app *manifest, isPrefix bool) {
	where := cmp.Or(strings.Join(hosts, ", "), "every host")
	line := fmt.Sprintf("%s: sends %s on %s to Service/%s", resource, t, where, app.webhookServiceName())
	switch {
	case e.checking: // the user names the Service, and app may be the one that was meant for webhooks
		line = fmt.Sprintf("%s: sends %s on %s to a Service that targets port %d; %s targets the app's port %d", resource, t, where, sidecarPort, app, e.AppPort)
	case isPrefix:
		line += "; pages below that path now pass through the sidecar too"
	case len(t.query) > 0:
		line += "; the provider must spell the query exactly so"
	}
	e.changed("%s", line)
}
