package consume

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
)

// fill publishes enough messages to keep the app busy for two seconds.
func (r *fixture) fill(writeTime time.Duration) {
	r.writeTime = writeTime
	for i := range 400 {
		r.publish(fmt.Sprint(i))
	}
}

func TestClaimLimitAdaptsToStoreLatency(t *testing.T) {
	for writeTime, want := range map[time.Duration]struct{ claims, done int }{
		tryTime / 10:     {2, 160},
		tryTime * 3 / 10: {4, 170},
		tryTime:          {Stages * 2, 180},
		10 * tryTime:     {Stages * 2, 10},
	} {
		withFixture(t, func(r *fixture) {
			r.fill(writeTime)
			s := r.runFor(100 * tryTime) // enough time for 200 messages
			_, claims := r.claims.read()
			_, requests := r.requests.read()
			if requests != 2 {
				t.Errorf("writes of %v: got %d requests at a time, want 2", writeTime, requests)
			}
			if claims != want.claims {
				t.Errorf("writes of %v: got %d claims at a time, want %v", writeTime, claims, want.claims)
			}
			if got := int(s.Done); got < want.done {
				t.Errorf("writes of %v: %d messages are done, want at least %v", writeTime, got, want.done)
			}
		})
	}
}

func TestNothingIsClaimedAheadUnderHold(t *testing.T) {
	withFixture(t, func(r *fixture) {
		r.runFor(time.Second) // the policy also applies if a reload sets it
		r.queue.Route = &config.Route{Name: "enrol", Provider: "fake", Policy: config.Policy{OnUnknown: config.UnknownHold}}
		r.runFor(time.Second)
		r.fill(tryTime)
		s := r.runFor(time.Minute)
		if _, claims := r.claims.read(); claims != r.queue.Concurrency || s.Done != 400 {
			t.Errorf("%d claims at a time, and %d done", claims, s.Done)
		}
	})
}

// With a slow app, the limiter must not let messages be claimed before the app can take
// them. The test handles one message at a time, because concurrent adjustments of the limit
// could cancel each other out.
func TestNothingIsClaimedAheadOfASlowApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(2, Stages)
		for i := range 2 * averageMemory {
			p := l.begin(t.Context(), func() bool { return true })
			time.Sleep(time.Millisecond)
			p.Acquire(t.Context())
			time.Sleep(time.Second)
			p.end(Result{Verdict: Done})
			if free := cap(l.tries) - len(l.tries); free != 2 {
				t.Fatalf("after %d messages, the limit on tries is %d, want 2", i+1, free)
			}
		}
	})
}

func TestSlowAppReducesPrefetch(t *testing.T) {
	for more, want := range map[time.Duration]int64{0: 10, time.Second: 2} {
		withFixture(t, func(r *fixture) {
			r.limits.Batch, r.limits.SlowBatch = 10, 2
			r.response = func(string, int) Verdict { time.Sleep(more); return Done }
			for _, name := range []string{"first", "second"} {
				r.publish(name)
				r.runFor(2 * time.Second)
				if r.requested.Load() != 2 {
					t.Errorf("requested %d messages before the app's latency was known, want 2", r.requested.Load())
				}
			}
			r.fill(0)
			r.runFor(10 * time.Second)
			if r.requested.Load() != want {
				t.Errorf("with an app latency of %v, requested %d messages, want %d", tryTime+more, r.requested.Load(), want)
			}
		})
	}
}

func TestExtraClaimsAreReleasedWhenAppHangs(t *testing.T) {
	withFixture(t, func(r *fixture) {
		start := time.Now()
		r.response = func(string, int) Verdict {
			if time.Since(start) > time.Second {
				time.Sleep(time.Minute - time.Since(start))
			}
			return Done
		}
		r.fill(tryTime)
		r.runFor(3 * time.Second)
		if claims, peak := r.claims.read(); claims != 2 || peak == 2 {
			t.Errorf("got %d claims with a peak of %d, want 2 with a higher peak", claims, peak)
		}
		if s := r.runFor(time.Minute); s.Done != 400 || len(r.with("try")) != 400 {
			t.Errorf("unexpected status %+v", s)
		}
	})
}

func TestClaimedMessagesAreNotSentAfterDrainOrPause(t *testing.T) {
	for name, stop := range map[string]func(*fixture){
		"a drain": func(r *fixture) { r.Drain()() },
		"a pause": func(r *fixture) { r.entries[0].breaker.pause(true); r.runFor(time.Minute) },
	} {
		withFixture(t, func(r *fixture) {
			r.fill(tryTime)
			r.runFor(time.Second + tryTime/2)
			before := len(r.with("try"))
			stop(r)
			if sent, acked := len(r.with("try")), len(r.with("ack")); sent != before || acked != sent {
				t.Errorf("%s: %d were sent before, %d in all, and %d acknowledged", name, before, sent, acked)
			}
		})
	}
}
