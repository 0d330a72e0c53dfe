package lock_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
)

func TestCoalescing(t *testing.T) {
	runInFakeTime(t, "a thousand concurrent duplicates share one begin", testDuplicatesShareOneBegin)

	runInFakeTime(t, "a thousand replays need one store call", func(t *testing.T, f *fixture) {
		f.Run(f.Gate(), request("evt_1")).Settle(done("old"))
		faulty := &faultyStore{Store: f.Store.Sibling()}
		g := f.Gate(faulty)
		for range 1000 {
			f.Replays(g, "evt_1", "old")
		}
		if writes, reads := faulty.Calls(); writes+reads != 1 {
			t.Errorf("got %d store calls, want 1", writes+reads)
		}
	})

	runInFakeTime(t, "each delivery of a batch gets the response of its own first event", func(t *testing.T, f *fixture) {
		a, b := f.Gate(), f.Gate()
		f.Run(a, request("e1")).Settle(done("1"))
		second := f.Run(a, request("e2"))
		responses := make(chan string, 2)
		for _, ids := range [][]string{{"e1", "e2"}, {"e2", "e1"}} {
			go func() {
				d := b.Begin(context.Background(), request(ids...))
				responses <- ids[0] + " " + string(d.Response.Body)
			}()
		}
		synctest.Wait()
		second.Settle(done("2"))
		for range 2 {
			if got := <-responses; got != "e1 1" && got != "e2 2" {
				t.Error(got)
			}
		}
	})
}

func testDuplicatesShareOneBegin(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	g := f.Gate(faulty)
	decisions := make(chan lock.Decision, 1000)
	for range 1000 {
		go func() {
			d := g.Begin(context.Background(), request("evt_1"))
			if d.Verdict == lock.Run {
				time.Sleep(300 * time.Millisecond)
				d.Attempt.Settle(done("once"))
			}
			decisions <- d
		}()
	}
	runs := 0
	for range 1000 {
		switch d := <-decisions; d.Verdict {
		case lock.Run:
			runs++
		case lock.Replay:
			if string(d.Response.Body) != "once" {
				t.Error("the replay has the wrong response")
			}
		default:
			t.Errorf("verdict %d", d.Verdict)
		}
	}
	if runs != 1 {
		t.Errorf("got %d runs, want 1", runs)
	}
	writes, reads := faulty.Calls()
	if writes != 2 {
		t.Errorf("got %d writes, want 2", writes)
	}
	if reads > 1 {
		t.Errorf("got %d reads, want at most 1", reads)
	}
}

func TestPanicLeavesNoLineBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := lock.NewGate(memstore.New(), lock.Options{})
		defer g.Close(t.Context())
		func() {
			defer func() { _ = recover() }()
			g.Begin(t.Context(), with(request("evt_1"), func(r *lock.Request, p *lock.Policy) {
				p.KeepRequest, r.Request = true, func() []byte { panic("a programming error") }
			}))
			t.Fatal("no panic")
		}()
		d := g.Begin(t.Context(), request("evt_1"))
		if d.Verdict != lock.Run {
			t.Fatalf("the next delivery's verdict is %d", d.Verdict)
		}
		d.Attempt.Settle(done("ok"))
	})
}

// deliver calls Begin in the background, and returns once all goroutines are idle.
func deliver(g *lock.Gate, req *lock.Request) <-chan lock.Decision {
	decision := make(chan lock.Decision, 1)
	go func() { decision <- g.Begin(context.Background(), req) }()
	synctest.Wait()
	return decision
}

// receive returns the result of deliver, and checks its verdict. It settles an attempt as done.
func (f *fixture) receive(decision <-chan lock.Decision, want lock.Verdict) lock.Decision {
	f.T.Helper()
	d := <-decision
	if d.Verdict != want {
		f.T.Errorf("verdict %d, want %d (error %v)", d.Verdict, want, d.Err)
	}
	if d.Attempt != nil {
		d.Attempt.Settle(done("ok"))
	}
	return d
}

