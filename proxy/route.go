package proxy

import (
	"net/http"
	"slices"

	"oncegate/config"
	"oncegate/delivery/phpvars"
	"oncegate/engine"
	"oncegate/transport/routing"
)

// isDelivery reports whether a request on a route's path must be treated as a delivery.
// A page view, a health check or a CORS preflight is not one.
//
// A request with a body or a method override always counts, because some handlers accept
// any method. HEAD counts where GET does, because PHP frameworks run the GET handler for it.
func isDelivery(r *config.Route, h requestMeta) bool {
	if r.DoubleSubmit != nil && r.Verifier == nil {
		return isSubmission(r, h)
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
	return slices.Contains(r.Methods, h.method) || h.length != 0 || len(methodOverrides(h)) > 0
}

// methodOverrides returns the methods that the headers or the query ask the app to use
// instead of the request's own.
func methodOverrides(h requestMeta) []string {
	return append(phpvars.MethodsInHeader(h.header), routing.MethodsInQuery(h.target)...)
}

// enforced reports whether requests must be prevented from bypassing the route.
func enforced(r *engine.Route) bool {
	return r.Mode == config.ModeEnforce && (r.DoubleSubmit == nil || r.Verifier != nil)
}

// requiresSignature reports whether the route verifies requests like req.
func requiresSignature(r *engine.Route, req *http.Request) bool {
	return enforced(r) && r.Verifier != nil && !r.WhenVerified && isDelivery(r.Route, metaOf(req))
}

// isOpen reports whether the route may let an unauthenticated request like req through.
func isOpen(r *engine.Route, req *http.Request) bool {
	return !requiresSignature(r, req) || allowsUnsignedHandshake(r.Route, req.Method)
}
