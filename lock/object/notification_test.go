package object_test

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/gatetest"
	"oncegate/lock/object"
	"oncegate/lock/store/storetest"
)

// A notifiedApp is a slow app that receives numbered notifications about one object.
type notifiedApp struct {
	t       *testing.T
	latency time.Duration
	wait    time.Duration // for the object lock
	senders sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	runs    []int
	running bool
	errs    map[int]error
	took    map[int]time.Duration
}

func newNotifiedApp(t *testing.T, latency, wait time.Duration) *notifiedApp {
	return &notifiedApp{t: t, latency: latency, wait: wait, errs: map[int]error{}, took: map[int]time.Duration{}}
}

// notify sends notification i through r in the background, and lets a millisecond pass.
func (app *notifiedApp) notify(r *replica, i int) {
	n := &object.Notification{Namespace: "shop", Scope: "hook", Locks: locksOn("7"), Policy: gatetest.Request().Policy}
	n.Locks[0].Wait = app.wait
	app.senders.Go(func() {
		began := time.Now()
		err := r.RunNotification(n, func(start func() error) lock.Outcome { return app.run(i, start) })
		app.mu.Lock()
		defer app.mu.Unlock()
		app.errs[i] = err
		app.took[i] = time.Since(began)
	})
	time.Sleep(time.Millisecond)
}

func (app *notifiedApp) run(i int, start func() error) lock.Outcome {
	err := start()
	app.mu.Lock()
	if err != nil || app.running {
		app.t.Errorf("run %d: overlaps another run = %v, start error = %v", i, app.running, err)
	}
	app.runs = append(app.runs, i)
	app.running = true
	app.mu.Unlock()
	time.Sleep(app.latency)
	app.mu.Lock()
	defer app.mu.Unlock()
	app.running = false
	return done("ok")
}

func (app *notifiedApp) wantRuns(want ...int) {
	app.t.Helper()
	app.senders.Wait()
	if !slices.Equal(app.runs, want) {
		app.t.Errorf("runs = %v, want %v", app.runs, want)
	}
}

func TestRunNotification(t *testing.T) {
	runInFakeTime(t, "a burst across processes runs in order of arrival", func(t *testing.T, f *fixture) {
		app := newNotifiedApp(t, 100*time.Millisecond, time.Minute)
		gates := []*replica{f.replica(), f.replica(), f.replica()}
		var all []int
		for i := range 250 { // more than may wait for the lock itself in each process
			app.notify(gates[i%len(gates)], i)
			all = append(all, i)
		}
		app.wantRuns(all...)
		f.noLocksLeft(gates...)
	})
	runInFakeTime(t, "a notification that waits too long is rejected in time", func(t *testing.T, f *fixture) {
		app := newNotifiedApp(t, 2*time.Second, lockWait)
		gates := []*replica{f.replica(), f.replica()}
		for i := range 5 {
			app.notify(gates[i%len(gates)], i)
		}
		app.wantRuns(0, 1)
		for i := 2; i < 5; i++ {
			if !errors.Is(app.errs[i], object.ErrLocked) || app.took[i] > lockWait+100*time.Millisecond {
				t.Errorf("notification %d: got %v after %v, want ErrLocked after %v", i, app.errs[i], app.took[i], lockWait)
			}
		}
		app.notify(gates[0], 2) // the sender's retry
		app.wantRuns(0, 1, 2)
	})
	runInFakeTime(t, "a waiter that loses the store blocks others only for its own wait", func(t *testing.T, f *fixture) {
		app := newNotifiedApp(t, time.Second, lockWait)
		healthy := f.replica()
		cutOff, setFault := f.replicaWithFault()
		app.notify(healthy, 0)
		app.notify(cutOff, 1)
		setFault(storetest.Before)
		time.Sleep(time.Second)
		app.notify(healthy, 2)
		app.wantRuns(0, 2)
		if app.errs[1] == nil {
			t.Error("the notification that did not run got no error")
		}
		setFault(storetest.NoFault)
	})
}
