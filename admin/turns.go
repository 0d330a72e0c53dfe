package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A Turn is an object that somebody works on, so that its other events wait.
type Turn struct {
	Of      string       `json:"of"`      // the kind of object
	Key     string       `json:"key"`     // which one it is
	Holder  string       `json:"holder"`  // "delivery: " and the event, or "page: " and its name
	Since   time.Time    `json:"since"`   // when it was taken
	Until   time.Time    `json:"until"`   // when it ends by itself, unless it is renewed
	Version lock.Version `json:"version"` // what freeing it must name
	Token   lock.Token   `json:"-"`       // the same from renewal to renewal, and another for each holder
}

// Turns are those that are taken.
type Turns struct {
	Turns []Turn `json:"turns"`          // the oldest first
	More  bool   `json:"more,omitempty"` // of some kind there are more than ten thousand
}

// Turns returns the turns that are taken on the kinds of object that the configuration
// names: those with this key alone, unless it is empty. Its error is ErrQuery or the store's.
func (svc *Service) Turns(ctx context.Context, key string) (Turns, error) {
	all, now := Turns{Turns: []Turn{}}, time.Now().UTC()
	if !plainText(key) {
		return all, malformed("key", "it must be text")
	}
	for _, kind := range svc.Settings().Objects {
		records, err := svc.turnRecords(ctx, lock.TurnScope+kind.Name, key)
		if err != nil {
			return all, err
		}
		all.More = all.More || len(records) == MostListed
		for _, r := range records {
			if holder := r.TurnHolder(); holder != "" {
				all.Turns = append(all.Turns, Turn{kind.Name, r.Text, holder, now.Add(-r.FirstSeen), now.Add(r.Retain), r.Version, r.Token})
			}
		}
	}
	slices.SortStableFunc(all.Turns, func(a, b Turn) int { return a.Since.Compare(b.Since) })
	return all, nil
}

func (svc *Service) turnRecords(ctx context.Context, scope, key string) ([]lock.Record, error) {
	if key != "" {
		return svc.Store.Read(ctx, []lock.Key{lock.KeyOf(svc.Namespace, scope, key)})
	}
	return svc.Catalog.List(ctx, lock.Filter{Namespace: svc.Namespace, Scope: scope}, lock.Cursor{}, MostListed)
}

// A TurnDecision ends a turn as it was shown.
type TurnDecision struct {
	Of      string       `json:"of"`            // the kind of object
	Key     string       `json:"key"`           // which one it is
	Version lock.Version `json:"version"`       // as it was listed
	Who     string       `json:"who,omitempty"` // who decides; the API puts the token's name before it
	Reason  string       `json:"reason"`        // why
}

// A TurnOutcome is what came of a TurnDecision.
type TurnOutcome struct {
	Freed bool `json:"freed"` // false: the turn has ended or changed since, and was left alone
}

// FreeTurn lets the next event of an object run, beside the holder if that still works. Its
// error is ErrQuery, the store's, or that of evidence.
func (svc *Service) FreeTurn(ctx context.Context, t TurnDecision) (o TurnOutcome, err error) {
	switch {
	case strings.TrimSpace(t.Who) == "" || strings.TrimSpace(t.Reason) == "" || len(t.Who)+len(t.Reason) > mostReason:
		return o, malformed("the decision", "say who decides and why, in at most %d bytes", mostReason)
	case t.Version == lock.None || !plainText(t.Of) || len(t.Of) > 64:
		return o, malformed("the decision", "name the turn and its version as they were listed")
	}
	key := lock.KeyOf(svc.Namespace, lock.TurnScope+t.Of, t.Key)
	o.Freed, err = lock.FreeTurn(ctx, svc.Store, key, t.Version)
	if !o.Freed || svc.Evidence == nil {
		return o, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterwards)
	defer cancel()
	key.Digest = lock.Digest{} // it is no claim's
	entry := deliverylog.Entry{Key: key, Route: t.Of, Result: "free", Facts: deliverylog.Facts{Text: t.Key, Who: t.Who, Why: t.Reason}}
	if err := svc.Evidence.Write(ctx, []deliverylog.Entry{deliverylog.Decided(entry)}); err != nil {
		return o, fmt.Errorf("the turn is free, but evidence of that could not be written: %w", err)
	}
	return o, nil
}
