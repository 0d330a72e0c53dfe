package storetest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"oncegate/lock"
)

// A Fault is a failure that a FlakyStore injects into one call.
type Fault uint8

const (
	// NoFault lets the call through.
	NoFault Fault = iota
	// Before fails the call without applying it.
	Before
	// After applies the call and then fails it, like a lost reply.
	After
	// Late fails the call, but applies it just before the next NoFault call or at Flush.
	Late
	// Partly applies the call, but returns an error for the changes at even indexes. For a
	// read it is the same as After.
	Partly
)

// ErrFault is the error of an injected fault. It wraps lock.ErrUnavailable.
var ErrFault = fmt.Errorf("injected fault: %w", lock.ErrUnavailable)

// A Call describes a store call to the function that chooses its fault. See [NewFlaky].
type Call struct {
	// N counts the calls from 0.
	N int
	// Batch contains the changes of a write, and is nil for a read.
	Batch []lock.Change
}

// A FlakyStore injects faults into the calls of a store. It is safe for concurrent use.
// Calls to the function that chooses the faults never overlap.
type FlakyStore struct {
	store lock.Store

	mu   sync.Mutex // guards the fields below
	plan func(Call) Fault
	n    int
	late [][]lock.Change
}

// NewFlaky returns a store that calls plan to choose the fault for each call.
func NewFlaky(store lock.Store, plan func(Call) Fault) *FlakyStore {
	return &FlakyStore{store: store, plan: plan}
}

// Each returns a function for [NewFlaky] that injects the given faults into the first calls,
// in order. Later calls succeed.
func Each(faults ...Fault) func(Call) Fault {
	return func(c Call) Fault {
		if c.N < len(faults) {
			return faults[c.N]
		}
		return NoFault
	}
}

// Seeded returns a function for [NewFlaky] that injects a random fault into each call with
// the given probability.
func Seeded(seed uint64, probability float64) func(Call) Fault {
	random := rand.New(rand.NewPCG(seed, seed))
	return func(Call) Fault {
		if random.Float64() >= probability {
			return NoFault
		}
		return Before + Fault(random.IntN(4))
	}
}

// Apply implements lock.Store.
func (f *FlakyStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	fault, late := f.next(Call{Batch: batch})
	if err := f.send(ctx, late); err != nil {
		return nil, err
	}
	if fault == Before || fault == Late {
		return nil, ErrFault
	}
	results, err := f.store.Apply(ctx, batch)
	if err != nil || fault == NoFault {
		return results, err
	}
	if fault == After {
		return nil, ErrFault
	}
	for i := 0; i < len(results); i += 2 {
		results[i] = lock.Result{Err: ErrFault}
	}
	return results, nil
}

// Read implements lock.Store.
func (f *FlakyStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	fault, late := f.next(Call{})
	if err := f.send(ctx, late); err != nil {
		return nil, err
	}
	if fault != NoFault {
		return nil, ErrFault
	}
	return f.store.Read(ctx, keys)
}

// Flush applies the writes that Late has delayed.
func (f *FlakyStore) Flush(ctx context.Context) error {
	f.mu.Lock()
	late := f.late
	f.late = nil
	f.mu.Unlock()
	return f.send(ctx, late)
}

// Close discards delayed writes. It does not close the underlying store.
func (f *FlakyStore) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.late = nil
	return nil
}

// next returns the fault for c. For NoFault it also returns the delayed writes to apply
// first.
func (f *FlakyStore) next(c Call) (fault Fault, late [][]lock.Change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c.N = f.n
	f.n++
	fault = f.plan(c)
	switch {
	case fault == Late && c.Batch != nil:
		f.late = append(f.late, slices.Clone(c.Batch))
	case fault == NoFault:
		late = f.late
		f.late = nil
	}
	return fault, late
}

// send applies batches and discards their results.
func (f *FlakyStore) send(ctx context.Context, batches [][]lock.Change) error {
	var errs []error
	for _, b := range batches {
		_, err := f.store.Apply(ctx, b)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
