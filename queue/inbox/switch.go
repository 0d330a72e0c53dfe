package inbox

import (
	"context"
	"time"

	"oncegate/telemetry/fleet"
)

// A Switch is something that an operator says of a scope's inbox. It is kept in the store, so
// that all replicas follow it within SwitchDelay, and after a restart.
type Switch string

const (
	// Pause has events stored and not delivered.
	Pause Switch = "pause"
	// Drain has no more events stored, and what is there delivered. New ones are delivered
	// while their senders wait or, under order: arrival, refused.
	Drain Switch = "drain"
	// TryNow has an open breaker probe at once. It ends by itself.
	TryNow Switch = "try"
)

const (
	// SwitchDelay is how long it may take until a replica that reaches the store follows.
	SwitchDelay = switchesEvery + pollEvery

	switchesEvery   = time.Second
	switchesTimeout = 5 * time.Second
	switchKind      = fleet.NoteKind("inbox/")
)

func (s Switch) of(scope string) string { return string(s) + "/" + scope }

// Set turns the switch on or off. Who is required.
func (s Switch) Set(ctx context.Context, r fleet.Registry, scope string, on bool, who, reason string) error {
	lasts := 10 * 365 * 24 * time.Hour
	switch {
	case !on:
		lasts = 0
	case s == TryNow:
		lasts = 2 * SwitchDelay
	}
	return r.SetNote(ctx, switchKind, s.of(scope), who, reason, lasts)
}

// Switches returns who has turned each of a scope's switches on; nil: it is off.
func Switches(ctx context.Context, r fleet.Registry, scope string) (map[Switch]*fleet.Note, error) {
	notes, err := r.Notes(ctx, switchKind, []string{Pause.of(scope), Drain.of(scope), TryNow.of(scope)})
	return map[Switch]*fleet.Note{Pause: notes[Pause.of(scope)], Drain: notes[Drain.of(scope)], TryNow: notes[TryNow.of(scope)]}, err
}

// readSwitches follows them, where it is time. With an error nothing may begin: the scope may
// be paused.
func (d *dispatcher) readSwitches() error {
	if time.Since(d.switchesRead) < switchesEvery {
		return nil
	}
	ctx, cancel := context.WithTimeout(d.in.ctx, switchesTimeout)
	defer cancel()
	start := time.Now()
	on, err := Switches(ctx, fleet.Registry{Store: d.in.o.Gate.Store(), Namespace: d.in.o.Namespace}, d.name)
	if err != nil {
		return err
	}
	d.switchesRead = time.Now()
	d.paused.Store(on[Pause] != nil)
	d.draining.Store(on[Drain] != nil)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.polled = d.polled.Add(time.Since(start)) // else a slow store's candidates would always be too old to begin
	if on[TryNow] != nil {
		d.breaker.ProbeAfter(0)
	}
	return nil
}
