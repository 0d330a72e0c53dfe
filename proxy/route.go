package proxy

import (
	"net/http"
	"slices"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/transport/routing"
)

// isDelivery reports whether a request on a route's path must be treated as a delivery. Some
// webhook handlers accept any method, so on a route that requires signatures even a plain
// GET is a delivery, unless the route is configured to serve a page too.
//
// If the route accepts GET deliveries, HEAD is also a delivery, because PHP frameworks run
// the GET handler for it.
func isDelivery(r *config.Route, meta requestMeta) bool {
	switch {
	case r.Run == config.RunTurns:
		return takesTurn(r, meta)
	case !isPageView(meta), slices.Contains(r.Methods, meta.method):
		return true
	case meta.method == http.MethodHead && slices.Contains(r.Methods, http.MethodGet):
		return true
	}
	return r.RequiresSignature() && !r.AlsoPage
}

// isPageView reports whether a request could be a visit to a page, a health check or a CORS
// preflight.
func isPageView(meta requestMeta) bool {
	return isSafeMethod(meta.method) && meta.length == 0 && len(methodOverrides(meta)) == 0
}

func isSafeMethod(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// methodOverrides returns the methods that the headers or the query ask the app to use
// instead of the request's own.
func methodOverrides(meta requestMeta) []string {
	return append(delivery.MethodsInHeader(meta.header), routing.MethodsInQuery(meta.target)...)
}

// enforced reports whether requests must be prevented from bypassing the route.
func enforced(r *engine.Route) bool {
	return r.Claims()
}

// requiresSignature reports whether the route rejects unsigned requests like req.
func requiresSignature(r *engine.Route, req *http.Request) bool {
	if r.Queue != nil {
		return !isQueuePage(r, req)
	}
	return enforced(r) && r.RequiresSignature() && isDeliveryOnURL(r, metaOf(req))
}

// isOpen reports whether the route may let an unauthenticated request like req through.
func isOpen(r *engine.Route, req *http.Request) bool {
	allowsUnsigned := func(r *engine.Route) bool { return allowsUnsignedHandshake(r.Route, req.Method) }
	return !requiresSignature(r, req) || slices.ContainsFunc(r.Endpoints, allowsUnsigned)
}
