package decision

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"oncegate/lock"
)

// cutGrace is how long the holder of a claim that is cut has to be heard: a grace at
// the default store timeout, for an operator's process need not be a Gate's.
const cutGrace = 8 * time.Second

// maxReason bounds a record's reason, in bytes.
const maxReason = 250

// change returns the record that the decision makes of r.
func (d *Decision) change(r *lock.Record) (next lock.Record, err error) {
	if blank(d.Who) || blank(d.Why) {
		return next, fmt.Errorf("%s: %w: say who decides and why", d.Verb, ErrRefused)
	}
	if !r.Exists() {
		return next, fmt.Errorf("%s: %w", d.Verb, ErrNoClaim)
	}
	if r.Version != d.Version {
		return next, fmt.Errorf("%s: %w", d.Verb, ErrStale)
	}
	if err := d.Verb.Fits(r, d.Now); err != nil {
		return next, fmt.Errorf("%s: %w: %w", d.Verb, ErrRefused, err)
	}
	next = r.Decided(d.reason(), d.Retention)
	switch d.Verb {
	case Done, Discard:
		next.State, next.RunsUntil, next.Request = lock.StateDone, 0, nil
		answer := d.Answer
		if answer == nil {
			answer = &lock.Answer{Status: 200}
		}
		answer.Put(&next)
	case Reopen, Rerun:
		if r.State == lock.StateDone {
			next.Mark |= lock.MarkDoubt // what runs now has had an effect already
		}
		next.State, next.RunsUntil = lock.StateReleased, 0
		next.AnswerStatus, next.AnswerHeader, next.AnswerBody = 0, nil, nil
		if r.Acknowledged() {
			next.Reschedule()
		}
	case Due:
		next = *r // which says nothing of the effect, and fences nobody
		next.Version, next.Due, next.ReadyAt = lock.NewVersion(), lock.DueNow, 0
	case Drop:
		next.State, next.Mark = lock.StateDead, next.Mark.DecidedAs(r.Mark)
	case Erase:
		next = erased(r)
	case Release:
		next.State, next.Retain = lock.StateUnknown, 0
		next.RunsUntil = max(r.RunsUntil, r.Lease, cutGrace)     // until then its holder hears of it, if it lives
		next.Mark = next.Mark.DecidedAs(r.Mark) | lock.MarkDoubt // nothing on the effect
		next.Unanswered++
	case Forget:
		next = lock.Record{
			Key: r.Key, Role: r.Role, State: lock.StateTombstone, Mark: next.Mark &^ lock.MarkDoubt, Reason: next.Reason,
			Attempt: r.Attempt, Deliveries: r.Deliveries, Token: next.Token, Version: next.Version, Retain: next.Retain,
		}
	}
	next.Normalize()
	return next, nil
}

// erased returns r without its bodies.
func erased(r *lock.Record) lock.Record {
	next := *r
	next.Version, next.Request = lock.NewVersion(), nil
	if r.AnswerBody != nil {
		(&lock.Answer{Status: r.AnswerStatus, Stub: true}).Put(&next)
	}
	return next
}

// Fits says why the verb can't be said of r, if it can't. Now is Decision.Now.
func (v Verb) Fits(r *lock.Record, now bool) error {
	if r.Newer() {
		return errors.New("a newer release of oncegate has written it; decide with that")
	}
	if r.Role != lock.RoleEvent {
		return errors.New("the record is no event's claim")
	}
	states := v.states(r)
	switch {
	case v == Erase && r.Acknowledged():
		return errors.New("its request is the only copy of an event that is not done; deliver or discard it first")
	case v == Discard && !r.Acknowledged():
		return errors.New("it is not in the inbox")
	case !slices.Contains(states, r.State):
		return fmt.Errorf("the claim is %s; it must be %s", r.State, orList(states))
	case v == Rerun && r.Request == nil:
		return errors.New("its request was not kept; reopen it, and have its sender send it again")
	case (v == Reopen || v == Rerun) && r.RunsUntil > 0 && !now:
		return fmt.Errorf("for another %s the app may be working on it, or who forwarded it may come to say how it ended; wait, or insist: --now (in the API: now)", r.RunsUntil.Round(time.Second))
	}
	return nil
}

// states are those in which the verb can be said of r.
func (v Verb) states(r *lock.Record) []lock.State {
	switch acknowledged := r.Acknowledged(); {
	case v == Due && r.Scheduled(), v == Drop && acknowledged:
		return []lock.State{lock.StateUnknown, lock.StateAccepted}
	case acknowledged && (v == Done || v == Discard):
		return []lock.State{lock.StateUnknown, lock.StateAccepted, lock.StateDead}
	case acknowledged && (v == Reopen || v == Rerun):
		return []lock.State{lock.StateUnknown, lock.StateDead}
	}
	switch v {
	case Due, Drop:
		return []lock.State{lock.StateAccepted}
	case Done:
		return []lock.State{lock.StateUnknown, lock.StateReleased}
	case Reopen, Rerun, Erase:
		return []lock.State{lock.StateUnknown, lock.StateReleased, lock.StateDone}
	case Release:
		return []lock.State{lock.StateRunning}
	case Forget:
		return []lock.State{lock.StateReleased, lock.StateDone}
	}
	return nil
}

func orList(states []lock.State) string {
	names := make([]string, len(states))
	for i, s := range states {
		names[i] = s.String()
	}
	return strings.Join(names, " or ")
}

// reason is the record's reason for what an operator wrote.
func (d *Decision) reason() string {
	who := strings.ReplaceAll(oneLine(d.Who, 64), ": ", " ")
	return oneLine(lock.ReasonOperator+": "+d.Verb.String()+" by "+who+": "+d.Why, maxReason)
}

// Author returns who wrote a record's state, and why; nothing where no operator did.
func Author(r *lock.Record) (who, why string) {
	if r.Why() == lock.ReasonOperator {
		_, rest, _ := strings.Cut(r.Reason, " by ")
		who, why, _ = strings.Cut(rest, ": ")
	}
	return who, why
}

// Discarded reports whether an operator has ended an event without its effect.
func Discarded(r *lock.Record) bool {
	return r.State == lock.StateDone && strings.HasPrefix(r.Reason, lock.ReasonOperator+": "+Discard.String()+" by ")
}

func blank(s string) bool { return strings.TrimSpace(s) == "" }

// oneLine makes of s valid text without control characters, of at most so many
// bytes.
func oneLine(s string, most int) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
	if len(s) <= most {
		return s
	}
	for most > 0 && !utf8.RuneStart(s[most]) {
		most--
	}
	return s[:most]
}
