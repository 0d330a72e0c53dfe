package doctor

import (
	"context"
	"errors"
	"fmt"

	"oncegate/config"
	"oncegate/proxy/probe"
)

var errPublic = errors.New("must be http:// or https:// and a host, and nothing after it: https://shop.example")

// ParsePublic checks the address for Options.Public.
func ParsePublic(text string) error {
	if _, ok := config.ParseOrigin(text); !ok {
		return errPublic
	}
	return nil
}

// public probes every route in every spelling of its path, by the way that senders take.
func (r *Report) public(ctx context.Context, o Options) {
	c := o.Config
	if c.PublicURL == nil || c.ProbeInterval == 0 {
		r.add("probe", "-", Skipped, "a running oncegate won't notice when the web server stops sending it the webhooks", "set public_url, and leave probe_interval above 0")
	}
	public, ok := config.ParseOrigin(o.Public)
	if !ok {
		r.add("public", "-", Skipped, "whether senders reach oncegate was not tried", "--public https://shop.example tries it")
		return
	}
	for _, route := range c.Routes {
		if route.Mode == config.ModeOff {
			r.add("public", route.Name, Skipped, "not probed: the route is off", "")
			continue
		}
		p := probe.Prober{Client: probe.NewClient(2 * o.Timeout), Namespace: c.Namespace, Route: route}
		for _, at := range probe.Origins(public, c.ProbeURLs) {
			*r = append(*r, Probed(route, at, p.Survey(ctx, at), o.Verbose)...)
		}
	}
}

// Probed judges a survey of one route. Spellings that are well are summed up by who
// answered them, unless each is asked for.
func Probed(route *config.Route, at probe.Origin, results []probe.Result, each bool) (r Report) {
	if len(results) == 0 {
		r.add("public", route.Name, Skipped, fmt.Sprintf("not probed at %s: its match leaves out OPTIONS, and the app may take another probe for an event", at), "add OPTIONS to the methods of its match")
		return r
	}
	var replies []string
	alike := map[string]int{}
	for i, result := range results {
		verdict, advice := judgeProbe(at, result, i == 0)
		if verdict != OK || each {
			r.add("public", at.String()+result.Target, verdict, result.String(), advice)
		} else {
			alike[result.String()]++
			if alike[result.String()] == 1 {
				replies = append(replies, result.String())
			}
		}
	}
	for _, reply := range replies {
		r.add("public", route.Name, OK, fmt.Sprintf("%s, %d of %d spellings: %s", at, alike[reply], len(results), reply), "")
	}
	if own := results[0]; own.By == probe.Oncegate && own.Mode != route.Mode {
		r.add("public", route.Name, Fault, fmt.Sprintf("the oncegate at %s runs with mode %s, and this configuration says %s", at, own.Mode, route.Mode), "reload it; its log says why a reload failed")
	}
	return r
}

func judgeProbe(at probe.Origin, r probe.Result, own bool) (v Verdict, advice string) {
	switch {
	case r.By == probe.Oncegate, r.By == probe.Nobody, r.By == probe.None && !at.Public:
		return OK, ""
	case r.By == probe.None && own:
		return Fault, "see that the address is the one that senders were told, and that oncegate runs"
	case r.By == probe.None:
		return Warning, "a firewall may drop this spelling; try again"
	case r.By == probe.Unsure:
		return Warning, "see in the app's log whether the route's handler answered; if so, let the web server send this spelling to oncegate"
	case r.Sure:
		return Fault, "let the web server send the path to oncegate, in every server block and spelling; docs/guides/manual-setup.md has nginx's lines for it"
	case r.Ours:
		return Fault, "if the app runs the route's handler for it, send it to oncegate, which knows it; docs/reference/url-matching.md has the frameworks that do"
	}
	return Warning, "if the app runs the route's handler for it, say path_ignore_case: true for another case, path_prefix in the place of path for further segments; docs/reference/url-matching.md has the frameworks that do"
}
