// Package witnesspool opens the witnesses that routes configure, and adapts them to [lock.Witness].
package witnesspool

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/storedrequest"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/witness"
)

// A Pool keeps witnesses open across reloads, because requests may outlive their
// configuration. Routes with identical settings share a witness. The zero value is an empty
// Pool. A Pool is not safe for concurrent use, but its witnesses are.
type Pool struct{ witnesses []*sharedWitness }

// A sharedWitness is an open witness.
type sharedWitness struct {
	spec  *config.RouteWitness
	db    *witness.Database // nil if no rule uses SQL
	rules *witness.Rules
}

// A routeWitness adapts a sharedWitness to one route.
type routeWitness struct {
	*sharedWitness
	batches *keyextract.Rules // splits batches; nil if the route has none
}

// Get returns the route's witness, or nil if it has none.
func (p *Pool) Get(r *config.Route) (lock.Witness, error) {
	if r.Witness == nil {
		return nil, nil
	}
	w, err := p.open(r)
	if err != nil {
		return nil, err
	}
	a := routeWitness{sharedWitness: w}
	if r.Batches {
		a.batches = r.Rules
	}
	return a, nil
}

func (p *Pool) open(r *config.Route) (*sharedWitness, error) {
	for _, w := range p.witnesses {
		if reflect.DeepEqual(w.spec, r.Witness) {
			return w, nil
		}
	}
	w := &sharedWitness{spec: r.Witness}
	if r.Witness.DB != nil {
		db, err := witness.OpenDatabase(*r.Witness.DB)
		if err != nil {
			return nil, err
		}
		w.db = db
	}
	rules, err := witness.Compile(r.Witness.Rules, witness.Options{Database: w.db})
	if err != nil {
		if w.db != nil {
			err = errors.Join(err, w.db.Close())
		}
		return nil, err
	}
	w.rules = rules
	p.witnesses = append(p.witnesses, w)
	return w, nil
}

// Ask asks whether the event in a stored request took effect. The other events of a batch
// are removed first, because they may have had different outcomes.
func (w routeWitness) Ask(ctx context.Context, q lock.Question) (lock.WitnessResult, error) {
	d, err := storedrequest.Parse(q.Request)
	if err != nil {
		return lock.WitnessInconclusive, err
	}
	doc := keyextract.Parse(d)
	if w.batches != nil {
		if doc, err = singleEvent(d, doc, w.batches, q.Text); err != nil {
			return lock.WitnessInconclusive, err
		}
	}
	answer, err := w.rules.Ask(ctx, doc)
	return witnessResults[answer], err
}

var errNotInBatch = errors.New("the route's current key rule does not find this event in the stored batch")

// singleEvent returns the batch with only the event that has the given key.
func singleEvent(d *delivery.Delivery, doc *keyextract.Document, rules *keyextract.Rules, key string) (*keyextract.Document, error) {
	values, err := rules.Extract(doc)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(values.Keys, key) {
		return nil, errNotInBatch
	}
	left, err := rules.Only(doc, []string{key})
	if err != nil || !left.Cut {
		return doc, err
	}
	return keyextract.Parse(d.WithBody(left.Body)), nil
}

var witnessResults = map[witness.Result]lock.WitnessResult{
	witness.Unknown: lock.WitnessInconclusive,
	witness.Yes:     lock.WitnessYes,
	witness.No:      lock.WitnessNo,
	witness.Retry:   lock.WitnessRetry,
	witness.Hold:    lock.WitnessHold,
}

// Close closes all witnesses and their databases.
func (p *Pool) Close() error {
	var errs []error
	for _, w := range p.witnesses {
		w.rules.Close()
		if w.db != nil {
			errs = append(errs, w.db.Close())
		}
	}
	return errors.Join(errs...)
}
