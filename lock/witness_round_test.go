package lock_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/lock"
)

// A byKey is a witness that takes its time, and says what the first word of an event's key does.
type byKey struct {
	teller
	takes time.Duration
}

func (w *byKey) Ask(ctx context.Context, q lock.Question) (lock.WitnessResult, error) {
	_, _ = w.teller.Ask(ctx, q) // which counts
	select {
	case <-time.After(w.takes):
	case <-ctx.Done():
		return lock.WitnessNothing, ctx.Err()
	}
	for result := range lock.WitnessHold + 1 {
		if strings.HasPrefix(q.Text, result.String()+" ") {
			return result, nil
		}
	}
	return lock.WitnessNothing, errors.New("database away")
}

// inDoubt leaves n events unknown, of which the witness says these things in turn, and returns
// their next delivery.
func (r *rig) inDoubt(g *lock.Gate, n int, says string, takes, appLimit time.Duration) (*lock.Request, *byKey) {
	w, words := &byKey{teller: teller{says: []lock.WitnessResult{lock.WitnessNothing}}, takes: takes}, strings.Fields(says)
	req := witnessed(nil, func(a *lock.Request, p *lock.Policy) {
		a.Items, p.Witness, p.AppLimit, p.Lease = nil, w, appLimit, time.Minute
		for i := range n {
			a.Items = append(a.Items, item(fmt.Sprint(words[i%len(words)], " ", i)))
		}
	})
	r.run(g, req).Settle(broken)
	time.Sleep(time.Second)
	return req, w
}

// within is Begin for a test that fails where that takes longer than most.
func (r *rig) within(most time.Duration, g *lock.Gate, req *lock.Request) lock.Verdict {
	r.t.Helper()
	verdict := make(chan lock.Verdict, 1)
	go func() {
		d := g.Begin(context.Background(), req)
		if d.Attempt != nil {
			d.Attempt.Settle(done(""))
		}
		verdict <- d.Verdict
	}()
	select {
	case v := <-verdict:
		return v
	case <-time.After(most):
		r.t.Fatalf("no verdict after %v", most)
		return 0
	}
}

const quickly = 20 * time.Millisecond

func TestWitnessKeepsNobodyPastTheirWait(t *testing.T) {
	for _, c := range []struct {
		name, says        string
		events, questions int // at most, where the wait is five seconds
		latency, appLimit time.Duration
	}{
		{"it can't tell of a batch", "away", 60, 3 * 60, 0, 0},
		{"it can't tell, and the store is slow", "away", 1, 6, overHalf, 0},
		{"it says no while the app may be running", "no", 60, 3 * 60, 0, time.Hour},
		{"it has no rule for some, and can't tell of others", "retry away", 60, 30 + 4*30, 0, 0},
		{"it says yes of very many", "yes", 600, 600, 0, 0},
	} {
		for _, wait := range []time.Duration{0, 5 * time.Second} {
			bubble(t, fmt.Sprint(c.name, ", wait ", wait), func(t *testing.T, r *rig) {
				g, s := r.slow(0)
				req, w := r.inDoubt(g, c.events, c.says, quickly, c.appLimit)
				s.latency.Store(int64(c.latency))
				req.Wait = wait
				if v := r.within(wait+time.Second/2+2*c.latency, g, req); v != lock.Settling {
					t.Errorf("verdict %d", v)
				}
				time.Sleep(time.Minute)
				if n := w.times(); n > c.questions || wait > 0 && n < c.events || wait == 0 && c.says != "yes" && n > 20 {
					t.Errorf("asked %d times", n)
				}
			})
		}
	}
}

// An inbox's worker is such a delivery too.
func TestBatchInDoubtGetsOnThoughNobodyWaits(t *testing.T) {
	for _, c := range []struct {
		says       string
		deliveries int
		want       lock.Verdict
	}{
		{"yes", 2, lock.Replay},
		{"no", 2, lock.Run},
		{"retry", 1, lock.Run},
		{"yes retry no", 2, lock.Run},
		{"retry hold", 1, lock.Held},
	} {
		bubble(t, c.says, func(t *testing.T, r *rig) {
			g, s := r.slow(0)
			req, _ := r.inDoubt(g, 60, c.says, quickly, 0)
			s.latency.Store(int64(quickly))
			req.Wait = 0
			v := lock.Settling
			for i := 0; i < c.deliveries && v == lock.Settling; i++ {
				v = r.within(time.Minute, g, req)
				time.Sleep(time.Minute)
			}
			if v != c.want {
				t.Errorf("verdict %d, want %d", v, c.want)
			}
		})
	}
}

func TestWitnessHoldsUpNoNewEvent(t *testing.T) {
	for _, takes := range []time.Duration{quickly, 10 * time.Second} {
		bubble(t, fmt.Sprint("it takes ", takes), func(t *testing.T, r *rig) {
			g := r.gate()
			req, _ := r.inDoubt(g, 600, "yes", takes, 0)
			first := item("new")
			for i := 0; first.Key.Digest[0] > 0 || first.Key.Digest[1] > 0; i++ {
				first = item(fmt.Sprint("new ", i))
			}
			req.Items, req.Wait = append(req.Items, first), 0
			r.within(time.Second, g, req)
			time.Sleep(time.Second)
			if rec := r.record(first.Text); rec.State != lock.StateReleased {
				t.Errorf("it is %s", rec.State)
			}
			r.begin(r.gate(), ask(first.Text), lock.Run).Attempt.Settle(done(""))
		})
	}
}

func TestWitnessHoldsUpNoStop(t *testing.T) {
	bubble(t, "nobody waits for its answers", func(t *testing.T, r *rig) {
		g := r.gate()
		req, _ := r.inDoubt(g, 600, "yes", quickly, 0)
		req.Wait = 0
		r.within(time.Second, g, req)
		start := time.Now()
		if err := g.Close(t.Context()); err != nil || time.Since(start) > time.Second {
			t.Errorf("closed after %v: %v", time.Since(start), err)
		}
	})
}
