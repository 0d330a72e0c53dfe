package faults

import (
	"context"
	"testing"
	"time"

	"oncegate/internal/sleep"
)

// injectFaults injects the planned faults one after another and records them. It must run on
// the test's goroutine, because it may call t.Fatal.
func (sc *scenario) injectFaults(t *testing.T, ctx context.Context, steps []step) {
	for _, s := range steps {
		if !sleep.For(ctx, s.quiet) {
			return
		}
		from := time.Now()
		if !sc.inject(t, ctx, s) {
			continue
		}
		fault := Fault{What: s.String(), Gate: s.gate, From: from, To: time.Now(), Excuses: s.excuse()}
		switch s.what {
		case cutStore, muteStore, cutApp, cutGate:
			fault.To = fault.To.Add(s.lasts) // allow for TCP's retransmission backoff
		}
		sc.record.Faults = append(sc.record.Faults, fault)
		sc.injected[sc.label(s.what)]++
	}
}

// excuse returns the reason why this fault may cause a successful event to run again, or
// NoExcuse if it must not.
func (s step) excuse() Excuse {
	switch s.what {
	case killGate, killGates, stopGate:
		return Death
	case killApp, pauseApp, wireToApp, cutApp:
		return ResponseLost
	case pauseGate:
		return CutOff
	case wireToStore, cutStore, muteStore, cutGate:
		if s.gate >= 0 {
			return CutOff
		}
	}
	return NoExcuse // clock leaps are recorded separately, in Record.Moves
}

// inject applies one fault and then removes it. It returns false if the fault could not be
// applied.
func (sc *scenario) inject(t *testing.T, ctx context.Context, s step) bool {
	hit := sc.gates
	if s.gate >= 0 {
		hit = sc.gates[s.gate : s.gate+1]
	}
	switch s.what {
	case killGate, killGates:
		for _, g := range hit {
			sc.count(t, g)
			g.Kill(t)
		}
		sleep.For(ctx, s.lasts)
		for _, g := range hit {
			sc.restart(t, g)
		}
	case stopGate:
		for _, g := range hit {
			sc.count(t, g)
			g.Stop(t)
			sleep.For(ctx, s.lasts/4)
			sc.restart(t, g)
		}
	case pauseGate:
		for _, g := range hit {
			g.Pause(t)
		}
		sleep.For(ctx, s.lasts)
		for _, g := range hit {
			g.Resume(t)
		}
	case killApp:
		sc.app.Kill(t)
		sc.record.AppDied = append(sc.record.AppDied, time.Now())
		sleep.For(ctx, s.lasts)
		sc.app.Start(t)
	case pauseApp:
		sc.app.Pause(t)
		sleep.For(ctx, s.lasts)
		sc.app.Resume(t)
	case killStore:
		sc.store.Server.Kill(t)
		sleep.For(ctx, s.lasts)
		sc.store.Server.Start(t)
	case pauseStore:
		sc.store.Server.Pause(t)
		sleep.For(ctx, s.lasts)
		sc.store.Server.Resume(t)
	case clockForward, clockBack, clockLeap:
		return sc.setClock(t, ctx, s)
	case loseStore:
		s.what = wireToStore
		s.mode = Mode{Down: true}
		sc.breakWires(ctx, s, hit)
	case lockStore:
		return sc.lockFile(t, ctx, s)
	case fullDisk:
		return sc.fillDisk(t, ctx, s)
	case wireToStore, wireToApp:
		sc.breakWires(ctx, s, hit)
	case cutStore, muteStore, cutApp, cutGate:
		sc.partition(t, ctx, s, hit)
	}
	return true
}

// setClock moves the store's clock by s.by, and moves it back after s.lasts unless the fault
// is clockLeap. It reports whether the clock could be moved.
func (sc *scenario) setClock(t *testing.T, ctx context.Context, s step) bool {
	move := func(by time.Duration) bool {
		at := time.Now()
		if err := sc.clock.Move(ctx, by); err != nil {
			t.Logf("the store's clock could not be set: %v", err) // the SQLite file was locked
			return false
		}
		sc.record.Moves = append(sc.record.Moves, Move{From: at, To: time.Now(), By: by, Leap: s.what == clockLeap})
		return true
	}
	if !move(s.by) {
		return false
	}
	if s.what == clockLeap {
		return true
	}
	sleep.For(ctx, s.lasts)
	// Retry until the clock is restored, so that offsets do not accumulate.
	for !move(-s.by) && sleep.For(ctx, 100*ms) {
	}
	return true
}

func (sc *scenario) lockFile(t *testing.T, ctx context.Context, s step) bool {
	unlock, err := lockFile(ctx, sc.file)
	if err != nil {
		t.Logf("could not lock the SQLite file: %v", err) // the gates held the lock
		return false
	}
	sleep.For(ctx, s.lasts)
	if err := unlock(); err != nil {
		t.Errorf("unlock the SQLite file: %v", err)
	}
	return true
}

func (sc *scenario) fillDisk(t *testing.T, ctx context.Context, s step) bool {
	if !sc.ownDisk {
		return false
	}
	free, err := sc.disk.fill()
	if err != nil {
		t.Fatalf("fill the disk: %v", err)
	}
	sleep.For(ctx, s.lasts)
	if err := free(); err != nil {
		t.Fatalf("make room on the disk: %v", err)
	}
	return true
}

func (sc *scenario) breakWires(ctx context.Context, s step, hit []*gate) {
	for _, g := range hit {
		wire := g.toStore
		if s.what == wireToApp {
			wire = g.toApp
		}
		wire.Set(s.mode)
		defer wire.Set(Mode{})
	}
	sleep.For(ctx, s.lasts)
}

// partition creates a network partition. Without namespaces, it approximates one with the
// TCP proxies.
func (sc *scenario) partition(t *testing.T, ctx context.Context, s step, hit []*gate) {
	if sc.lan == nil {
		s.mode = map[string]Mode{cutStore: {Stalled: true}, muteStore: {LoseResponse: 1}, cutApp: {Down: true}, cutGate: {Stalled: true}}[s.what]
		if s.what == cutApp {
			s.what = wireToApp
		}
		sc.breakWires(ctx, s, hit)
		return
	}
	cut, restore := sc.lan.unplug, sc.lan.plug
	if s.what == muteStore {
		cut, restore = sc.lan.mute, sc.lan.unmute
	}
	which := map[string][]int{cutStore: {toStore}, muteStore: {toStore}, cutApp: {toApp}, cutGate: {toStore, front}}[s.what]
	each := func(do func(network, gate int) error) {
		for _, g := range hit {
			for _, network := range which {
				if err := do(network, g.number); err != nil {
					t.Fatalf("%v: %v", s, err)
				}
			}
		}
	}
	each(cut)
	sleep.For(ctx, s.lasts)
	each(restore)
}

// label returns a fault's name in Stats.
func (sc *scenario) label(what string) string {
	switch what {
	case cutStore, muteStore, cutApp, cutGate:
		if sc.lan == nil {
			return what + " (simulated by a TCP proxy)"
		}
	}
	return what
}
