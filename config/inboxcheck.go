package config

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"oncegate/verify/signing"
)

// checkInbox refuses an inbox that would lose events, or could not deliver them.
func (l *loader) checkInbox(c *Config, field string, spec *inboxSpec, r *Route) {
	if !r.Inbox.On {
		if r.Inbox.Arrival && r.Mode == ModeEnforce {
			l.fault(field+".order", "needs mode: inbox: a sender who waits can't be put in a queue")
		}
		return
	}
	preset := value(r.Preset)
	sender := cmp.Or(preset.Title, "the sender")
	switch {
	case r.DoubleSubmit != nil:
		l.fault(field+".mode", "inbox answers before the app does, and a person waits for a form's answer; say mode: enforce on this route")
	case preset.AnswerRead && spec.Accept == nil:
		l.fault(field+".mode", "inbox answers before the app does, and %s acts on the answer (%s); use mode: enforce or, if one answer suits every event, say it under accept", sender, preset.Answer)
	case (signing.Ages(r.Verifier) || preset.TimeInBody) && or(spec.AppChecksTime, true):
		l.fault(field+".mode", "inbox delivers later, and %s signs in a way that can't be done anew: an app that minds the signature's age would refuse the event; if yours does not, say app_checks_time: false", sender)
	}
	l.checkDurable(c, field+".mode")
	if len(c.EncryptionKeys) == 0 {
		l.warn(field+".mode", "inbox keeps whole requests in the store until they are delivered, and they lie there unencrypted; see encryption_keys")
	}
	if r.OnStoreOutage == FallbackForward {
		l.warn(field+".on_store_outage", "forward may run an event twice in an inbox, and out of order: one whose storing was not confirmed may be stored all the same")
	}
	if r.OnOverload == FallbackForward {
		l.warn(field+".on_overload", "forward sends a delivery past the inbox: it may run twice, out of order, and during a pause; say refuse where losing it is the smaller harm")
	}
	switch {
	case !r.Inbox.Arrival:
	case value(r.Ordering).Turn == nil && !l.faulty(field+".turn"):
		l.fault(field+".order", "needs to know an event's object; name it, as in turn: {key: {json: /data/object/id}}")
	case r.Batches:
		l.fault(field+".order", "can't stand beside each: a batch is delivered whole, and its events may be about several objects")
	case strings.Contains(c.Store.URL, "+cluster://"):
		l.fault(field+".order", "is not kept on Redis Cluster: an event and its object's queue lie on different nodes, of which one may fail over without the other; use a single Redis, or an SQL store")
	}
}

// lossless are the weaknesses by which a store forgets nothing that it has taken.
var lossless = []string{"retention", "read_only", "packet"}

// checkDurable refuses to acknowledge events into a store that is allowed to lose them.
func (l *loader) checkDurable(c *Config, field string) {
	for _, name := range c.Store.AcceptWeak {
		if slices.Contains(weaknesses[c.Store.Kind], name) && !slices.Contains(lossless, name) && !c.Store.accepts("acknowledged") {
			l.fault(field, "would acknowledge events that the store may lose (store.accept_weak: %s), and their sender does not come again; mend the store, or add acknowledged to store.accept_weak", name)
		}
	}
}

// checkSharedInbox warns of routes that share their workers, and ask different things of them.
func (l *loader) checkSharedInbox(r, first *Route) {
	own := r.Inbox
	own.On, own.Accept, own.Arrival = first.Inbox.On, first.Inbox.Accept, first.Inbox.Arrival
	if r.Inbox.On && !reflect.DeepEqual(own, first.Inbox) {
		l.warn("routes."+r.Name+".mode", "shares one inbox with route %s, whose pace, schedule and backlog hold for both; say the same on both", first.Name)
	}
}
