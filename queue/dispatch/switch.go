package dispatch

import (
	"context"
	"time"

	"oncegate/telemetry/fleet"
)

// A Switch is an operator's control for a scope's inbox. It is saved in the store, so it
// applies to all replicas within SwitchDelay and survives restarts.
type Switch string

const (
	// Pause stops deliveries. New events are still stored.
	Pause Switch = "pause"
	// Drain stops storing new events, while stored ones are still delivered. New events are
	// forwarded synchronously, or rejected if the route has "order: arrival".
	Drain Switch = "drain"
)

const (
	// SwitchDelay is the longest time that a healthy replica needs to apply a switch.
	SwitchDelay = switchesEvery + pollEvery

	switchesEvery   = time.Second
	switchesTimeout = 5 * time.Second
)

func (s Switch) of(scope string) string { return string(s) + "/" + scope }

// Set turns the switch on or off. who identifies the operator and is required.
func (s Switch) Set(ctx context.Context, r fleet.Registry, scope string, on bool, who, reason string) error {
	if !on {
		return r.ClearNote(ctx, s.of(scope))
	}
	return r.SetNote(ctx, s.of(scope), who, reason)
}

// Replace is like Set, but returns [fleet.ErrNoteChanged] if the switch is on with a note whose ID
// is not noteID.
func (s Switch) Replace(ctx context.Context, r fleet.Registry, scope, noteID string, on bool, who, reason string) error {
	if !on {
		who = ""
	}
	return r.ReplaceNote(ctx, s.of(scope), noteID, who, reason)
}

// Switches returns the operator's note for each of a scope's switches. A nil note means that
// the switch is off.
func Switches(ctx context.Context, r fleet.Registry, scope string) (map[Switch]*fleet.Note, error) {
	notes, err := r.Notes(ctx, Pause.of(scope), Drain.of(scope))
	return map[Switch]*fleet.Note{Pause: notes[Pause.of(scope)], Drain: notes[Drain.of(scope)]}, err
}

// readSwitches refreshes the switches if they are stale. After an error, the caller must not
// start attempts, because the scope may be paused.
func (d *dispatcher) readSwitches() error {
	if time.Since(d.switchesRead) < switchesEvery {
		return nil
	}
	start := time.Now()
	defer d.takeTurn()()
	ctx, cancel := context.WithTimeout(d.in.ctx, switchesTimeout)
	defer cancel()
	on, err := Switches(ctx, fleet.Registry{Store: d.in.o.Gate.Store(), Namespace: d.in.o.Namespace}, d.name)
	if err != nil {
		return err
	}
	d.switchesRead = time.Now()
	d.paused.Store(on[Pause] != nil)
	d.draining.Store(on[Drain] != nil)
	d.mu.Lock()
	defer d.mu.Unlock()
	// The due events from the last poll are used only until pollEvery has passed. Do not
	// count the time spent reading the switches, or on a slow store those events would
	// always expire before a worker could take them.
	d.polled = d.polled.Add(time.Since(start))
	return nil
}