func waiting(wait time.Duration, req *lock.Request) *lock.Request {
	req.Wait = wait
	return req
}

func following(req *lock.Request) *lock.Request {
	req.Follow = true
	return req
}

// inClaimOrder returns ids in the order in which they are claimed.
func inClaimOrder(ids ...string) []string {
	return slices.SortedFunc(slices.Values(ids), func(x, y string) int {
		return strings.Compare(item(x).Key.Digest.String(), item(y).Key.Digest.String())
	})
}

func TestLine(t *testing.T) {
	runInFakeTime(t, "a follower gives way to a delivery that may run", testFollowerGivesWay)
	runInFakeTime(t, "after a failure, the first delivery that may run is next", testTurnAfterFailure)
	runInFakeTime(t, "a delivery that stops waiting passes on no claims", testOwnerLeavesWithClaims)
	runInFakeTime(t, "only the deliveries with another payload are rejected", testMismatchInLine)
	runInFakeTime(t, "duplicates that time out one by one do not add lookups", testStreamOfDuplicates)
	runInFakeTime(t, "a closing Gate lets nobody forward an event that it is claiming", testClosingDuringClaim)
}

func testFollowerGivesWay(t *testing.T, f *fixture) {
	g := f.Gate()
	follower := deliver(g, following(request("e")))
	if rec := f.Record("e"); rec.Exists() {
		t.Error("the follower claimed the event")
	}
	f.receive(deliver(g, waiting(time.Second, request("e"))), lock.Run)
	if d := f.receive(follower, lock.Replay); !d.Waited {
		t.Error("Waited is false")
	}
}

func testTurnAfterFailure(t *testing.T, f *fixture) {
	g := f.Gate()
	first := f.Run(g, request("e"))
	follower := deliver(g, following(request("e")))
	second := deliver(g, request("e"))
	third := deliver(g, waiting(time.Minute, request("e")))
	first.Settle(released)
	synctest.Wait()
	if len(second) == 0 {
		second, third = third, second
		t.Error("a later delivery got the turn")
	}
	f.receive(second, lock.Run)
	f.receive(third, lock.Replay)
	f.receive(follower, lock.Replay)
}

func testOwnerLeavesWithClaims(t *testing.T, f *fixture) {
	g, ids := f.Gate(), inClaimOrder("e1", "e2")
	blocker := f.Run(f.Gate(), request(ids[1]))
	owner := deliver(g, waiting(time.Second, request(ids...)))
	req := request(ids...)
	req.Tags = []string{"from=next"}
	next := deliver(g, req)
	f.receive(owner, lock.Busy)
	blocker.Settle(released)
	if d := f.receive(next, lock.Run); d.Attempt != nil && d.Attempt.Request() != req {
		t.Error("the attempt belongs to the delivery that left")
	}
	for _, id := range ids {
		rec := f.WantState(id, lock.StateDone)
		if !slices.Equal(rec.Tags, req.Tags) {
			t.Errorf("%s: tags = %q, want %q", id, rec.Tags, req.Tags)
		}
		if rec.Flags != 0 {
			t.Errorf("%s: flags = %v, want 0", id, rec.Flags)
		}
	}
}

func testMismatchInLine(t *testing.T, f *fixture) {
	g := f.Gate()
	strict := func(payload byte) *lock.Request {
		return with(request("e"), func(req *lock.Request, p *lock.Policy) {
			req.Payload = lock.Digest{payload}
			p.RejectMismatch = true
		})
	}
	first := f.Run(g, strict(1))
	owner, same, other := deliver(g, strict(2)), deliver(g, strict(1)), deliver(g, strict(3))
	first.Settle(done("ok"))
	f.receive(owner, lock.Mismatch)
	f.receive(same, lock.Replay)
	f.receive(other, lock.Mismatch)
}

