package config

import (
	"maps"
	"slices"
	"time"

	"oncegate/config/order"
)

// checkOrder checks what routes, pages and objects say about each other.
func (l *loader) checkOrder(c *Config) {
	named, compared := map[string]bool{}, map[string]string{} // by kind; the latter, by which route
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
			switch field := item("pages."+p.Name+".turn", i) + ".of"; {
			case compared[kind.Name] != "":
				l.fault(field, "is compared by the newest_by of route %s, and behind a page deliveries may overtake each other; remove one of the two, or give newest_by another object with of", compared[kind.Name])
			case !named[kind.Name] && !l.faulty("routes"):
				l.fault(field, "is named by no route's turn, so the page would wait for no delivery; say the same on both")
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Objects)) {
		if !named[name] {
			l.warn("objects."+name, "is named by no route's turn, and has no effect")
		}
	}
}

func (l *loader) checkNewest(r *Route) {
	field, rules := "routes."+r.Name, r.Ordering
	forwards := slices.IndexFunc(rules.Kinds, func(k *order.Kind) bool { return !k.Refuse && rules.Newest.Compares(k) })
	switch {
	case rules.Newest == nil:
	case rules.Turn == nil:
		l.fault(field+".turn", "is missing: newest_by compares the events of one object, as in turn: {of: order, key: {json: /id}}")
	case !slices.ContainsFunc(rules.Kinds, rules.Newest.Compares):
		l.fault(field+".newest_by.of", "is named by no rule of this route's turn")
	case r.Batches:
		l.fault(field+".newest_by", "can't stand beside each: a batch is sent as one, however old its events are")
	case forwards >= 0 && !r.Inbox.Arrival:
		l.fault(field+".newest_by", "can't tell what is older while events overtake each other; say objects: {%s: {after_wait: refuse}}", rules.Kinds[forwards].Name)
	case r.Verifier == nil && rules.Newest.Older != order.Forward && !l.faulty(field):
		l.fault(field+".newest_by.older", "would let a stranger keep true events from the app by one that is dated ahead, since nothing is verified; say older: forward")
	}
}

// checkWaits checks what a route does to a sender that waits for the app's answer.
func (l *loader) checkWaits(r *Route) {
	field, rules := "routes."+r.Name, r.Ordering
	delay := slices.Max(append([]time.Duration{0}, rules.Delays...))
	limit := r.SenderTimeout
	if limit == 0 {
		limit = time.Minute
	}
	if delay >= limit {
		l.fault(field+".delay", "%s is no shorter than the sender waits for an answer (%s); make it shorter, or use mode: inbox", readable(delay), readable(limit))
	}
	for i, kind := range rules.Kinds {
		switch first := value(r.Preset).Retries.First; {
		case slices.Index(rules.Kinds, kind) < i:
		case kind.Refuse && r.NeverRetries:
			l.fault(field+".turn", "is of %s, whose after_wait: refuse loses the event where the sender never retries, as here; say forward, or use mode: inbox", kind.Name)
		case r.SenderTimeout > 0 && delay+kind.Wait >= r.SenderTimeout:
			l.warn(field+".turn", "of %s may hold a delivery back for %s, and its sender gives up after %s; make objects.%[1]s.wait shorter, or use mode: inbox", kind.Name, readable(delay+kind.Wait), readable(r.SenderTimeout))
		case kind.Refuse && first > time.Minute:
			l.warn(field+".turn", "of %s refuses after %s, and %s comes again only after %s; mode: inbox tries again sooner", kind.Name, readable(kind.Wait), r.Provider, readable(first))
		}
	}
	if rules.Latest && r.NeverRetries {
		l.warn(field+".mode", "a run that fails is not made again, since this sender never retries; mode: inbox makes it")
	}
}
