// Package witnesspool opens the witnesses of routes, and puts the Gate's questions to them.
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

// A Pool holds open witnesses. They outlive the configuration that named them, since requests
// do; one that names the same again gets the same. The zero value is empty. A Pool is for one
// goroutine at a time, its witnesses for any number.
type Pool struct{ witnesses []*sharedWitness }

// A sharedWitness is a route's witness, made of what the configuration says.
type sharedWitness struct {
	spec  *config.RouteWitness
	db    *witness.Database // nil where no rule has SQL
	rules *witness.Rules
}

// A routeWitness is a sharedWitness, as one route asks it: about one event.
type routeWitness struct {
	*sharedWitness
	batches *keyextract.Rules // by which the route's batches are taken apart; nil: it has none
}

// Get returns the route's witness; nil where it has none.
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

// Ask asks about an event by its delivery as it was kept. Of a batch it sees what
// is left when all other events are cut away: they may have other effects.
func (w routeWitness) Ask(ctx context.Context, q lock.Question) (lock.WitnessResult, error) {
	d, err := storedrequest.Parse(q.Request)
	if err != nil {
		return lock.WitnessNothing, err
	}
	doc := keyextract.Parse(d)
	if w.batches != nil {
		if doc, err = alone(d, doc, w.batches, q.Text); err != nil {
			return lock.WitnessNothing, err
		}
	}
	answer, err := w.rules.Ask(ctx, doc)
	return witnessResults[answer], err
}

var errNotInBatch = errors.New("the kept batch does not hold the event, by the key rule as it is now")

// alone returns a batch as if it held one event.
func alone(d *delivery.Delivery, doc *keyextract.Document, rules *keyextract.Rules, key string) (*keyextract.Document, error) {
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

var witnessResults = map[witness.Answer]lock.WitnessResult{
	witness.Unknown: lock.WitnessNothing,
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
