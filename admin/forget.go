package admin

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry/deliverylog"
)

// aliasedKeys returns the event key, as text, of each event that the decisions will forget,
// if its scope uses the secondary_key setting. Call it before applying the decisions:
// forgetting erases the text, and forgetAliases needs it afterwards to find the event's alias
// records.
func (svc *Service) aliasedKeys(ctx context.Context, decisions []decision.Decision) (map[lock.Key]string, error) {
	var keys []lock.Key
	for i := range decisions {
		if d := &decisions[i]; d.Verb == decision.Forget && svc.scope(d.Key.Scope).HasAliases {
			keys = append(keys, d.Key)
		}
	}
	if len(keys) == 0 {
		return nil, nil
	}
	records, err := lock.ReadWithoutBodies(ctx, svc.Store, keys)
	if err != nil {
		return nil, err
	}
	texts := make(map[lock.Key]string, len(keys))
	for i := range records {
		if records[i].Text != "" {
			texts[keys[i]] = records[i].Text
		}
	}
	return texts, nil
}

// erases reports whether the action deletes an event's data. Such an action also applies to an event
// that is only in the delivery log.
func (a Action) erases() bool { return a == ActionErase || a == ActionForget }

// Candidates returns the events of a search to which the action can refer. Only an action that
// erases refers to events without a claim. Candidates modifies events.
func (a Action) Candidates(events []Event) []Event {
	return slices.DeleteFunc(events, func(e Event) bool { return e.Status == StatusAbsent && !a.erases() })
}

// acceptIfLogged turns the result for an event that has no claim into a success, if the action
// erases and the delivery log has the event. It returns other results unchanged.
func (svc *Service) acceptIfLogged(ctx context.Context, action Action, key lock.Key, result decision.Result) decision.Result {
	if !action.erases() || svc.DeliveryLog == nil || !errors.Is(result.Err, decision.ErrNoClaim) {
		return result
	}
	entries, err := svc.allEntries(ctx, key)
	if err == nil && len(entries) == 0 {
		return result
	}
	logged := loggedEvent{lock.Record{Key: key}, entries}
	return decision.Result{Record: logged.record(), Err: err}
}

func (svc *Service) allEntries(ctx context.Context, key lock.Key) ([]deliverylog.Entry, error) {
	return svc.DeliveryLog.Find(ctx, deliverylog.Query{Namespace: key.Namespace, Scope: key.Scope, Digest: key.Digest, Limit: math.MaxInt32})
}

// eraseCopies deletes the data that ActionErase or ActionForget has left outside the claims, and
// adds any failure to the outcomes. texts is the result of aliasedKeys. It continues if the operator
// disconnects.
//
// Call it after the wait for the replicas, during which they also write their buffered log entries.
func (svc *Service) eraseCopies(ctx context.Context, action Action, outcomes []Outcome, texts map[lock.Key]string) {
	applied := appliedOutcomes(outcomes)
	if !action.erases() || len(applied) == 0 {
		return
	}
	ctx = context.WithoutCancel(ctx)
	if svc.DeliveryLog != nil {
		svc.eraseFromLog(ctx, action, applied)
	}
	aliased := map[string][]*Outcome{} // by scope
	for _, o := range applied {
		if texts[svc.keyOf(o.Ref())] != "" {
			aliased[o.Scope] = append(aliased[o.Scope], o)
		}
	}
	for scope, forgotten := range aliased {
		filter := lock.Filter{Namespace: svc.Namespace, Scope: scope}
		for _, o := range forgotten {
			filter.AnyText = append(filter.AnyText, texts[svc.keyOf(o.Ref())])
		}
		slices.Sort(filter.AnyText)
		if err := svc.forgetAliases(ctx, filter); err != nil {
			for _, o := range forgotten {
				o.Error = strings.TrimPrefix(o.Error+"; the event was forgotten, but its secondary key could not be removed: "+err.Error(), "; ")
			}
		}
	}
}

// eraseFromLog applies the action to the events' log entries, and adds any failure to the outcomes.
func (svc *Service) eraseFromLog(ctx context.Context, action Action, outcomes []*Outcome) {
	erase := svc.eraseResponses
	if action == ActionForget {
		erase = svc.DeliveryLog.Forget
	}
	fail := func(err error, failed ...*Outcome) {
		for _, o := range failed {
			o.Code = codeOf(err)
			o.Error = "the event's data was erased from the store, but not from the delivery log; run erase again: " + err.Error()
		}
	}
	for _, o := range outcomes {
		eventCtx, cancel := context.WithTimeout(ctx, followUpTimeout)
		err := erase(eventCtx, svc.keyOf(o.Ref()))
		cancel()
		if errors.Is(err, lock.ErrUnavailable) { // do not wait for a timeout once for each event
			fail(err, outcomes...)
			return
		}
		if err != nil {
			fail(err, o)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, followUpTimeout)
	defer cancel()
	if err := svc.DeliveryLog.Scrub(ctx); err != nil {
		fail(err, outcomes...)
	}
}

// eraseResponses removes the app's responses and error messages from an event's log entries. It also
// overwrites entries that cannot be decrypted, because they may contain those. The audit log's do not.
func (svc *Service) eraseResponses(ctx context.Context, key lock.Key) error {
	entries, err := svc.allEntries(ctx, key)
	if err != nil {
		return err
	}
	var erased []deliverylog.Entry
	for _, e := range entries {
		mayQuoteApp := e.Response != nil || e.Detail != "" || e.Unreadable
		if e.Kind.Audited() || !mayQuoteApp {
			continue
		}
		if e.Response != nil {
			e.Response = &deliverylog.Response{Size: e.Response.Size}
		}
		e.ByOperator = e.IsRetry()
		e.Detail = "" // a queue worker reports its exception here
		erased = append(erased, e)
	}
	return svc.DeliveryLog.Write(ctx, erased)
}

// aliasTimeout is the time limit for forgetAliases, which has to scan a whole scope.
const aliasTimeout = time.Minute

// forgetAliases removes the alias records that match filter. An alias record maps a secondary key
// to an event. It contains the event key, which must not remain in the store after ActionForget.
func (svc *Service) forgetAliases(ctx context.Context, filter lock.Filter) error {
	ctx, cancel := context.WithTimeout(ctx, aliasTimeout)
	defer cancel()
	for found, err := range lock.Pages(ctx, svc.Catalog, filter, lock.Cursor{}, listPage) {
		if err != nil {
			return err
		}
		aliases := slices.DeleteFunc(found, func(r lock.Record) bool { return r.Role != lock.RoleAlias || r.Newer() })
		for some := range slices.Chunk(aliases, 256) {
			if err := svc.expireAliases(ctx, some); err != nil {
				return err
			}
		}
	}
	return nil
}

// expireAliases makes alias records expire immediately, because the store has no delete operation.
func (svc *Service) expireAliases(ctx context.Context, aliases []lock.Record) error {
	changes := make([]lock.Change, len(aliases))
	for i, next := range aliases {
		next.Version = lock.NewVersion()
		next.Text = ""
		next.Retain = time.Millisecond
		changes[i] = lock.Change{Expect: aliases[i].Version, Next: next, Scrub: true}
	}
	results, err := svc.Store.Apply(ctx, changes)
	for i := range results {
		err = cmp.Or(err, results[i].Err)
	}
	return err
}
