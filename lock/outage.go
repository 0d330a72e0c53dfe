package lock

import (
	"slices"
	"sync"
	"time"
)

// outageEvents is the number of different events that must fail, with no success in between,
// before the app is blamed instead of the events.
const outageEvents = 3

// outages tells an outage of the app from an event that always fails, using the attempts of
// this process. The zero value is ready for use.
type outages struct {
	mu     sync.Mutex // guards scopes
	scopes map[string]recentAttempts
}

type recentAttempts struct {
	succeeded time.Time // when the latest successful attempt was sent
	failed    []Digest  // up to outageEvents events that have failed since the last success
}

// note records the outcome of an attempt that was sent at the given time.
func (o *outages) note(event Key, sent time.Time, outcome *Outcome) {
	o.mu.Lock()
	defer o.mu.Unlock()
	recent := o.scopes[event.Scope]
	switch {
	case outcome.State == StateDone:
		recent.failed = nil
		if sent.After(recent.succeeded) {
			recent.succeeded = sent
		}
	case outcome.State == StateUnknown, outcome.Cause == CauseRolledBack:
		if len(recent.failed) < outageEvents && !slices.Contains(recent.failed, event.Digest) {
			recent.failed = append(recent.failed, event.Digest)
		}
	}
	if o.scopes == nil {
		o.scopes = map[string]recentAttempts{}
	}
	o.scopes[event.Scope] = recent
}

// succeededSince reports whether an attempt that was sent after t has succeeded.
func (o *outages) succeededSince(scope string, t time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.scopes[scope].succeeded.After(t)
}

// EveryEventFails reports whether several different events of a scope have failed since one
// last succeeded through this Gate. The app is then probably broken, so a failure should not
// count against its event.
func (g *Gate) EveryEventFails(scope string) bool {
	g.outages.mu.Lock()
	defer g.outages.mu.Unlock()
	return len(g.outages.scopes[scope].failed) == outageEvents
}
