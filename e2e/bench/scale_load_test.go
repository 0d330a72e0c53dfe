//go:build integration

package bench

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/janitor"
)

const (
	namespace = "bench"
	scope     = "stripe"
	retention = 35 * 24 * time.Hour
)

var policy = &lock.Policy{Lease: 30 * time.Second, AppLimit: 120 * time.Second, Retention: retention}

// laravel is the outcome of a typical small Laravel handler.
var laravel = lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{
	Status: 200, Body: []byte(`{"received":true}`), Header: []lock.HeaderField{
		{Name: "Content-Type", Value: "application/json"},
		{Name: "Cache-Control", Value: "no-cache, private"},
		{Name: "Date", Value: "Mon, 02 Jan 2006 15:04:05 GMT"},
	},
}}

// eventText returns an event key of the same length as Stripe's.
func eventText(name string, n int) string {
	return fmt.Sprintf("evt_1NxV%s%014d", (name + "______")[:6], n)
}

// once claims and settles one event, as the proxy does.
func once(g *lock.Gate, text string) error {
	d := g.Begin(context.Background(), &lock.Request{
		Items: []lock.Item{{Key: lock.KeyOf(namespace, scope, text), Text: text}}, Policy: policy, Payload: sha256.Sum256([]byte(text)),
	})
	if d.Verdict != lock.Run {
		return fmt.Errorf("%s: verdict %d: %w", text, d.Verdict, d.Err)
	}
	if err := d.Attempt.Start(); err != nil {
		return err
	}
	if r := d.Attempt.Settle(laravel); r != lock.SettleSaved {
		return fmt.Errorf("%s: settled %d", text, r)
	}
	return nil
}

// timed claims and settles n events sequentially and returns their latencies.
func timed(t *testing.T, o *openedStore, name string, n int) (took []time.Duration) {
	t.Helper()
	for i := range n {
		start := time.Now()
		if err := once(o.gate, eventText(name, i)); err != nil {
			t.Fatal(err)
		}
		took = append(took, time.Since(start))
	}
	return took
}

// churn simulates one day by adding and purging equal numbers of events. It returns the
// ratio of the store's size after to before.
func churn(t *testing.T, o *openedStore, claims int) float64 {
	before := o.size(t)
	for step := range 10 {
		n := max(claims/35/10, 1)
		var next atomic.Int64
		var wg sync.WaitGroup
		for range 32 { // so that many share a commit
			wg.Go(func() {
				for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
					if err := once(o.gate, eventText(fmt.Sprint("churn", step), i)); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		if o.expires {
			continue
		}
		for left := n; left > 0; {
			p, err := o.catalog.Purge(t.Context(), namespace, min(left, 500))
			if err != nil || !p.More {
				t.Fatalf("purge: %+v, %v", p, err)
			}
			left -= p.Removed
		}
	}
	return float64(o.size(t)) / float64(before)
}

// measurePurge measures the latency of new events while purging is alternately off and on.
func measurePurge(t *testing.T, o *openedStore, expired int, r *result) {
	work := o.purge(t)
	for start := time.Now(); work.removed() < expired; {
		limit := 2 * *scaleLimit
		if r.removed == 0 {
			limit += time.Minute // on a busy disk, a short phase can end before its first batch
		}
		if time.Since(start) >= limit {
			break
		}
		r.idle = append(r.idle, steady(t, o.gate, segment())...)
		before, began := work.removed(), time.Now()
		work.resume()
		r.busy = append(r.busy, steady(t, o.gate, segment())...)
		work.pause()
		r.purged += time.Since(began)
		r.removed += work.removed() - before
	}
	if r.removed == 0 {
		t.Error("nothing was removed")
	}
}

// segment returns the length of each phase of measurePurge.
func segment() time.Duration { return min(10*time.Second, *scaleLimit/4) }

var arrivals atomic.Int64

// steady starts events at a fixed rate for d and returns their latencies.
func steady(t *testing.T, g *lock.Gate, d time.Duration) (took []time.Duration) {
	t.Helper()
	tick := time.NewTicker(time.Second / freshPerSecond)
	defer tick.Stop()
	var mu sync.Mutex // guards took
	var wg sync.WaitGroup
	for over := time.After(d); ; {
		select {
		case <-tick.C:
			wg.Go(func() {
				text := eventText("steady", int(arrivals.Add(1)))
				start := time.Now()
				err := once(g, text)
				mu.Lock()
				defer mu.Unlock()
				took = append(took, time.Since(start))
				if err != nil {
					t.Error(err)
				}
			})
		case <-over:
			wg.Wait()
			return took
		}
	}
}

// A removal controls the deletion of expired claims.
type removal struct {
	resume, pause func()
	removed       func() int
}

// background returns functions that start and stop oncegate's purge of expired claims. It is
// for stores that do not delete expired claims themselves.
func background(t *testing.T, o *openedStore) removal {
	var removed atomic.Int64
	stop, stopped := func() {}, make(chan error)
	return removal{
		resume: func() {
			var ctx context.Context
			ctx, stop = context.WithCancel(t.Context())
			go func() {
				stopped <- janitor.Purge(ctx, o.catalog, namespace, 500, janitor.MinPurgeRate, func(n int) { removed.Add(int64(n)) })
			}()
		},
		pause: func() {
			stop()
			if err := <-stopped; err != nil && !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		},
		removed: func() int { return int(removed.Load()) },
	}
}
