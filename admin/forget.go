package admin

import (
	"context"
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
	records, err := svc.Store.Read(ctx, keys)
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

// eraseCopies deletes the data that ActionErase or ActionForget has left outside the claims, and
// adds any failure to the outcomes. texts is the result of aliasedKeys. It continues if the operator
// disconnects.
func (svc *Service) eraseCopies(ctx context.Context, action Action, outcomes []Outcome, texts map[lock.Key]string) {
	for i := range outcomes {
		o := &outcomes[i]
		if !o.Applied() {
			continue
		}
		key := svc.keyOf(o)
		logCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), followUpTimeout)
		var err error
		if action == ActionErase {
			err = svc.eraseDeliveryLog(logCtx, key)
		} else if action == ActionForget && svc.DeliveryLog != nil {
			err = svc.DeliveryLog.Forget(logCtx, key)
		}
		cancel()
		if err != nil {
			o.Code = codeOf(err)
			o.Error = "the event's data was erased from the store, but not from the delivery log; run erase again: " + err.Error()
		}
		if text := texts[key]; text != "" {
			if err := svc.forgetAliases(context.WithoutCancel(ctx), key, text); err != nil {
				o.Error = strings.TrimPrefix(o.Error+"; the event was forgotten, but its secondary key could not be removed: "+err.Error(), "; ")
			}
		}
	}
}

// eraseDeliveryLog removes the app's responses from an event's log entries. It also
// overwrites entries that cannot be decrypted, because they may contain a response.
func (svc *Service) eraseDeliveryLog(ctx context.Context, key lock.Key) error {
	if svc.DeliveryLog == nil {
		return nil
	}
	entries, err := svc.DeliveryLog.Find(ctx, deliverylog.Query{Namespace: key.Namespace, Scope: key.Scope, Digest: key.Digest, Limit: MaxLimit})
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(e deliverylog.Entry) bool { return e.Response == nil && !e.Unreadable })
	for i := range entries {
		if resp := entries[i].Response; resp != nil {
			*resp = deliverylog.Response{Size: resp.Size}
		}
	}
	if err := svc.DeliveryLog.Write(ctx, entries); err != nil {
		return err
	}
	return svc.DeliveryLog.Scrub(ctx)
}

// aliasTimeout is the time limit for forgetAliases, which may have to scan a whole scope to
// find an event's alias records.
const aliasTimeout = time.Minute

// forgetAliases removes the alias records of an event that an operator has deleted with
// ActionForget. An alias record maps a secondary key to the event. It contains the event
// key, text, which must not remain in the store.
func (svc *Service) forgetAliases(ctx context.Context, key lock.Key, text string) error {
	ctx, cancel := context.WithTimeout(ctx, aliasTimeout)
	defer cancel()
	filter := lock.Filter{Namespace: key.Namespace, Scope: key.Scope, TextContains: text}
	for after := (lock.Cursor{}); ; {
		found, err := svc.Catalog.List(ctx, filter, after, listPage)
		if err != nil {
			return err
		}
		for i := range found {
			r := &found[i]
			after = lock.Cursor{Scope: r.Scope, Digest: r.Digest}
			if r.Role != lock.RoleAlias || r.AliasOf != key.Digest || r.Newer() {
				continue
			}
			// The store has no delete operation, so make the record expire immediately.
			next := *r
			next.Version = lock.NewVersion()
			next.Text = ""
			next.Retain = time.Millisecond
			results, err := svc.Store.Apply(ctx, []lock.Change{{Expect: r.Version, Next: next, Scrub: true}})
			if err != nil {
				return err
			}
			if results[0].Err != nil {
				return results[0].Err
			}
		}
		if len(found) < listPage {
			return nil
		}
	}
}
