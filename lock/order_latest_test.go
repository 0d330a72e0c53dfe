package lock_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"oncegate/lock"
)

// A notifiedApp is a slow app that responds with the number of each notification.
type notifiedApp struct {
	latency time.Duration
	status  int
	wg      sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	runs     []int
	running  bool
	servedBy map[int]int // the run that covered each notification, or -1 if rejected
}

// notify sends n notifications round-robin to gates, one every gap, and waits for the
// responses.
func (app *notifiedApp) notify(t *testing.T, n int, gap time.Duration, gates ...*lock.Gate) {
	app.servedBy = map[int]int{}
	notification := &lock.Notification{Series: orderSeries, Scope: "mollie", ObjectLocks: locksOn("7"), Policy: policy}
	for i := range n {
		app.wg.Go(func() {
			response, err := gates[i%len(gates)].RunLatest(notification, func(start func() error) lock.Outcome { return app.run(t, i, start) })
			app.mu.Lock()
			defer app.mu.Unlock()
			app.servedBy[i] = -1
			if err == nil && response.Status == app.status {
				app.servedBy[i], _ = strconv.Atoi(string(response.Body))
			} else if !errors.Is(err, lock.ErrObjectLocked) {
				t.Errorf("notification %d: %+v, %v", i, response, err)
			}
		})
		time.Sleep(gap)
	}
	app.wg.Wait()
}

func (app *notifiedApp) run(t *testing.T, i int, start func() error) lock.Outcome {
	err := start()
	app.mu.Lock()
	if err != nil || app.running {
		t.Errorf("run %d: overlaps another run = %v, start error = %v", i, app.running, err)
	}
	app.runs, app.running = append(app.runs, i), true
	app.mu.Unlock()
	time.Sleep(app.latency)
	app.mu.Lock()
	defer app.mu.Unlock()
	app.running = false
	return lock.Outcome{State: lock.StateReleased, Response: &lock.Response{Status: app.status, Body: []byte(strconv.Itoa(i))}}
}

