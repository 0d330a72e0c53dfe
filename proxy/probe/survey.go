package probe

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"oncegate/transport/routing"
)

// An Origin is a scheme and host at which routes are probed.
type Origin struct {
	*url.URL
	// Public says that senders come this way, so that oncegate must answer. Elsewhere
	// it is enough that no handler does.
	Public bool
}

// Origins returns where to probe: the public address, which may be nil, the same host
// by the other scheme unless a port is named, and further ones.
func Origins(public *url.URL, further []*url.URL) (all []Origin) {
	if public != nil {
		all = append(all, Origin{&url.URL{Scheme: public.Scheme, Host: public.Host}, true})
		if public.Port() == "" {
			other := map[string]string{"http": "https", "https": "http"}[public.Scheme]
			all = append(all, Origin{URL: &url.URL{Scheme: other, Host: public.Host}})
		}
	}
	for _, u := range further {
		all = append(all, Origin{URL: u})
	}
	return all
}

// A Result is who answered one spelling of a route's path.
type Result struct {
	routing.Spelling
	Reply
}

// Survey probes the route's own path, which is the first result, and then every other
// spelling that is known; none of those where the first has no answer, or goes round.
// There is no result where the route's match leaves only a probe that the app may take
// for an event.
func (p Prober) Survey(ctx context.Context, at Origin) []Result {
	return p.survey(ctx, at, func(routing.Spelling) bool { return true })
}

func (p Prober) survey(ctx context.Context, at Origin, wanted func(routing.Spelling) bool) []Result {
	if p.takesUnsigned() && p.Route.Pattern.Method(p.methods()) != http.MethodOptions {
		return nil
	}
	own := Result{Spelling: routing.Spelling{Target: p.Route.Pattern.Target(), Ours: true, Sure: true}}
	if at.Public {
		own.Reply = p.Send(ctx, at.URL, own.Target)
	} else {
		own.Reply = p.try(ctx, at, own.Spelling)
	}
	results := []Result{own}
	if own.By == None || own.By == Other {
		return results
	}
	for _, s := range p.Route.Pattern.Spellings(p.methods()) {
		if s.Target != own.Target && wanted(s) {
			results = append(results, Result{s, p.try(ctx, at, s)})
		}
	}
	return results
}

// try probes a spelling that may lead nowhere. A status does not tell whether it does:
// 400 and 403 are a web server's answers to an odd path, and a handler's to a missing
// signature; 302 and 404 a handler's to a missing field. So the answer is compared with
// that to a path which nobody has.
func (p Prober) try(ctx context.Context, at Origin, s routing.Spelling) Reply {
	r := p.Send(ctx, at.URL, s.Target)
	if r.By != Other {
		return r
	}
	if r.location.Host != "" && p.Route.Pattern.Takes(p.methods(), r.location.RequestURI()) {
		r.By = Nobody // a redirect to another spelling, or to https
		return r
	}
	control := p.Send(ctx, at.URL, p.control(s))
	switch {
	case r.Status == control.Status && (r.location.Path == control.location.Path || strings.Contains(control.location.Path, nobody)):
		r.By = Nobody
	case r.Status == http.StatusNotFound, r.Status/100 == 3:
		r.By = Unsure
	}
	if r.By != Other && p.routed(ctx, at, s) {
		r.By = Other
	}
	return r
}

// routed asks the app's router, which knows better than a status: whether it allows one
// of the route's methods for a spelling, and not for the path that nobody has.
func (p Prober) routed(ctx context.Context, at Origin, s routing.Spelling) bool {
	r := p.send(ctx, http.MethodOptions, at.URL, s.Target)
	if r.allow == "" {
		return false
	}
	control := p.send(ctx, http.MethodOptions, at.URL, p.control(s))
	return (control.Status == r.Status || control.Status == http.StatusNotFound) &&
		slices.ContainsFunc(p.Route.Methods, func(m string) bool { return strings.Contains(r.allow, m) && !strings.Contains(control.allow, m) })
}

// nobody is the name of a path that nobody has.
const nobody = "oncegate-control"

// control spells such a path as s spells the route's.
func (p Prober) control(s routing.Spelling) string {
	if own := p.Route.Pattern.Target(); strings.EqualFold(s.Target, own) {
		s.Target = own // so that the name is found in another case too
	}
	name := strings.TrimSuffix(path.Base(p.Route.Path), path.Ext(p.Route.Path))
	if s.Control != "" || name == "/" || name == "" || !strings.Contains(s.Target, name) {
		return cmp.Or(s.Control, "/"+nobody)
	}
	return strings.ReplaceAll(s.Target, name, nobody)
}
