package admin

import (
	"context"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry/deliverylog"
)

// texts are the event keys of the claims that words are about, as they are before
// a decision takes them away. Without guards nothing else holds them.
func (svc *Service) texts(ctx context.Context, words []decision.Decision) (map[lock.Key]string, error) {
	var keys []lock.Key
	for i := range words {
		if w := &words[i]; w.Verb == decision.Forget && svc.scope(w.Key.Scope).Guarded {
			keys = append(keys, w.Key)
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

// eraseEvidence removes the app's answers from an event's entries, and all that can't be read.
func (svc *Service) eraseEvidence(ctx context.Context, key lock.Key) error {
	if svc.Evidence == nil {
		return nil
	}
	entries, err := svc.Evidence.Find(ctx, deliverylog.Query{Namespace: key.Namespace, Scope: key.Scope, Digest: key.Digest, Limit: MostListed})
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(e deliverylog.Entry) bool { return e.Answer == nil && !e.Sealed })
	for i := range entries {
		if a := entries[i].Answer; a != nil {
			*a = deliverylog.Answer{Size: a.Size}
		}
	}
	if err := svc.Evidence.Write(ctx, entries); err != nil {
		return err
	}
	return svc.Evidence.Scrub(ctx)
}

// guardTime bounds the search for an event's second keys, for which a store may have
// to look through the whole scope.
const guardTime = time.Minute

// forgetGuards removes the second keys of an event that was forgotten, which hold
// its event key.
func (svc *Service) forgetGuards(ctx context.Context, key lock.Key, text string) error {
	ctx, cancel := context.WithTimeout(ctx, guardTime)
	defer cancel()
	filter := lock.Filter{Namespace: key.Namespace, Scope: key.Scope, TextPart: text}
	for after := (lock.Cursor{}); ; {
		found, err := svc.Catalog.List(ctx, filter, after, listPage)
		if err != nil {
			return err
		}
		for i := range found {
			r := &found[i]
			after = lock.Cursor{Scope: r.Scope, Digest: r.Digest}
			if r.Role != lock.RoleAlias || r.Names != key.Digest || r.Newer() {
				continue
			}
			// A store removes what its retention is over for.
			next := *r
			next.Version, next.Text, next.Retain = lock.NewVersion(), "", time.Millisecond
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