func TestRunLatest(t *testing.T) {
	for _, c := range []struct{ n, status int }{{200, 200}, {201, 200}, {10, 500}} {
		runInFakeTime(t, fmt.Sprintf("of %d notifications only the first and last run, and all get status %d", c.n, c.status), func(t *testing.T, r *fixture) {
			app, one, other := &notifiedApp{latency: time.Second, status: c.status}, r.gate(), r.gate()
			app.notify(t, c.n, time.Millisecond, one, other)
			if !slices.Equal(app.runs, []int{0, c.n - 1}) {
				t.Errorf("runs: %v", app.runs)
			}
			for i := 1; i < c.n; i++ {
				if app.servedBy[i] != c.n-1 {
					t.Fatalf("%d was served by %d", i, app.servedBy[i])
				}
			}
			r.noLocksLeft(one, other)
		})
	}
	runInFakeTime(t, "in a steady stream, each notification is covered by its own or a later run", func(t *testing.T, r *fixture) {
		app := &notifiedApp{latency: 130 * time.Millisecond, status: 200}
		app.notify(t, 400, 17*time.Millisecond, r.gate(), r.gate())
		if !slices.IsSorted(app.runs) {
			t.Errorf("runs: %v", app.runs)
		}
		for i, by := range app.servedBy {
			if by < i {
				t.Fatalf("%d was served by %d", i, by)
			}
		}
	})
	runInFakeTime(t, "a delayed notification keeps its position", func(t *testing.T, r *fixture) {
		app, g := &notifiedApp{status: 200}, r.gate()
		for i, delay := range []time.Duration{3 * time.Second, 0} {
			n := &lock.Notification{Series: orderSeries, Scope: "mollie", ObjectLocks: locksOn("7"), Policy: policy, Delay: delay}
			app.wg.Go(func() {
				if _, err := g.RunLatest(n, func(start func() error) lock.Outcome { return app.run(t, i, start) }); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Second)
		}
		app.wg.Wait()
		if !slices.Equal(app.runs, []int{1}) {
			t.Errorf("runs: %v", app.runs)
		}
	})
	runInFakeTime(t, "each notification has its own timeout", func(t *testing.T, r *fixture) {
		app := &notifiedApp{latency: 4500 * time.Millisecond, status: 200}
		app.notify(t, 3, time.Second, r.gate())
		if app.servedBy[1] != -1 || app.servedBy[2] != 2 {
			t.Errorf("served by: %v", app.servedBy)
		}
	})
}

var workerPolicy = &lock.Policy{Lease: 2 * time.Second, AppLimit: lockAppLimit, Retention: time.Hour, Schedule: &lock.Schedule{Backoff: []time.Duration{time.Hour}}}

// announce records a notification's order of arrival and then stores it in the inbox. If
// stored is false, it skips the second step, as after a crash.
func (r *fixture) announce(g *lock.Gate, id string, stored bool) {
	req := request(id)
	req.Request = func() []byte { return []byte(id) }
	err := g.Announce(&lock.Notification{Series: orderSeries, Policy: policy}, item(id).Key)
	if err != nil || stored && g.Accept(r.t.Context(), req, lock.AcceptOptions{}).Verdict != lock.Accepted {
		r.t.Fatalf("%s is not stored: %v", id, err)
	}
}

func (r *fixture) asWorker(id string) *lock.Request {
	req := about(id, "7")
	req.Policy, req.Due = workerPolicy, &lock.DueEvent{Record: r.record(id)}
	return req
}

// superseded processes a stored notification as a worker would, and reports whether it was
// skipped.
func (r *fixture) superseded(g *lock.Gate, id string) bool {
	a, outcome := r.startsAfter(0, g, r.asWorker(id)), done("ok")
	superseded, err := a.Superseded(orderSeries)
	if err != nil {
		r.t.Fatal(err)
	}
	if superseded {
		outcome.Reason = lock.ReasonMerged
	}
	a.Settle(outcome)
	return superseded
}

func TestSuperseded(t *testing.T) {
	runInFakeTime(t, "by a stored or done notification, but not by one that was only announced", func(t *testing.T, r *fixture) {
		g := r.gate()
		for i := range 40 {
			r.announce(g, fmt.Sprint(i), i < 39)
		}
		for _, id := range []string{"0", "37", "38", "1", "36"} {
			if got := r.superseded(g, id); got != (id != "38") {
				t.Errorf("%s is superseded: %v", id, got)
			}
		}
	})
	runInFakeTime(t, "by a notification that was sent directly", func(t *testing.T, r *fixture) {
		g := r.gate()
		r.announce(g, "before", true)
		(&notifiedApp{status: 200}).notify(t, 1, 0, g)
		if !r.superseded(g, "before") {
			t.Error("the notification was sent after a later one")
		}
		r.announce(g, "between", true)
		(&notifiedApp{status: 500}).notify(t, 1, 0, g)
		if r.superseded(g, "between") {
			t.Error("the notification was superseded by a failed one")
		}
		r.announce(g, "after", true)
		if r.superseded(g, "after") {
			t.Error("the notification was superseded by an earlier one")
		}
	})
	runInFakeTime(t, "for a limited time if workers lag behind", func(t *testing.T, r *fixture) {
		g, runs := r.gate(), 0
		r.announce(g, "0", true)
		for i := range 100 {
			r.announce(g, fmt.Sprint(i+1), true)
			if !r.superseded(g, fmt.Sprint(i)) {
				runs++
			}
			time.Sleep(time.Second)
		}
		if runs != 3 {
			t.Errorf("%d runs in 100 s", runs)
		}
	})
}

func TestSupersededLater(t *testing.T) {
	runInFakeTime(t, "a failure does not undo the success before it", func(t *testing.T, r *fixture) {
		g := r.gate()
		r.announce(g, "stored", true)
		for _, status := range []int{200, 500, 500} {
			(&notifiedApp{status: status}).notify(t, 1, 0, g)
		}
		if !r.superseded(g, "stored") {
			t.Error("the notification was sent after a later one took effect")
		}
	})
	runInFakeTime(t, "each burst causes one run, even after a long pause", func(t *testing.T, r *fixture) {
		g := r.gate()
		for burst := range 3 {
			ids := []string{fmt.Sprint(burst, "a"), fmt.Sprint(burst, "b"), fmt.Sprint(burst, "c")}
			for _, id := range ids {
				r.announce(g, id, true)
			}
			time.Sleep(time.Minute)
			for i, id := range ids {
				if got := r.superseded(g, id); got != (i < 2) {
					t.Errorf("%s is superseded: %v", id, got)
				}
			}
		}
	})
	runInFakeTime(t, "none is sent after a later one that may have taken effect", func(t *testing.T, r *fixture) {
		g := r.gate()
		for _, id := range []string{"1", "2", "3", "4"} {
			r.announce(g, id, true)
		}
		r.superseded(g, "1")
		held := r.asWorker("3")
		held.Policy = new(*workerPolicy)
		held.Policy.OnUnknown = lock.HoldUnknown
		r.startsAfter(0, g, held).Settle(lock.Outcome{State: lock.StateUnknown, Reason: lock.ReasonTimeout})
		time.Sleep(time.Minute + lockAppLimit)
		if !r.superseded(g, "2") {
			t.Error("the earlier notification was sent")
		}
	})
	runInFakeTime(t, "a notification from another series is not superseded by earlier ones", func(t *testing.T, r *fixture) {
		g := r.gate()
		r.announce(g, "earlier", true)
		r.superseded(g, "earlier")
		(&notifiedApp{status: 200}).notify(t, 1, 0, g)
		time.Sleep(time.Second)
		req := request("later")
		req.Request = func() []byte { return []byte("later") }
		g.Accept(t.Context(), req, lock.AcceptOptions{})
		if r.superseded(g, "later") {
			t.Error("the later notification was skipped")
		}
	})
}

func TestWorkerLeavesSlowLock(t *testing.T) {
	runInFakeTime(t, "the event is postponed without using a try or bypassing the lock", func(t *testing.T, r *fixture) {
		g := r.gate()
		r.startsAfter(0, g, about("slow", "7"))
		time.Sleep(time.Second)
		r.announce(g, "b", true)
		req, began := r.asWorker("b"), time.Now()
		req.ObjectLocks[0].Required = false
		r.getsNoLock(g, req)
		if b := r.record("b"); time.Since(began) > 0 || b.State != lock.StateAccepted || b.Attempt+b.Tries > 0 || b.Due > time.Second {
			t.Errorf("after %v: %+v", time.Since(began), b)
		}
		time.Sleep(time.Second)
		req = r.asWorker("b")
		req.ObjectLocks[0].Required = false
		r.getsNoLock(r.gate(), req)
	})
}
