package proxy

import (
	"net/http"
	"slices"

	"oncegate/config"
	"oncegate/delivery/phpvars"
	"oncegate/internal/deadline"
	"oncegate/lock"
	"oncegate/proxy/internal/passthrough"
	"oncegate/queue/inbox"
	"oncegate/transport/clientip"
	"oncegate/transport/inflight"
	"oncegate/transport/routing"
)

// A table is a configuration made ready to serve. It does not change.
type table struct {
	config *config.Config
	routes routing.Table[*route]
	pages  *passthrough.ReverseProxy // nil where what is on no route has nowhere to go
	queues []*route                  // which no request finds
	scopes map[string]*inbox.Scope
	closed bool // there are routes that verify something
}

// A route is a configured route made ready to serve.
type route struct {
	*config.Route
	upstream
	queue        *config.Queue // nil unless it is a queue's
	namespace    string
	policy       *lock.Policy
	workerPolicy *lock.Policy
	proxies      clientip.Proxies
	// What ends exchanges with the app, with a claim and without: upstream_timeout, and the end of life.
	claimed, unclaimed *deadline.Shared
}

// prepare makes a route ready for a table, and has what is stored in its scope delivered.
func (h *Handler) prepare(t *table, r *config.Route) (*route, error) {
	up, err := h.upstream(r.Upstream)
	if err != nil {
		return nil, err
	}
	w, err := h.witnesses.Get(r)
	if err != nil {
		return nil, err
	}
	ready := &route{Route: r, upstream: *up, namespace: t.config.Namespace, policy: policyOf(r, w), proxies: t.config.Proxies()}
	ready.claimed, ready.unclaimed = deadline.New(h.gate.Context(), r.UpstreamTimeout), deadline.New(h.shutdown, r.UpstreamTimeout)
	h.addScope(t, ready)
	return ready, nil
}

// delivers reports whether a request on a route's path is one of its deliveries, and
// not a browser's look, a probe, a CORS question. What has a body, or asks to be taken
// for another method, is no such thing: there are handlers that take any method, and
// frameworks that believe it. Nor is HEAD where GET carries events: PHP frameworks run
// GET's handler for it.
func delivers(r *config.Route, h head) bool {
	if r.DoubleSubmit != nil && r.Verifier == nil {
		return submits(r, h)
	}
	switch h.method {
	case http.MethodHead:
		if slices.Contains(r.Methods, http.MethodGet) {
			return true
		}
	case http.MethodGet, http.MethodOptions:
	default:
		return true
	}
	return slices.Contains(r.Methods, h.method) || h.length != 0 || len(posedMethods(h)) > 0
}

// overrides reports whether a header asks for another method.
func overrides(h http.Header) bool { return len(phpvars.MethodsInHeader(h)) > 0 }

// posedMethods returns those that a request asks for in the place of its own.
func posedMethods(h head) []string {
	return append(phpvars.MethodsInHeader(h.header), routing.MethodsInQuery(h.target)...)
}

// needsOf returns which shares of what may be in flight a configuration's routes can use.
func needsOf(c *config.Config) (need inflight.Needs) {
	need.Spare = c.Upstream.Scheme == "fcgi"
	for _, r := range c.Routes {
		need.Spare = need.Spare || r.Upstream.Scheme == "fcgi" || r.Mode == config.ModeObserve
		if r.Mode == config.ModeEnforce {
			need.Largest = max(need.Largest, r.MaxBody)
			need.Claims = need.Claims || r.Verifier != nil
			need.Open = need.Open || r.Verifier == nil || r.WhenVerified
			need.Aside = need.Aside || r.OnOverload == "forward"
		}
	}
	return need
}