func testStreamOfDuplicates(t *testing.T, f *fixture) {
	f.Run(f.Gate(), request("e"))
	faulty := &faultyStore{Store: f.Store.Sibling()}
	g := f.Gate(faulty)
	var decisions []<-chan lock.Decision
	for range 500 {
		decisions = append(decisions, deliver(g, waiting(time.Second, request("e"))))
		time.Sleep(10 * time.Millisecond)
	}
	for _, d := range decisions {
		f.receive(d, lock.Busy)
	}
	if writes, reads := faulty.Calls(); writes+reads > 50 {
		t.Errorf("%d writes and %d reads in 6 seconds, want about 5 calls per second", writes, reads)
	}
}

func testClosingDuringClaim(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	faulty.Reject(func([]lock.Change) error {
		time.Sleep(time.Second)
		return nil
	})
	g := lock.NewGate(faulty, lock.Options{}) // without a batcher, so that reads overtake the write
	first := deliver(g, request("e"))
	closed := make(chan error)
	go func() { closed <- g.Close(t.Context()) }()
	synctest.Wait()
	f.receive(deliver(g, request("e")), lock.Busy)
	f.receive(first, lock.Run)
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

// Deliveries of all kinds crowd the lines of two processes, whose store is slow and fails.
// Each must return in time, attempts must not overlap, and no line may remain.
func TestCrowdedLines(t *testing.T) {
	for seed := range uint64(40) {
		runInFakeTime(t, fmt.Sprint("seed ", seed), func(t *testing.T, f *fixture) {
			random := rand.New(rand.NewPCG(seed, 0))
			upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) + 1 }
			var gates [2]*lock.Gate
			for i := range gates {
				s := &slowStore{FaultyStore: faultyStore{Store: storetest.NewFlaky(f.Store, storetest.Seeded(seed, 0.1))}}
				s.latency.Store(int64(upTo(20 * time.Millisecond)))
				gates[i] = f.Gate(s)
			}
			sets := [][]string{{"a"}, {"b"}, {"a", "b"}, {"b", "a"}, {"a", "c"}}
			outcomes := []lock.Outcome{released, released, released, broken, broken, serverError, serverError, done("ok")}

			var running sync.Map
			var all sync.WaitGroup
			for i := range 150 {
				g, req := gates[random.IntN(2)], request(sets[random.IntN(len(sets))]...)
				req.Wait = upTo(2 * time.Second)
				req.Follow = random.IntN(4) == 0
				work, outcome := upTo(300*time.Millisecond), outcomes[random.IntN(len(outcomes))]
				all.Go(func() { crowd(t, g, req, &running, work, outcome) })
				time.Sleep(upTo(50 * time.Millisecond))
				if i == 120 && seed%2 == 0 {
					all.Go(func() { _ = gates[0].Close(t.Context()) })
				}
			}
			all.Wait()
			time.Sleep(time.Minute)
			for _, g := range gates {
				if g.Lines() != 0 || g.InFlight() != 0 {
					t.Errorf("%d lines and %d attempts remain", g.Lines(), g.InFlight())
				}
			}
		})
	}
}

// crowd makes one delivery. running contains the events that are running or done.
func crowd(t *testing.T, g *lock.Gate, req *lock.Request, running *sync.Map, work time.Duration, outcome lock.Outcome) {
	start := time.Now()
	d := g.Begin(context.Background(), req)
	if late := time.Since(start) - req.Wait; late > 2*time.Second {
		t.Errorf("verdict %d came %v after the wait", d.Verdict, late)
	}
	if d.Verdict != lock.Run {
		return
	}
	defer d.Attempt.Settle(outcome)
	if req.Follow {
		t.Error("a follower got an attempt")
	}
	for id := range d.Attempt.Numbers() {
		if _, taken := running.LoadOrStore(id, true); taken {
			t.Errorf("%s began although it is running or done", id)
		}
		if outcome.State != lock.StateDone {
			defer running.Delete(id)
		}
	}
	time.Sleep(work)
}
