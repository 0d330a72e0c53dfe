package admin

import (
	"cmp"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
)

// Totals summarize all events that match a query.
type Totals struct {
	Sum
	Groups  []Group `json:"groups"`             // the same events grouped by scope, status, cause and ID
	AtLeast bool    `json:"at_least,omitempty"` // too many events match to count them all, so there may also be more groups
}

// A Group summarizes similar events, to which an operator is likely to apply the same
// action.
type Group struct {
	Scope         string              `json:"scope"`                     // the events' scope
	Status        EventStatus         `json:"status"`                    // the events' status
	Cause         lock.Cause          `json:"cause,omitempty"`           // the cause of the status
	MayHaveEffect string              `json:"may_have_effect,omitempty"` // for held and dead events, whether an attempt may have taken effect: yes or no
	ID            string              `json:"id,omitempty"`              // for events that stopped halfway, the value of the group filter that selects them
	Attempts      agentproto.Attempts `json:"attempts,omitempty"`        // with an ID, the partial attempts of one of the events
	Types         []string            `json:"types,omitempty"`           // with an ID, up to three of the events' types
	Sum
}

// A Sum aggregates a set of events.
type Sum struct {
	Count        int        `json:"count"`                   // the number of events
	Since        *time.Time `json:"since,omitempty"`         // the time of the earliest delivery
	NextDeadline *time.Time `json:"next_deadline,omitempty"` // the next time at which a sender stops retrying one of the events
	GivenUp      int        `json:"given_up"`                // the number of events that senders no longer retry
	InInbox      int        `json:"in_inbox"`                // the number of events in the inbox, which have no deadline
}

const (
	// maxGroups is the number of groups from which a new ID no longer gets its own group. An app
	// that calls a different host for each customer has that many IDs.
	maxGroups     = 50
	maxGroupTypes = 3
)

func compareGroups(a, b Group) int {
	return cmp.Or(
		cmp.Compare(a.Scope, b.Scope),
		cmp.Compare(a.Status, b.Status),
		cmp.Compare(a.Cause, b.Cause),
		cmp.Compare(a.MayHaveEffect, b.MayHaveEffect),
		cmp.Compare(a.ID, b.ID),
	)
}

func (t *Totals) add(r *lock.Record, s *Scope, now time.Time) {
	g := Group{Scope: r.Scope, Status: s.status(r), Cause: r.Cause, ID: groupID(r)}
	if g.Status == StatusDead || g.Status == StatusHeld {
		g.MayHaveEffect = effectFilterValue(mayHaveEffect(r))
	}
	i, found := slices.BinarySearchFunc(t.Groups, g, compareGroups)
	if !found && len(t.Groups) >= maxGroups {
		g.ID = ""
		i, found = slices.BinarySearchFunc(t.Groups, g, compareGroups)
	}
	if !found {
		if g.ID != "" {
			g.Attempts = agentproto.AttemptsOf(r.Detail).Partial()
		}
		t.Groups = slices.Insert(t.Groups, i, g)
	}
	t.Sum.add(r, s, now)
	t.Groups[i].add(r, s, now)
	if g.ID != "" {
		t.Groups[i].addType(outcome.EventType(r.Tags))
	}
}

func (g *Group) addType(name string) {
	if name != "" && len(g.Types) < maxGroupTypes && !slices.Contains(g.Types, name) {
		g.Types = append(g.Types, name)
	}
}

// Total returns the sum of the groups.
func Total(groups []Group) *Sum {
	sum := &Sum{}
	for i := range groups {
		sum.merge(&groups[i].Sum)
	}
	return sum
}

func (sum *Sum) merge(other *Sum) {
	sum.Count += other.Count
	sum.GivenUp += other.GivenUp
	sum.InInbox += other.InInbox
	if other.Since != nil {
		sum.Since = earlier(sum.Since, *other.Since)
	}
	if other.NextDeadline != nil {
		sum.NextDeadline = earlier(sum.NextDeadline, *other.NextDeadline)
	}
}

func (sum *Sum) add(r *lock.Record, s *Scope, now time.Time) {
	first := timeAgo(now, r.FirstSeen)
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
}

func earlier(a *time.Time, b time.Time) *time.Time {
	if a != nil && a.Before(b) {
		return a
	}
	return new(b)
}
