package dispatch_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
	"oncegate/queue/dispatch"
)

// A pollCounter counts the calls of Due, and the reads that overlap another.
type pollCounter struct {
	*memstore.Store
	running, polls, overlaps atomic.Int64
}

func (c *pollCounter) Due(context.Context, string, string, int) ([]lock.Record, error) {
	c.polls.Add(1)
	c.overlap()
	return nil, nil
}

func (c *pollCounter) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	c.overlap()
	return c.Store.Read(ctx, keys)
}

func (c *pollCounter) overlap() {
	if c.running.Add(1) > 1 {
		c.overlaps.Add(1)
	}
	time.Sleep(time.Millisecond)
	c.running.Add(-1)
}

func TestIdleInboxesReadOneAtATime(t *testing.T) {
	bubble(t, func(f *fixture) {
		store := &pollCounter{Store: f.store}
		in := dispatch.New(dispatch.Options{Gate: storetest.Gate(f.T, store, time.Second), Store: store, Namespace: "shop", Log: slog.New(slog.DiscardHandler)})
		scope := &dispatch.Scope{Inbox: f.settings, On: true}
		in.SetScopes(map[string]*dispatch.Scope{"a": scope, "b": scope, "c": scope})
		in.Start()
		time.Sleep(45 * time.Second)
		in.Stop()
		in.Wait()
		if polls, overlaps := store.polls.Load(), store.overlaps.Load(); polls != 6 || overlaps != 0 {
			f.Errorf("%d reads overlapped in %d polls, want 0 in 6", overlaps, polls)
		}
	})
}
