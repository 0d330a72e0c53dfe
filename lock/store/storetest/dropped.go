package storetest

import (
	"context"
	"errors"
	"testing"
	"time"

	"oncegate/lock"
)

// Dropped calls drop to delete the store's tables, and checks that the store returns
// lock.ErrUnusable at least once and then recreates them.
func Dropped(t *testing.T, s lock.Store, drop func()) {
	t.Helper()
	MustApply(t, s, Begin("before"))
	if _, err := s.Read(t.Context(), []lock.Key{Begin("before").Next.Key}); err != nil {
		t.Fatal(err)
	}
	drop()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	reported := false
	for c := Begin("after"); ; {
		results, err := s.Apply(ctx, []lock.Change{c})
		if err == nil && results[0].Applied(c) {
			break
		}
		reported = reported || errors.Is(err, lock.ErrUnusable)
		if ctx.Err() != nil {
			t.Fatalf("the tables were not recreated: %v", err)
		}
	}
	if !reported {
		t.Error("the store never returned ErrUnusable")
	}
	for text, want := range map[string]bool{"before": false, "after": true} {
		records, err := s.Read(ctx, []lock.Key{Begin(text).Next.Key})
		if err != nil || records[0].Exists() != want {
			t.Errorf("Read(%s) = %v, %v; want Exists() = %t", text, records, err, want)
		}
	}
}
