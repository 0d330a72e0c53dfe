package lock_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
)

// The total size of the responses stored for a batch is limited.
func TestBatchResponse(t *testing.T) {
	ids := func(n int) (ids []string) {
		for i := range n {
			ids = append(ids, fmt.Sprint("evt_", n-i)) // not in digest order
		}
		return ids
	}
	response := func(body string) lock.Outcome {
		o := done(body)
		o.Response.Header = []lock.HeaderField{{Name: "Content-Type", Value: "text/html"}}
		return o
	}
	kept := func(f *fixture, ids []string) (whole int) {
		for _, id := range ids {
			rec := f.Record(id)
			resp, err := rec.Response.Decode()
			if err != nil {
				t.Fatalf("%s: Decode: %v", id, err)
			}
			if rec.State != lock.StateDone {
				t.Fatalf("%s: state = %v, want done", id, rec.State)
			}
			if resp.Status != 200 {
				t.Fatalf("%s: status = %v, want 200", id, resp.Status)
			}
			if len(resp.Header) != 1 {
				t.Fatalf("%s: got %d header fields, want 1", id, len(resp.Header))
			}
			if want := len(resp.Body) == 0; resp.Stub != want {
				t.Fatalf("%s: Stub = %t with a body of %d bytes, want %t", id, resp.Stub, len(resp.Body), want)
			}
			if !resp.Stub {
				whole++
			}
		}
		return whole
	}
	large := strings.Repeat("y", 256<<10)
	for _, c := range []struct {
		name, body   string
		items, whole int
	}{
		{"every event stores a small response", "ok", 1000, 1000},
		{"every event of a small batch stores a large response", large, 32, 32},
		{"only the first event of a large batch stores a large response", large, 33, 1},
	} {
		runInFakeTime(t, c.name, func(t *testing.T, f *fixture) {
			g, all := f.Gate(), ids(c.items)
			if got := f.Run(g, request(all...)).Settle(response(c.body)); got != lock.SettleSaved {
				t.Fatalf("Settle = %d, want SettleSaved", got)
			}
			if n := kept(f, all); n != c.whole {
				t.Errorf("unexpected number of full responses: %d", n)
			}
			if d := f.Begin(g, request(all...), lock.Replay); string(d.Response.Body) != c.body {
				t.Errorf("replayed %d bytes", len(d.Response.Body))
			}
		})
	}
}

// keeping returns an option that stores a request of n bytes.
func keeping(n int) func(*lock.Request, *lock.Policy) {
	return func(req *lock.Request, p *lock.Policy) {
		p.KeepRequest, p.KeepDone = true, func(b []byte) []byte { return b }
		req.Request = func() []byte { return make([]byte, n) }
	}
}

