package lock_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/janitor"
	"oncegate/lock/store/storetest"
	"oncegate/transport/agentproto"
)

// newer stores a record in each state, converts them to a newer format, and returns them.
func (f *fixture) newer() map[string]lock.Record {
	f.T.Helper()
	g := f.Gate()
	keep := func(req *lock.Request, _ *lock.Policy) { req.Request = func() []byte { return []byte("request") } }
	f.Run(g, with(request("done"), keep)).Settle(done("x"))
	f.Run(g, with(request("released"), keep)).Settle(released)
	f.Run(g, with(request("unknown"), keep)).Settle(broken)
	running := lock.Record{
		Key: item("running").Key, Text: "running", State: lock.StateRunning, Attempt: 1, Token: lock.NewToken(),
		Version: lock.NewVersion(), Lease: time.Second, Request: lock.Seal([]byte("request")),
	}
	if _, err := f.Store.Apply(context.Background(), []lock.Change{{Next: running, Seen: true}}); err != nil {
		f.T.Fatal(err)
	}
	f.Store.Upgrade()
	time.Sleep(30 * time.Second)
	previous := map[string]lock.Record{}
	for _, id := range []string{"done", "released", "unknown", "running"} {
		previous[id] = f.Record(id)
	}
	return previous
}

func TestNewer(t *testing.T) {
	runInFakeTime(t, "a newer record is held and never modified", func(t *testing.T, f *fixture) {
		previous := f.newer()
		policies := map[string]func(*lock.Request, *lock.Policy){
			"retry":    func(*lock.Request, *lock.Policy) {},
			"mismatch": func(req *lock.Request, p *lock.Policy) { req.Payload, p.RejectMismatch = lock.Digest{9}, true },
			"agent":    func(_ *lock.Request, p *lock.Policy) { p.Agent = true },
		}
		g := f.Gate()
		j := janitor.Start(g, f.Store, janitor.Options{Namespace: "shop", Lease: 3 * time.Second, Policies: map[string]*lock.Policy{
			"stripe": {Agent: true, Marker: fixedMarker(agentproto.Committed), Lease: time.Second},
		}})
		defer j.Close()
		for id := range previous {
			for name, change := range policies {
				d := g.Begin(context.Background(), with(request(id), change))
				if d.Verdict != lock.Held || d.RetryAfter == 0 {
					t.Errorf("%s under %s: verdict %d", id, name, d.Verdict)
				}
				f.Begin(g, with(request(id, "fresh"), change), lock.Held)
			}
		}
		for id, rec := range previous {
			for verb := decision.Done; verb <= decision.Erase; verb++ {
				reported := decision.Decide(t.Context(), f.Store, []decision.Decision{{Verb: verb, Key: rec.Key, Version: rec.Version, Who: "alice", Why: "try", Force: true}})
				if !errors.Is(reported[0].Err, decision.ErrRejected) {
					t.Errorf("%s of %s: %v", verb, id, reported[0].Err)
				}
			}
		}
		f.Store.Advance(2 * time.Hour) // past retention
		time.Sleep(15 * time.Minute)   // many rounds
		for id, rec := range previous {
			if now := f.Record(id); now.Version != rec.Version || !now.Newer() {
				t.Errorf("%s has become %+v", id, now)
			}
		}
	})

	runInFakeTime(t, "a newer record fences the holder, whose 2xx stays pending", testNewerRecordFencesHolder)
	runInFakeTime(t, "the 2xx of an aborted attempt does not overwrite a newer record", testLate2xxKeepsNewerRecord)
	runInFakeTime(t, "a newer alias record holds the event", testNewerAlias)
}

func testNewerRecordFencesHolder(t *testing.T, f *fixture) {
	g := f.Gate()
	a := f.Run(g, request("evt_1"))
	readable := f.Record("evt_1")
	f.Store.Upgrade()
	previous := f.Record("evt_1")
	if got := a.Settle(done("late")); got != lock.SettleFenced {
		t.Errorf("Settle = %d, want SettleFenced", got)
	}
	time.Sleep(10 * time.Minute)
	if rec := f.Record("evt_1"); rec.Version != previous.Version || g.Pending() != 1 {
		t.Errorf("%+v, %d pending", rec, g.Pending())
	}
	f.downgrade(readable)
	time.Sleep(time.Minute)
	if g.Pending() != 0 {
		t.Error("a write is still pending")
	}
	f.Replays(f.Gate(), "evt_1", "late")
}

func testLate2xxKeepsNewerRecord(t *testing.T, f *fixture) {
	g := f.Gate()
	a := f.Run(g, request("evt_1"))
	f.decide("evt_1", decision.Abort)
	readable := f.Record("evt_1")
	f.Store.Upgrade()
	previous := f.Record("evt_1")
	if got := a.Settle(done("late")); got != lock.SettleFenced {
		t.Errorf("Settle = %d, want SettleFenced", got)
	}
	time.Sleep(10 * time.Minute)
	if rec := f.Record("evt_1"); rec.Version != previous.Version || g.Pending() != 1 {
		t.Errorf("%+v, %d pending", rec, g.Pending())
	}
	f.downgrade(readable)
	time.Sleep(time.Minute)
	f.Replays(f.Gate(), "evt_1", "late")
}

// downgrade replaces a newer record with rec, as if it had been written in our format again.
func (f *fixture) downgrade(rec lock.Record) {
	f.T.Helper()
	synctest.Wait()
	f.Store.Remove(rec.Key)
	rec.Version = lock.NewVersion()
	storetest.MustApply(f.T, f.Store, lock.Change{Next: rec})
}

func testNewerAlias(t *testing.T, f *fixture) {
	aliased := func(req *lock.Request, _ *lock.Policy) { req.Alias = item("alias") }
	f.Run(f.Gate(), with(request("evt_1"), aliased)).Settle(done("x"))
	f.Store.Upgrade()
	f.Begin(f.Gate(), with(request("evt_2"), aliased), lock.Held)
	if f.Record("evt_2").Version != lock.None {
		t.Error("the held event has a claim")
	}
}
