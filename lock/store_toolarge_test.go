package lock_test

import (
	"fmt"
	"testing"
	"time"

	"oncegate/lock"
)

// keeping has a request of n bytes kept.
func keeping(n int) func(*lock.Request, *lock.Policy) {
	return func(a *lock.Request, p *lock.Policy) {
		p.KeepRequest, p.KeepDone = true, func(b []byte) []byte { return b }
		a.Request = func() []byte { return make([]byte, n) }
	}
}

func TestTooLarge(t *testing.T) {
	tooLarge := small(fmt.Errorf("no more than that: %w", lock.ErrTooLarge))
	for name, c := range map[string]struct {
		request, body int
		end           lock.Ending
		keeps, stub   bool
	}{
		"request":             {request: 2000, body: 10, end: done("0123456789")},
		"answer":              {request: 10, body: 2000, end: done(string(make([]byte, 2000))), stub: true},
		"both":                {request: 2000, body: 2000, end: done(string(make([]byte, 2000))), stub: true},
		"unknown's request":   {request: 2000, end: fiveOO},
		"neither is so large": {request: 10, body: 10, end: done("0123456789"), keeps: true},
	} {
		bubble(t, "C10 lightened at once: "+name, func(t *testing.T, r *rig) {
			f := &faultyStore{Store: r.store.Sibling()}
			g := r.gate(f)
			f.refuse(tooLarge)
			start := time.Now()
			a := r.run(g, with(ask("evt_1"), keeping(c.request)))
			if got := a.Settle(c.end); got != lock.SettleStands {
				t.Errorf("settle: %d", got)
			}
			if took := time.Since(start); took > 100*time.Millisecond {
				t.Errorf("after %v", took)
			}
			rec := r.record("evt_1")
			answer, err := rec.StoredAnswer()
			if err != nil || rec.State != c.end.State || rec.Request != nil != c.keeps || answer.Stub != c.stub || !c.stub && len(answer.Body) != c.body {
				t.Errorf("stands as %s, request of %d bytes, answer of %d, stub %v, %v", rec.State, len(rec.Request), len(answer.Body), answer.Stub, err)
			}
			if reported := r.count(lock.EventLightened); reported > 0 == c.keeps {
				t.Errorf("told %d times", reported)
			}
		})
	}
	bubble(t, "C10 of a set the largest first, and no more than must be", testOfSetLargestFirst)
	bubble(t, "C10 a begin over what stood keeps the request that stood", func(t *testing.T, r *rig) {
		f := &faultyStore{Store: r.store.Sibling()}
		g := r.gate(f)
		r.run(g, with(ask("evt_1"), keeping(10))).Settle(fiveOO)
		f.refuse(tooLarge)
		a := r.run(g, with(ask("evt_1"), keeping(2000)))
		if rec := r.record("evt_1"); len(unsealed(t, rec.Request)) != 10 || rec.Attempt != 2 {
			t.Errorf("request of %d bytes, attempt %d", len(rec.Request), rec.Attempt)
		}
		a.Settle(done(""))
	})
	bubble(t, "C10 but not that of a payload which was replaced, where payloads count", testReplacedPayload)
}

func testReplacedPayload(t *testing.T, r *rig) {
	f := &faultyStore{Store: r.store.Sibling()}
	g := r.gate(f)
	r.run(g, with(ask("evt_1"), keeping(10))).Settle(fiveOO)
	f.refuse(small(lock.ErrTooLarge))
	corrected := with(ask("evt_1"), keeping(2000))
	corrected.Payload, corrected.Policy.RefuseMismatch = lock.Digest{9}, true
	r.run(g, corrected).Settle(fiveOO)
	if rec := r.record("evt_1"); rec.Request != nil || rec.Attempt != 2 {
		t.Errorf("request of %d bytes, attempt %d", len(rec.Request), rec.Attempt)
	}
}

func testOfSetLargestFirst(t *testing.T, r *rig) {
	f := &faultyStore{Store: r.store.Sibling()}
	g := r.gate(f)
	f.refuse(func(batch []lock.Change) error {
		sum := 0
		for i := range batch {
			sum += len(batch[i].Next.Request) + len(batch[i].Next.AnswerBody)
		}
		if sum > 1000 {
			return lock.ErrTooLarge
		}
		return nil
	})
	a := r.run(g, with(ask("evt_1", "evt_2", "evt_3"), func(a *lock.Request, _ *lock.Policy) { a.Request = func() []byte { return make([]byte, 400) } }))
	a.Settle(fiveOO)
	with := 0
	for _, id := range []string{"evt_1", "evt_2", "evt_3"} {
		rec := r.record(id)
		if rec.State != lock.StateUnknown {
			t.Errorf("%s is %s", id, rec.State)
		}
		if rec.Request != nil {
			with++
		}
	}
	if with != 2 {
		t.Errorf("%d have kept their request", with)
	}
}
