package dispatch_test

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/inbox"
)

var manyEvents = flag.Int("events", 200, "how many events TestManyEvents sends")

// maxEventsOfOneObject is enough to fill the object's queue several times. More events would only
// take longer.
const maxEventsOfOneObject = 5000

// The sender is faster than the app, and retries whenever the inbox is full.
func TestManyEvents(t *testing.T) {
	t.Run("one object", func(t *testing.T) {
		bubble(t, func(f *fixture) { f.sendMany(min(*manyEvents, maxEventsOfOneObject), 1) })
	})
	t.Run("an object for each event", func(t *testing.T) {
		bubble(t, func(f *fixture) { f.sendMany(*manyEvents, *manyEvents) })
	})
}

func (f *fixture) sendMany(events, objects int) {
	bound := min(events/4, 2*inbox.MaxQueued)
	f.settings.MaxEvents, f.policy.Retention = int64(bound), time.Second
	if objects == 1 {
		bound = min(bound, inbox.MaxQueued)
	}
	r, sent, ran, last := f.replica(), 0, 0, map[string]string{}
	for ran < events && time.Since(f.start) < time.Duration(events)*time.Second {
		for ; sent < events; sent++ {
			if d := r.offer(fmt.Sprintf("%d/%09d", sent%objects, sent)); errors.Is(d.Err, inbox.ErrFull) {
				break
			} else if d.Verdict != lock.Accepted {
				f.Fatalf("event %d: verdict %d, %v", sent, d.Verdict, d.Err)
			}
		}
		if sent-ran > bound+bound/10 { // the limit is soft
			f.Fatalf("%d events wait, want about %d at most", sent-ran, bound)
		}
		for _, run := range f.after(10 * time.Second) {
			object, number, _ := strings.Cut(run.id, "/")
			if number <= last[object] || run.outOfOrder {
				f.Fatalf("%+v ran after %s", run, last[object])
			}
			last[object], ran = number, ran+1
		}
		_, err := f.store.Purge(f.Context(), "shop", events)
		f.must(err)
	}
	f.expectRuns(time.Minute)
	queues, err := f.store.List(f.Context(), lock.Filter{Namespace: "shop", Scope: inbox.QueueScope}, lock.Cursor{}, 10)
	f.must(err)
	if ran != events || len(queues) > 0 {
		f.Errorf("%d of %d events ran, and %d queues are left", ran, events, len(queues))
	}
}
