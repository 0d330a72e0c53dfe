package lock

import (
	"context"
	"fmt"
	"slices"
)

// A Leftover is a write that the store has not taken.
type Leftover struct {
	Key  Key
	Text string // the event key
	// State is what the claim would have become; StateNone, where a begin whose reply
	// never came was to be undone.
	State State
	// Kept says that it is in the journal, for the next process.
	Kept bool
}

// Left returns what is pending, what would be done first. After Close it stays so.
func (g *Gate) Left() []Leftover { return g.pending.left() }

// urgency is less, the more is lost with it.
func (l *Leftover) urgency() int {
	switch l.State {
	case StateDone:
		return 0
	case StateNone:
		return 2
	}
	return 1
}

// left is what is still pending.
func (o *pendingWrites) left() []Leftover {
	o.mu.Lock()
	defer o.mu.Unlock()
	left := make([]Leftover, len(o.writes))
	for i, d := range o.writes {
		left[i] = Leftover{Key: d.key, Text: d.text, State: d.would, Kept: o.saved(d)}
	}
	slices.SortStableFunc(left, func(a, b Leftover) int { return a.urgency() - b.urgency() })
	return left
}

// close gives pending writes until ctx is over. Its error says how
// much is left, and where.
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
		return fmt.Errorf("the store took %d writes too few: the claims they settle will be found lapsed; the log names them", lost)
	}
	return nil
}

// saved reports whether the journal keeps the write.
func (o *pendingWrites) saved(d *pendingWrite) bool {
	return o.journal != nil && o.journal.Has(d.saved)
}
