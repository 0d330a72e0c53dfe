package config

import (
	"maps"
	"slices"
	"time"

	"oncegate/config/order"
)

// checkOrder checks that the ordering settings of routes, pages and objects are consistent.
func (l *loader) checkOrder(c *Config) {
	// named contains the kinds of object that some route locks. compared maps a kind to the
	// name of a route that applies newest_by to it.
	named, compared := map[string]bool{}, map[string]string{}
	for _, r := range c.Routes {
		if r.Ordering == nil {
			continue
		}
		for _, kind := range r.Ordering.Kinds {
			named[kind.Name] = true
			if r.Ordering.Newest.Compares(kind) {
				compared[kind.Name] = r.Name
			}
		}
		l.checkNewest(r)
		if r.Mode == ModeEnforce && !r.Inbox.On {
			l.checkWaits(r)
		}
	}
	for _, p := range c.Pages {
		for i, kind := range p.Ordering.Kinds {
			switch field := item("pages."+p.Name+".lock", i) + ".object"; {
			case compared[kind.Name] != "":
				l.errorf(field, "is also used by newest_by on route %s, but deliveries that wait for a page can overtake each "+
					"other; remove one of the two, or set newest_by.object to another kind", compared[kind.Name])
			case !named[kind.Name] && !l.hasError("routes"):
				l.errorf(field, "is not locked by any route, so the page would never wait for a webhook; use the same object name on the page and the route")
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Objects)) {
		if !named[name] {
			l.warn("objects."+name, "is not locked by any route and has no effect")
		}
	}
}

func (l *loader) checkNewest(r *Route) {
	field, rules := "routes."+r.Name, r.Ordering
	forwards := slices.IndexFunc(rules.Kinds, func(k *order.Kind) bool { return !k.Reject && rules.Newest.Compares(k) })
	switch {
	case rules.Newest == nil:
	case rules.Lock == nil:
		l.errorf(field+".lock", "is missing; newest_by needs a rule that identifies the object, such as lock: {object: order, key: {json: /id}}")
	case !slices.ContainsFunc(rules.Kinds, rules.Newest.Compares):
		l.errorf(field+".newest_by.object", "does not appear in this route's lock rules")
	case r.Batches:
		l.errorf(field+".newest_by", "cannot be combined with each, because a batch is forwarded as one request")
	case forwards >= 0 && !r.Inbox.Arrival:
		l.errorf(field+".newest_by", "requires that events for one object never run at the same time; set objects: {%s: {on_timeout: reject}}", rules.Kinds[forwards].Name)
	case r.Verifier == nil && rules.Newest.Older != order.Forward && !l.hasError(field):
		l.errorf(field+".newest_by.on_older", "requires verification, because one forged event with a future date could block all real events; set on_older: forward")
	}
}

// checkWaits compares a route's delays and lock waits with the provider's timeout and retry
// behavior.
func (l *loader) checkWaits(r *Route) {
	field, rules := "routes."+r.Name, r.Ordering
	delay := slices.Max(append([]time.Duration{0}, rules.Delays...))
	limit := r.SenderTimeout
	if limit == 0 {
		limit = time.Minute
	}
	if delay >= limit {
		l.errorf(field+".delay", "%s must be shorter than the time that the provider waits for a response (%s); shorten it or use mode: inbox", readable(delay), readable(limit))
	}
	for i, kind := range rules.Kinds {
		switch first := value(r.Preset).Retries.First; {
		case slices.Index(rules.Kinds, kind) < i:
		case kind.Reject && r.NeverRetries:
			l.errorf(field+".lock", "objects.%s has on_timeout: reject, which loses events because this provider never retries; use forward, or mode: inbox", kind.Name)
		case r.SenderTimeout > 0 && delay+kind.Wait >= r.SenderTimeout:
			l.warn(field+".lock", "a delivery that locks %s can wait for %s, but the provider times out after "+
				"%s; shorten objects.%[1]s.wait or use mode: inbox", kind.Name, readable(delay+kind.Wait), readable(r.SenderTimeout))
		case kind.Explicit && kind.Reject && first > time.Minute:
			l.warn(field+".lock", "a delivery that cannot lock %s is rejected after %s, and %s retries only after %s; use mode: inbox for faster retries", kind.Name, readable(kind.Wait), r.Provider, readable(first))
		}
	}
	if rules.Latest && r.NeverRetries {
		l.warn(field+".mode", "failed runs are not repeated, because this provider never retries; use mode: inbox to retry them")
	}
}
