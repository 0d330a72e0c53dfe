package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"oncegate/queue/dispatch"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

// A SwitchState identifies the pause and the drain that are in force for an inbox or queue. Each
// field is the ID of an operator's note, or "" if the switch is off.
type SwitchState struct{ Pause, Drain string }

func switchStateOf(on map[dispatch.Switch]*fleet.Note) (s SwitchState) {
	if note := on[dispatch.Pause]; note != nil {
		s.Pause = note.ID
	}
	if note := on[dispatch.Drain]; note != nil {
		s.Drain = note.ID
	}
	return s
}

func (s SwitchState) noteID(of dispatch.Switch) string {
	if of == dispatch.Pause {
		return s.Pause
	}
	return s.Drain
}

// switching reports whether a switch was turned on so recently that a replica may not have applied it.
func switching(on map[dispatch.Switch]*fleet.Note) bool {
	for _, note := range on {
		if note != nil && time.Since(note.Since) < dispatch.SwitchDelay {
			return true
		}
	}
	return false
}

// A SwitchedError means that a [Control] was refused, because an operator has changed the state that
// Control.Seen describes.
type SwitchedError struct {
	Action string      // what that operator did: ControlPause, ControlDrain or ControlResume
	By     *fleet.Note // nil if the operator is not known
}

func (e *SwitchedError) Error() string { return "another " + e.Action + " was requested first" }

// Fulfills reports whether the state is already what c asks for, and no other operator is known to
// have made it so.
func (e *SwitchedError) Fulfills(c *Control) bool {
	return e.Action == c.Action && (e.By == nil || e.By.Who == c.Who)
}

// setSwitches writes c's switches. It returns a [SwitchedError] or a store error.
func (svc *Service) setSwitches(ctx context.Context, scope string, c *Control) error {
	if c.Seen != nil {
		return svc.replaceSwitches(ctx, scope, c)
	}
	for _, s := range c.switches() {
		if err := s.Set(ctx, svc.Shared(), scope, s.on, c.Who, c.Reason); err != nil {
			return err
		}
	}
	return nil
}

// replaceSwitches writes c's switches if they are still as in c.Seen.
func (svc *Service) replaceSwitches(ctx context.Context, scope string, c *Control) error {
	on, err := dispatch.Switches(ctx, svc.Shared(), scope)
	if err != nil {
		return err
	}
	if switchStateOf(on) != *c.Seen {
		return svc.switchedError(ctx, scope)
	}
	for _, s := range c.switches() {
		err := s.Replace(ctx, svc.Shared(), scope, c.Seen.noteID(s.Switch), s.on, c.Who, c.Reason)
		if errors.Is(err, fleet.ErrNoteChanged) {
			return svc.switchedError(ctx, scope)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// switchedError returns a SwitchedError for the scope's current state, or a store error.
func (svc *Service) switchedError(ctx context.Context, scope string) error {
	on, err := dispatch.Switches(ctx, svc.Shared(), scope)
	switch {
	case err != nil:
		return err
	case on[dispatch.Pause] != nil:
		return &SwitchedError{ControlPause, on[dispatch.Pause]}
	case on[dispatch.Drain] != nil:
		return &SwitchedError{ControlDrain, on[dispatch.Drain]}
	}
	return &SwitchedError{ControlResume, svc.lastResume(ctx, scope)}
}

// lastResume returns who has resumed the scope, or nil if the audit log does not show it.
func (svc *Service) lastResume(ctx context.Context, scope string) *fleet.Note {
	switch svc.DeliveryLogLocation() {
	case DeliveryLogNone:
		return nil
	case DeliveryLogLocal:
		if len(svc.Status(ctx).Up()) > 1 {
			return nil // another replica may have logged a later one
		}
	}
	q := deliverylog.Query{Namespace: svc.Namespace, Scope: scope, Decisions: true, Limit: MaxLimit}
	entries, err := svc.DeliveryLog.Find(ctx, q)
	if err != nil {
		return nil
	}
	for _, e := range slices.Backward(entries) {
		switch e.Result {
		case ControlResume:
			return &fleet.Note{Who: e.Who, Reason: e.Why, Since: e.First}
		case ControlPause, ControlDrain:
			return nil
		}
	}
	return nil
}
