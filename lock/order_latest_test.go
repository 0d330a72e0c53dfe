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

// A notifiedApp takes a time for each notification, and answers with its number.
type notifiedApp struct {
	takes  time.Duration
	status int
	wg     sync.WaitGroup

	mu       sync.Mutex // guards what follows
	runs     []int
	running  bool
	servedBy map[int]int // -1: refused
}

// notify sends n notifications, a gap apart, to the gates in turn, and waits for their answers.
func (app *notifiedApp) notify(t *testing.T, n int, gap time.Duration, gates ...*lock.Gate) {
	app.servedBy = map[int]int{}
	notification := &lock.Notification{Series: orderSeries, Scope: "mollie", Turns: turnsOn("7"), Policy: policy}
	for i := range n {
		app.wg.Go(func() {
			answer, err := gates[i%len(gates)].RunLatest(notification, func(start func() error) lock.Ending { return app.run(t, i, start) })
			app.mu.Lock()
			defer app.mu.Unlock()
			app.servedBy[i] = -1
			if err == nil && answer.Status == app.status {
				app.servedBy[i], _ = strconv.Atoi(string(answer.Body))
			} else if !errors.Is(err, lock.ErrNoTurn) {
				t.Errorf("notification %d: %+v, %v", i, answer, err)
			}
		})
		time.Sleep(gap)
	}
	app.wg.Wait()
}

func (app *notifiedApp) run(t *testing.T, i int, start func() error) lock.Ending {
	err := start()
	app.mu.Lock()
	if err != nil || app.running {
		t.Errorf("run %d: beside another: %v; %v", i, app.running, err)
	}
	app.runs, app.running = append(app.runs, i), true
	app.mu.Unlock()
	time.Sleep(app.takes)
	app.mu.Lock()
	defer app.mu.Unlock()
	app.running = false
	return lock.Ending{State: lock.StateReleased, Answer: &lock.Answer{Status: app.status, Body: []byte(strconv.Itoa(i))}}
}

