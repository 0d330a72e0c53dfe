package consume

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// fill publishes enough for two seconds.
func (r *rig) fill(writeTime time.Duration) {
	r.writeTime = writeTime
	for i := range 400 {
		r.publish(fmt.Sprint(i))
	}
}

func TestClaimsAreAsManyAsKeepTheAppBusy(t *testing.T) {
	for writeTime, want := range map[time.Duration]struct{ claims, done int }{
		tryTime / 10:     {2, 160},
		tryTime * 3 / 10: {4, 170},
		tryTime:          {Stages * 2, 180},
		10 * tryTime:     {Stages * 2, 10},
	} {
		inRig(t, func(r *rig) {
			r.fill(writeTime)
			s := r.runFor(100 * tryTime) // in which the app could do 200
			_, claims := r.claims.read()
			if _, requests := r.requests.read(); requests != 2 || claims != want.claims || int(s.Done) < want.done {
				t.Errorf("a write takes %v: %d requests and %d claims at a time, %d done; want 2 and %v", writeTime, requests, claims, s.Done, want)
			}
		})
	}
}

// One at a time: of tries that end together, one would take back what the other has let in.
func TestNothingIsClaimedAheadOfASlowApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(2)
		for i := range 2 * averageMemory {
			p := l.begin(t.Context(), func() bool { return true })
			time.Sleep(time.Millisecond)
			p.Acquire(t.Context())
			time.Sleep(time.Second)
			p.end(Done)
			if free := cap(l.tries) - len(l.tries); free != 2 {
				t.Fatalf("after %d messages %d may be claimed, for 2 requests", i+1, free)
			}
		}
	})
}

func TestLittleIsReceivedAheadOfASlowApp(t *testing.T) {
	for more, want := range map[time.Duration]int64{0: 10, time.Second: 2} {
		inRig(t, func(r *rig) {
			r.limits.Batch, r.limits.SlowBatch = 10, 2
			r.answer = func(string, int) Verdict { time.Sleep(more); return Done }
			for _, name := range []string{"first", "second"} {
				r.publish(name)
				r.runFor(2 * time.Second)
				if r.requested.Load() != 2 {
					t.Errorf("%d are asked for before the app's pace is known", r.requested.Load())
				}
			}
			r.fill(0)
			r.runFor(10 * time.Second)
			if r.requested.Load() != want {
				t.Errorf("the app takes %v: %d are asked for, want %d", tryTime+more, r.requested.Load(), want)
			}
		})
	}
}

func TestNoClaimWaitsForAnAppThatHangs(t *testing.T) {
	inRig(t, func(r *rig) {
		start := time.Now()
		r.answer = func(string, int) Verdict {
			if time.Since(start) > time.Second {
				time.Sleep(time.Minute - time.Since(start))
			}
			return Done
		}
		r.fill(tryTime)
		r.runFor(3 * time.Second)
		if claims, most := r.claims.read(); claims != 2 || most == 2 {
			t.Errorf("%d claims are held, of %d", claims, most)
		}
		if s := r.runFor(time.Minute); s.Done != 400 || len(r.with("try")) != 400 {
			t.Errorf("%+v", s)
		}
	})
}

func TestWhatIsClaimedAheadIsNotSentAfter(t *testing.T) {
	for name, stop := range map[string]func(*rig){
		"a drain": func(r *rig) { r.Drain()() },
		"a pause": func(r *rig) { r.queue.Paused = true; r.runFor(time.Minute) },
	} {
		inRig(t, func(r *rig) {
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
