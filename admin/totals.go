package admin

import (
	"cmp"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/money"
)

// Totals sum up all claims that a query selects.
type Totals struct {
	Sum
	Groups []Group `json:"groups"` // the same claims by scope, state and why
}

// A Group are claims that stand alike, so that one decision may fit them all.
type Group struct {
	Scope string `json:"scope"`           // their scope
	State string `json:"state"`           // their state
	Why   string `json:"why,omitempty"`   // the reason for it
	Doubt string `json:"doubt,omitempty"` // of dead ones, yes or no: an attempt may have taken effect
	Sum
}

// A Sum is what claims come to.
type Sum struct {
	Count        int        `json:"count"`                   // how many claims
	Since        *time.Time `json:"since,omitempty"`         // the earliest of their first deliveries
	NextDeadline *time.Time `json:"next_deadline,omitempty"` // when the next of their senders gives up
	GivenUp      int        `json:"given_up"`                // how many of them their senders no longer send
	InInbox      int        `json:"in_inbox"`                // how many the inbox keeps, without a deadline
	Money        money.Sums `json:"money,omitempty"`         // their amounts by currency, in thousandths of its major unit
}

func (t *Totals) add(r *lock.Record, s *Scope, now time.Time) {
	g := Group{Scope: r.Scope, State: stateOf(r), Why: r.Why()}
	if r.State == lock.StateDead {
		g.Doubt = doubtOf(r)
	}
	i, found := slices.BinarySearchFunc(t.Groups, g, func(a, b Group) int {
		return cmp.Or(cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.State, b.State), cmp.Compare(a.Why, b.Why), cmp.Compare(a.Doubt, b.Doubt))
	})
	if !found {
		t.Groups = slices.Insert(t.Groups, i, g)
	}
	t.Sum.add(r, s, now)
	t.Groups[i].add(r, s, now)
}

func (sum *Sum) add(r *lock.Record, s *Scope, now time.Time) {
	first := moment(now, r.FirstSeen)
	sum.Count++
	sum.Since = earlier(sum.Since, first)
	switch {
	case r.Acknowledged():
		sum.InInbox++
	case !s.hasDeadline(r):
	case s.gaveUp(r):
		sum.GivenUp++
	default:
		sum.NextDeadline = earlier(sum.NextDeadline, first.Add(s.RetryWindow))
	}
	if amount, ok := money.Of(r.Tags); ok {
		sum.Money.Add(amount.Code(), amount.Thousandths)
	}
}

func earlier(a *time.Time, b time.Time) *time.Time {
	if a != nil && a.Before(b) {
		return a
	}
	return new(b)
}