func TestRunLatest(t *testing.T) {
	for _, c := range []struct{ n, status int }{{200, 200}, {201, 200}, {10, 500}} {
		bubble(t, fmt.Sprintf("one further run, of the last of %d, answers all with %d", c.n, c.status), func(t *testing.T, r *rig) {
			app, one, other := &notifiedApp{takes: time.Second, status: c.status}, r.gate(), r.gate()
			app.notify(t, c.n, time.Millisecond, one, other)
			if !slices.Equal(app.runs, []int{0, c.n - 1}) {
				t.Errorf("runs: %v", app.runs)
			}
			for i := 1; i < c.n; i++ {
				if app.servedBy[i] != c.n-1 {
					t.Fatalf("%d was served by %d", i, app.servedBy[i])
				}
			}
			r.noTurnsLeft(one, other)
		})
	}
	bubble(t, "in a stream none starves, and none is served by an earlier one", func(t *testing.T, r *rig) {
		app := &notifiedApp{takes: 130 * time.Millisecond, status: 200}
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
	bubble(t, "one that is delayed is not the later for that", func(t *testing.T, r *rig) {
		app, g := &notifiedApp{status: 200}, r.gate()
		for i, delay := range []time.Duration{3 * time.Second, 0} {
			n := &lock.Notification{Series: orderSeries, Scope: "mollie", Turns: turnsOn("7"), Policy: policy, Delay: delay}
			app.wg.Go(func() {
				if _, err := g.RunLatest(n, func(start func() error) lock.Ending { return app.run(t, i, start) }); err != nil {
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
	bubble(t, "each has a wait of its own", func(t *testing.T, r *rig) {
		app := &notifiedApp{takes: 4500 * time.Millisecond, status: 200}
		app.notify(t, 3, time.Second, r.gate())
		if app.servedBy[1] != -1 || app.servedBy[2] != 2 {
			t.Errorf("served by: %v", app.servedBy)
		}
	})
}

var workerPolicy = &lock.Policy{Lease: 2 * time.Second, AppLimit: turnAppLimit, Retention: time.Hour, Schedule: &lock.Schedule{Backoff: []time.Duration{time.Hour}}}

// announce notes a notification, and stores it unless its process dies in between.
func (r *rig) announce(g *lock.Gate, id string, stored bool) {
	req := ask(id)
	req.Request = func() []byte { return []byte(id) }
	err := g.Announce(&lock.Notification{Series: orderSeries, Policy: policy}, item(id).Key)
	if err != nil || stored && g.Accept(r.t.Context(), req, lock.AcceptOptions{}).Verdict != lock.Accepted {
		r.t.Fatalf("%s is not stored: %v", id, err)
	}
}

func (r *rig) asWorker(id string) *lock.Request {
	req := about(id, "7")
	req.Policy, req.Due = workerPolicy, &lock.DueEvent{Record: r.record(id)}
	return req
}

// superseded delivers a stored notification, and reports whether the app was spared it.
func (r *rig) superseded(g *lock.Gate, id string) bool {
	a, ending := r.startsAfter(0, g, r.asWorker(id)), done("ok")
	superseded, err := a.Superseded(orderSeries)
	if err != nil {
		r.t.Fatal(err)
	}
	if superseded {
		ending.Reason = lock.ReasonMerged
	}
	a.Settle(ending)
	return superseded
}

func TestSuperseded(t *testing.T) {
	bubble(t, "by what is stored or done, and not by what was only announced", func(t *testing.T, r *rig) {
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
	bubble(t, "by one whose sender waited", func(t *testing.T, r *rig) {
		g := r.gate()
		r.announce(g, "before", true)
		(&notifiedApp{status: 200}).notify(t, 1, 0, g)
		if !r.superseded(g, "before") {
			t.Error("it is sent after the later one")
		}
		r.announce(g, "between", true)
		(&notifiedApp{status: 500}).notify(t, 1, 0, g)
		if r.superseded(g, "between") {
			t.Error("one that failed stands for it")
		}
		r.announce(g, "after", true)
		if r.superseded(g, "after") {
			t.Error("an earlier one stands for it")
		}
	})
	bubble(t, "not for ever, where workers lag behind a stream", func(t *testing.T, r *rig) {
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
	bubble(t, "a failure does not undo the success before it", func(t *testing.T, r *rig) {
		g := r.gate()
		r.announce(g, "stored", true)
		for _, status := range []int{200, 500, 500} {
			(&notifiedApp{status: status}).notify(t, 1, 0, g)
		}
		if !r.superseded(g, "stored") {
			t.Error("it is sent after a later one that took effect")
		}
	})
	bubble(t, "a burst is one run, however long ago the last was", func(t *testing.T, r *rig) {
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
	bubble(t, "none is sent after a later one that may have taken effect", func(t *testing.T, r *rig) {
		g := r.gate()
		for _, id := range []string{"1", "2", "3", "4"} {
			r.announce(g, id, true)
		}
		r.superseded(g, "1")
		held := r.asWorker("3")
		held.Policy = new(*workerPolicy)
		held.Policy.OnUnknown = lock.HoldUnknown
		r.startsAfter(0, g, held).Settle(lock.Ending{State: lock.StateUnknown, Reason: lock.ReasonTimeout})
		time.Sleep(time.Minute + turnAppLimit)
		if !r.superseded(g, "2") {
			t.Error("it is sent")
		}
	})
	bubble(t, "what was announced in another series is not merged into the past", func(t *testing.T, r *rig) {
		g := r.gate()
		r.announce(g, "earlier", true)
		r.superseded(g, "earlier")
		(&notifiedApp{status: 200}).notify(t, 1, 0, g)
		time.Sleep(time.Second)
		req := ask("later")
		req.Request = func() []byte { return []byte("later") }
		g.Accept(t.Context(), req, lock.AcceptOptions{})
		if r.superseded(g, "later") {
			t.Error("it is not sent")
		}
	})
}

func TestWorkerLeavesSlowTurn(t *testing.T) {
	bubble(t, "at once, spends nothing, comes again soon, and never overtakes", func(t *testing.T, r *rig) {
		g := r.gate()
		r.startsAfter(0, g, about("slow", "7"))
		time.Sleep(time.Second)
		r.announce(g, "b", true)
		req, began := r.asWorker("b"), time.Now()
		req.Turns[0].Refuse = false
		r.getsNoTurn(g, req)
		if b := r.record("b"); time.Since(began) > 0 || b.State != lock.StateAccepted || b.Attempt+b.Tries > 0 || b.Due > time.Second {
			t.Errorf("after %v: %+v", time.Since(began), b)
		}
		time.Sleep(time.Second)
		req = r.asWorker("b")
		req.Turns[0].Refuse = false
		r.getsNoTurn(r.gate(), req)
	})
}
