package lock

import (
	"context"
	"fmt"
	"slices"
)

// An UnsavedWrite describes a write that has not reached the store.
type UnsavedWrite struct {
	Key  Key
	Text string // the event key
	// State is the state that the write would set, or StateNone if the write undoes a claim
	// that the store never confirmed.
	State State
	// Journaled is true if the write is in the journal, where the next process finds it.
	Journaled bool
}

// Unsaved returns the writes that have not reached the store, starting with those that mark
// an event done. The result does not change after Close.
func (g *Gate) Unsaved() []UnsavedWrite { return g.pending.left() }

// urgency returns a sort key that is lowest for the writes whose loss matters most.
func (l *UnsavedWrite) urgency() int {
	switch l.State {
	case StateDone:
		return 0
	case StateNone:
		return 2
	}
	return 1
}

func (o *pendingWrites) left() []UnsavedWrite {
	o.mu.Lock()
	defer o.mu.Unlock()
	left := make([]UnsavedWrite, len(o.writes))
	for i, d := range o.writes {
		left[i] = UnsavedWrite{Key: d.key, Text: d.text, State: d.target, Journaled: o.saved(d)}
	}
	slices.SortStableFunc(left, func(a, b UnsavedWrite) int { return a.urgency() - b.urgency() })
	return left
}

// close waits until all writes have reached the store or ctx ends. It returns an error if
// any remaining write is not in the journal.
func (o *pendingWrites) close(ctx context.Context) error {
	o.mu.Lock()
	o.closed = true
	o.mu.Unlock()
	idle := make(chan struct{})
	go func() {
		o.done.Wait()
		close(idle)
	}()
	select {
	case <-idle:
	case <-ctx.Done():
		o.stop()
		<-idle
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	lost := 0
	for _, d := range o.writes {
		if !o.saved(d) {
			lost++
		}
	}
	if lost > 0 {
		return fmt.Errorf("could not save %d results before shutdown; these events are listed in the "+
			"log and will become unknown when their leases expire", lost)
	}
	return nil
}

// saved reports whether d is in the journal.
func (o *pendingWrites) saved(d *pendingWrite) bool {
	return o.journal != nil && o.journal.Has(d.saved)
}
