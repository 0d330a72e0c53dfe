package sighting_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/sighting"
	"oncegate/lock/store/memstore"
)

func event(id string, accepted byte) sighting.Event {
	return sighting.Event{Key: lock.KeyOf("shop", "stripe", id), Accepted: lock.Digest{accepted}}
}

func note(t *testing.T, store *lock.Client, events ...sighting.Event) []sighting.Earlier {
	earlier, err := sighting.Note(t.Context(), store, events, time.Hour)
	if err != nil {
		t.Error(err)
		return make([]sighting.Earlier, len(events))
	}
	return earlier
}

func TestOneOfConcurrentDeliveriesIsNew(t *testing.T) {
	store := lock.NewClient(memstore.New(), time.Minute)
	var fresh atomic.Int32
	var deliveries sync.WaitGroup
	for i := range 20 {
		deliveries.Go(func() {
			if !note(t, store, event("a", byte(i%2)))[0].Seen {
				fresh.Add(1)
			}
		})
	}
	deliveries.Wait()
	if got := fresh.Load(); got != 1 {
		t.Errorf("%d deliveries were new, want 1", got)
	}
}

func TestKeepsTheFirstAcceptedPayload(t *testing.T) {
	store := lock.NewClient(memstore.New(), time.Minute)
	for i, step := range []struct{ accepted, want byte }{{0, 0}, {1, 0}, {2, 1}, {0, 1}, {3, 1}} {
		if got := note(t, store, event("a", step.accepted))[0].Accepted[0]; got != step.want {
			t.Errorf("delivery %d found the payload %d, want %d", i, got, step.want)
		}
	}
}

func TestBatchDoesNotSeeItsOwnNewEvents(t *testing.T) {
	store := lock.NewClient(memstore.New(), time.Minute)
	note(t, store, event("old", 0))
	if got := note(t, store, event("new", 1), event("old", 1)); got[0].Seen || !got[1].Seen {
		t.Errorf("got %+v, want only the second event to have been seen", got)
	}
}
