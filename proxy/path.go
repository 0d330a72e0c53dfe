package proxy

import (
	"bytes"
	"io"
	"net/http"

	"oncegate/internal/phpvars"
	"oncegate/internal/routing"
	"oncegate/proxy/internal/problem"
)

// routeOf returns the route that a request belongs to: its target's, or the one
// that a header puts in the target's place. Its error is problem.ErrTarget where two
// routes are named, of which only the app knows which one it will run.
func (t *table) routeOf(req *http.Request) (r *route, ok bool, err error) {
	r, ok = t.routes.Find(lookedUp(req, req.RequestURI))
	if ok && t.uncertain(r, req, req.RequestURI) {
		return nil, false, problem.ErrTarget
	}
	for name, values := range req.Header {
		if !namesTarget(name) {
			continue
		}
		for _, target := range values {
			other, found := t.routes.Find(lookedUp(req, target))
			if !found {
				continue
			}
			if ok && other != r || t.uncertain(other, req, target) {
				return nil, false, problem.ErrTarget
			}
			r, ok = other, true
		}
	}
	return r, ok, nil
}

// uncertain reports whether a request whose target is on a route may run another's handler.
func (t *table) uncertain(r *route, req *http.Request, target string) bool {
	verifies := func(r *route) bool {
		return enforced(r) && r.Verifier != nil && !r.WhenVerified && delivers(r.Route, headOf(req))
	}
	open := !verifies(r) || mayBeUnsigned(r.Route, req.Method)
	return t.routes.Ambiguous(lookedUp(req, target)) || open && t.routes.Rival(lookedUp(req, target), verifies)
}

// choosesAnother reports whether a form that came on one route makes the app run the handler
// of another, enforced one.
func (t *table) choosesAnother(own *route, req *http.Request, form []byte) bool {
	another := func(r *route) bool { return r != own && enforced(r) }
	guarded, err := t.routes.Guard(lookedUp(req, req.RequestURI), io.NopCloser(bytes.NewReader(form)), another)
	if err == nil {
		_, err = io.Copy(io.Discard, guarded)
	}
	return err != nil
}

// lookedUp is a request as routes are looked up.
func lookedUp(req *http.Request, target string) routing.Request {
	return routing.Request{Method: req.Method, Target: target, Header: req.Header}
}

// namesTarget reports whether a header, in any spelling that PHP can't tell from
// it, is one of those that old versions of Symfony (before August 2018), and so
// Laravel and Drupal, and of Zend take for the request's target.
func namesTarget(name string) bool {
	return phpvars.SameHeader(name, "X-Original-URL") || phpvars.SameHeader(name, "X-Rewrite-URL")
}
