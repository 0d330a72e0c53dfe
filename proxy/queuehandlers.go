package proxy

import (
	"net/http"
	"slices"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/transport/routing"
)

// publicRoutes returns the routing table of the public listener. Besides the HTTP routes, it
// contains the app paths to which queue messages are delivered, so that public requests for
// any URL variant of those paths can be rejected.
func publicRoutes(t *engine.Table) (routes routing.Table[*engine.Route]) {
	for _, r := range t.Routes.All() {
		routes.Add(engine.PatternOf(t.Config, r.Route), r)
	}
	addDisabledRoutes(&routes, t.Config)
	queues := slices.Clone(t.Queues)
	for _, q := range t.Config.Disabled.Queues {
		queues = append(queues, &engine.Route{Route: q.Route, Queue: q})
	}
	queues = slices.DeleteFunc(queues, func(r *engine.Route) bool { return sharesHandler(&routes, r) })
	for _, r := range queues {
		p := routing.PatternFor(r.Path)
		p.Enforced = true
		if p.Path == "/" && p.Match == nil { // keep the home page
			p.Match = []routing.Condition{{Methods: []string{"POST", "PUT", "PATCH", "DELETE"}}}
		}
		if mayBePublic(t.Config, r.Upstream) {
			routes.Add(p, r)
		}
	}
	return routes
}

// addDisabledRoutes adds one entry for each URL whose routes have invalid settings, so that
// their deliveries are not taken for pages.
func addDisabledRoutes(routes *routing.Table[*engine.Route], c *config.Config) {
	for _, r := range c.Disabled.Routes {
		endpoints := c.Endpoints(r)
		if r != endpoints[0] {
			continue
		}
		entry := &engine.Route{Route: r, Namespace: c.Namespace}
		for _, other := range endpoints {
			entry.Endpoints = append(entry.Endpoints, &engine.Route{Route: other})
		}
		routes.Add(engine.PatternOf(c, r), entry)
	}
}

// isQueuePage reports whether a request on the path of a queue's handler is a visit to a page.
// That needs also_page, because a handler may accept any method, and even a GET without a query
// can carry a message's headers.
func isQueuePage(r *engine.Route, req *http.Request) bool {
	return r.AlsoPage && routingRequest(req, req.RequestURI).PageView
}

// mayBePublic reports whether public requests may reach the app at an upstream. Another
// FastCGI pool usually runs the same app, but another HTTP service has its own paths.
func mayBePublic(c *config.Config, u config.Upstream) bool {
	return u.Scheme == "fcgi" || u == c.Upstream || slices.ContainsFunc(c.PublicRoutes(), func(r *config.Route) bool { return r.Upstream == u })
}

// sharesHandler reports whether the app path that receives the route's messages also belongs to an
// HTTP route. If so, that route decides who may call the path. A route that matches by path
// prefix counts only if it is enforced and requires a signature.
func sharesHandler(routes *routing.Table[*engine.Route], route *engine.Route) bool {
	r, ok := routes.Find(routing.Request{Method: "POST", Host: route.Queue.Host, Target: route.Path})
	if ok && r.Pattern.Prefix {
		return enforced(r) && r.RequiresSignature()
	}
	return ok
}
