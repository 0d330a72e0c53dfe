package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// A step is a planned fault. It begins after a quiet period and lasts for a given time.
type step struct {
	quiet time.Duration
	what  string
	gate  int // the affected gate, or -1 for both
	mode  Mode
	lasts time.Duration
	by    time.Duration // how far to move the store's clock
}

func (s step) String() string {
	text := s.what
	if s.what == wireToStore || s.what == wireToApp {
		text += " " + s.mode.String()
	}
	if s.gate >= 0 {
		text += fmt.Sprintf(" (gate %d)", s.gate)
	}
	if s.by != 0 {
		text += fmt.Sprintf(" by %v", s.by.Round(ms))
	}
	return fmt.Sprintf("%s for %v", text, s.lasts.Round(ms))
}

// LockStore is the fault that locks the SQLite file. It is exported for Options.Only.
const LockStore = "the store's file is locked"

// Kinds of fault.
const (
	killGate     = "a gate is killed"
	killGates    = "both gates are killed"
	pauseGate    = "a gate is paused"
	stopGate     = "a gate is stopped and started"
	killApp      = "the app is killed"
	pauseApp     = "the app is paused"
	killStore    = "the store is killed"
	pauseStore   = "the store is paused"
	loseStore    = "the store is unreachable"
	lockStore    = LockStore
	fullDisk     = "the disk is full" // affects the journal and SQLite
	wireToStore  = "faulty connection to the store"
	wireToApp    = "faulty connection to the app"
	cutStore     = "the network to the store is cut"
	muteStore    = "the store's replies are dropped"
	cutApp       = "the network to the app is cut"
	cutGate      = "a gate is cut off from store and senders"
	clockForward = "the store's clock is put forward, and then back"
	clockBack    = "the store's clock is put back, and then forward"
	clockLeap    = "the store's clock leaps past all limits" // never restored
)

// kinds returns the faults that a scenario chooses from. Repeated entries are more likely.
func (o Options) kinds() []string {
	if o.Only != "" {
		return []string{o.Only}
	}
	kinds := []string{killGate, killGate, killGates, pauseGate, pauseGate, stopGate, killApp, pauseApp, wireToApp, wireToApp, cutApp, fullDisk}
	if o.Store.Server != nil {
		kinds = append(kinds, killStore, pauseStore, pauseStore, wireToStore, wireToStore, wireToStore,
			cutStore, cutStore, cutStore, muteStore, muteStore, cutGate, loseStore, loseStore)
	} else {
		kinds = append(kinds, lockStore, lockStore, killGate, fullDisk)
	}
	if o.Clocks() {
		// Move the clock only forward or only back in a scenario. With both, two readings of
		// the clock could be off by twice maxClockStep.
		clock := clockForward
		if o.Seed/4%2 == 1 {
			clock = clockBack
		}
		kinds = slices.Concat(kinds, slices.Repeat([]string{clock}, len(kinds)/2))
	}
	return kinds
}

// planFaults returns a random sequence of faults that covers the given duration.
func (o Options) planFaults(rng *rand.Rand, during time.Duration) []step {
	kinds := o.kinds()
	var all []step
	for left := during; left > 0; {
		s := step{quiet: between(rng, 100*ms, 1200*ms), what: kinds[rng.IntN(len(kinds))], gate: rng.IntN(2), lasts: between(rng, 100*ms, 1500*ms)}
		switch s.what {
		case killGates, killApp, pauseApp, killStore, pauseStore, loseStore, lockStore, fullDisk, clockForward, clockBack:
			s.gate = -1
		}
		switch s.what {
		case pauseApp:
			s.lasts = between(rng, 100*ms, maxAppPause)
		case pauseGate:
			if rng.IntN(3) == 0 { // past lease and app limit
				s.lasts = lease + o.appLimit() + between(rng, 100*ms, 1000*ms)
			} else {
				s.lasts = between(rng, 300*ms, 3000*ms)
			}
		case pauseStore, loseStore, lockStore, fullDisk:
			if rng.IntN(3) == 0 || o.Only != "" { // past lease and app limit
				s.lasts = lease + o.appLimit() + between(rng, 100*ms, 1000*ms)
			} else {
				s.lasts = between(rng, 300*ms, 3500*ms)
			}
		case wireToStore:
			s.mode = storeMode(rng)
			s.lasts = between(rng, 300*ms, 3000*ms)
			s.gate = oneOrBoth(rng, s.gate)
		case cutStore, muteStore:
			s.lasts = between(rng, 300*ms, 3500*ms)
			s.gate = oneOrBoth(rng, s.gate)
		case cutGate:
			s.lasts = between(rng, 300*ms, 3500*ms)
		case wireToApp:
			s.mode = appMode(rng)
		case cutApp:
			s.lasts = between(rng, 50*ms, maxAppCut)
		case clockForward:
			s.by = between(rng, 300*ms, maxClockStep)
		case clockBack:
			s.by = -between(rng, 300*ms, maxClockStep)
		}
		left -= s.quiet + s.lasts
		all = append(all, s)
	}
	if o.Leaps() {
		leap := step{quiet: between(rng, 100*ms, 800*ms), what: clockLeap, gate: -1, by: lease + o.appLimit() + between(rng, 0, 5*time.Second)}
		all = slices.Insert(all, rng.IntN(len(all)), leap)
	}
	return all
}

// oneOrBoth chooses the oncegate replicas that a fault affects. It returns -1, meaning both,
// a third of the time, and otherwise gate.
func oneOrBoth(rng *rand.Rand, gate int) int {
	if rng.IntN(3) == 0 {
		return -1
	}
	return gate
}

func storeMode(rng *rand.Rand) Mode {
	switch rng.IntN(6) {
	case 0:
		return Mode{Down: true}
	case 1:
		return Mode{Stalled: true}
	case 2:
		return Mode{Delay: between(rng, 10*ms, maxDelay)}
	case 3:
		return Mode{LoseRequest: 0.2}
	case 4:
		return Mode{LoseResponse: 0.2}
	}
	return Mode{LoseRequest: 0.1, LoseResponse: 0.2, Delay: between(rng, 0, 30*ms)}
}

// appMode returns a random fault for the connection to the app. It never chooses Stalled,
// because oncegate's guarantees assume that the network does not delay a request beyond
// app_limit.
func appMode(rng *rand.Rand) Mode {
	switch rng.IntN(4) {
	case 0:
		return Mode{Down: true}
	case 1:
		return Mode{Delay: between(rng, 10*ms, maxDelay)}
	case 2:
		return Mode{LoseRequest: 0.3}
	}
	return Mode{LoseResponse: 0.3}
}