func TestTooLarge(t *testing.T) {
	tooLarge := rejectLarge(fmt.Errorf("over 1000 bytes: %w", lock.ErrTooLarge))
	for name, c := range map[string]struct {
		request, body  int
		end            lock.Outcome
		storable, stub bool
	}{
		"request":                       {request: 2000, body: 10, end: done("0123456789")},
		"response":                      {request: 10, body: 2000, end: done(string(make([]byte, 2000))), stub: true},
		"both":                          {request: 2000, body: 2000, end: done(string(make([]byte, 2000))), stub: true},
		"request of an unknown outcome": {request: 2000, end: serverError},
		"neither":                       {request: 10, body: 10, end: done("0123456789"), storable: true},
	} {
		runInFakeTime(t, "oversized bodies are dropped immediately: "+name, func(t *testing.T, f *fixture) {
			faulty := &faultyStore{Store: f.Store.Sibling()}
			g := f.Gate(faulty)
			faulty.Reject(tooLarge)
			start := time.Now()
			a := f.Run(g, with(request("evt_1"), keeping(c.request)))
			if got := a.Settle(c.end); got != lock.SettleSaved {
				t.Errorf("Settle = %d, want SettleSaved", got)
			}
			if took := time.Since(start); took > 100*time.Millisecond {
				t.Errorf("after %v", took)
			}
			rec := f.Record("evt_1")
			response, err := rec.Response.Decode()
			if err != nil {
				t.Fatal(err)
			}
			if rec.State != c.end.State {
				t.Errorf("state = %v, want %v", rec.State, c.end.State)
			}
			if stored := rec.Request != nil; stored != c.storable {
				t.Errorf("request stored = %t, want %t", stored, c.storable)
			}
			if response.Stub != c.stub {
				t.Errorf("Stub = %v, want %v", response.Stub, c.stub)
			}
			if !c.stub && len(response.Body) != c.body {
				t.Errorf("the response has %d bytes, want %d", len(response.Body), c.body)
			}
			if reported := f.Count(lock.EventBodyDropped); reported > 0 == c.storable {
				t.Errorf("unexpected number of reports: %d", reported)
			}
		})
	}
	runInFakeTime(t, "a batch drops only as many bodies as necessary", testBatchDropsFewestBodies)
	runInFakeTime(t, "an oversized begin keeps the previous request", func(t *testing.T, f *fixture) {
		faulty := &faultyStore{Store: f.Store.Sibling()}
		g := f.Gate(faulty)
		f.Run(g, with(request("evt_1"), keeping(10))).Settle(serverError)
		faulty.Reject(tooLarge)
		a := f.Run(g, with(request("evt_1"), keeping(2000)))
		if rec := f.Record("evt_1"); len(unsealed(t, rec.Request)) != 10 || rec.Attempt != 2 {
			t.Errorf("request of %d bytes, attempt %d", len(rec.Request), rec.Attempt)
		}
		a.Settle(done(""))
	})
	runInFakeTime(t, "the previous request is dropped if its payload mismatches", testReplacedPayload)
}

func testReplacedPayload(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	g := f.Gate(faulty)
	f.Run(g, with(request("evt_1"), keeping(10))).Settle(serverError)
	faulty.Reject(rejectLarge(lock.ErrTooLarge))
	corrected := with(request("evt_1"), keeping(2000))
	corrected.Payload, corrected.Policy.RejectMismatch = lock.Digest{9}, true
	f.Run(g, corrected).Settle(serverError)
	if rec := f.Record("evt_1"); rec.Request != nil || rec.Attempt != 2 {
		t.Errorf("request of %d bytes, attempt %d", len(rec.Request), rec.Attempt)
	}
}

func testBatchDropsFewestBodies(t *testing.T, f *fixture) {
	faulty := &faultyStore{Store: f.Store.Sibling()}
	g := f.Gate(faulty)
	faulty.Reject(func(batch []lock.Change) error {
		sum := 0
		for i := range batch {
			sum += len(batch[i].Next.Request) + len(batch[i].Next.Response.Body)
		}
		if sum > 1000 {
			return lock.ErrTooLarge
		}
		return nil
	})
	a := f.Run(g, with(request("evt_1", "evt_2", "evt_3"), func(req *lock.Request, _ *lock.Policy) { req.Request = func() []byte { return make([]byte, 400) } }))
	a.Settle(serverError)
	with := 0
	for _, id := range []string{"evt_1", "evt_2", "evt_3"} {
		rec := f.Record(id)
		if rec.State != lock.StateUnknown {
			t.Errorf("%s is %s", id, rec.State)
		}
		if rec.Request != nil {
			with++
		}
	}
	if with != 2 {
		t.Errorf("%d events kept their request, want 2", with)
	}
}

// The sender will not retry, so the stored request is the only copy of the event.
func TestInboxEventKeepsItsRequestIfTheAppDeniesAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		g := f.Gate()
		f.Accept(g, "evt_1")
		denied := released
		denied.Unauthenticated = true
		f.Run(g, f.AsWorker("evt_1")).Settle(denied)
		if got, err := lock.Unseal(f.Record("evt_1").Request); string(got) != "evt_1" {
			t.Errorf(`stored request = %q (%v), want "evt_1"`, got, err)
		}
	})
}
