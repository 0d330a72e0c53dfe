package proxy

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/delivery/phpvars"
	"oncegate/proxy/internal/problem"
	"oncegate/transport/routing"
)

// patternOf returns a route's pattern, which risks taking pages for what Symfony cuts off only
// where that guards a signature. Over FastCGI the controller is in no folder and nothing is cut,
// but a web server that is any upstream may serve the same app.
func patternOf(c *config.Config, r *config.Route) routing.Pattern {
	overHTTP := func(up config.Upstream) bool { return up.Scheme != "" && up.Scheme != "fcgi" }
	cuts := overHTTP(c.Upstream) || slices.ContainsFunc(c.Routes, func(r *config.Route) bool { return overHTTP(r.Upstream) })
	p := r.Pattern
	p.Uncut = !cuts || r.Mode != config.ModeEnforce || r.Verifier == nil || r.WhenVerified
	return p
}

// routeOf returns the route that a request belongs to: its target's, or the one
// that a header puts in the target's place. Its error is problem.ErrTarget where two
// routes are named, of which only the app knows which one it will run.
func (t *table) routeOf(req *http.Request) (r *route, ok bool, err error) {
	r, ok = t.routes.Find(lookedUp(req, req.RequestURI))
	if ok && t.uncertain(r, req, req.RequestURI) {
		return nil, false, problem.ErrTarget
	}
	for name, values := range req.Header {
		// Versions of Gunicorn differ in which bytes beyond ASCII they trim as blanks.
		if name == scriptName && strings.ContainsFunc(values[len(values)-1], func(c rune) bool { return c > '~' }) {
			return nil, false, problem.ErrTarget
		}
		for _, target := range targetsIn(name, values, req.RequestURI) {
			other, found := t.routes.Find(lookedUp(req, target))
			if !found {
				continue
			}
			if !ok {
				r, ok = other, true
			}
			stays := other == r || name == scriptName && r.mayBeMounted(req, other)
			if !stays || t.uncertain(other, req, target) {
				return nil, false, problem.ErrTarget
			}
		}
	}
	return r, ok, nil
}

// uncertain reports whether a request whose target is on a route may run another's handler.
func (t *table) uncertain(r *route, req *http.Request, target string) bool {
	verifies := func(r *route) bool { return r.verifies(req) }
	open := r.isOpen(req)
	return t.routes.Ambiguous(lookedUp(req, target)) || open && t.routes.Rival(lookedUp(req, target), verifies)
}

// mayBeMounted reports whether a request stays a route's though its path is another's once the
// script's name is cut off. A proxy in front sets that name for an app in a folder, on every
// delivery: so it does where the other has nothing to get round, or is another app's.
func (r *route) mayBeMounted(req *http.Request, other *route) bool {
	return !other.verifies(req) || other.pages != r.pages && !r.isOpen(req)
}

// verifies reports whether a route asks a request like this for its signature.
func (r *route) verifies(req *http.Request) bool {
	return enforced(r) && r.Verifier != nil && !r.WhenVerified && delivers(r.Route, headOf(req))
}

// isOpen reports whether a route may let a stranger's request like this through.
func (r *route) isOpen(req *http.Request) bool {
	return !r.verifies(req) || mayBeUnsigned(r.Route, req.Method)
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

// scriptName is the header whose last line Gunicorn cuts off the path.
const scriptName = "Script_name"

// targetsIn returns what a header puts in the place of a request's target, to some apps.
func targetsIn(name string, values []string, target string) []string {
	if namesTarget(name) {
		return values
	}
	if name == scriptName {
		if cut, ok := routing.WithoutScriptName(target, values[len(values)-1]); ok {
			return []string{cut}
		}
	}
	return nil
}

// namesTarget reports whether a header, in any spelling that PHP can't tell from
// it, is one of those that old versions of Symfony (before August 2018), and so
// Laravel and Drupal, and of Zend take for the request's target.
func namesTarget(name string) bool {
	return phpvars.SameHeader(name, "X-Original-URL") || phpvars.SameHeader(name, "X-Rewrite-URL")
}
