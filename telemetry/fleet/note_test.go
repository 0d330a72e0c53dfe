package fleet_test

import (
	"path/filepath"
	"testing"
	"time"

	"oncegate/lock/encryption"
	"oncegate/lock/sqlitelock"
	"oncegate/telemetry/fleet"
)

// withDifferentKeys returns two registries that share a store but not an encryption key.
func withDifferentKeys(t *testing.T) (a, b fleet.Registry) {
	store := sqlitelock.Open(filepath.Join(t.TempDir(), "claims.db"), sqlitelock.Options{})
	t.Cleanup(func() { store.Close() })
	with := func(id string) fleet.Registry {
		ring, err := encryption.NewKeyring([]encryption.Key{{ID: id}})
		if err != nil {
			t.Fatal(err)
		}
		return fleet.Registry{Store: encryption.Wrap(store, ring), Namespace: "shop"}
	}
	return with("a"), with("b")
}

func TestUndecryptableNoteStaysActive(t *testing.T) {
	a, b := withDifferentKeys(t)
	for i, step := range []struct {
		by  fleet.Registry
		ttl time.Duration
	}{{a, time.Hour}, {a, 0}, {a, time.Hour}, {b, 0}} {
		if err := step.by.SetNote(t.Context(), "inbox/", "pause", "alice", "r", step.ttl); err != nil {
			t.Fatal(err)
		}
		for name, r := range map[string]fleet.Registry{"a": a, "b": b} {
			notes, err := r.Notes(t.Context(), "inbox/", []string{"pause"})
			if n := notes["pause"]; err != nil || (n != nil) != (step.ttl > 0) || n != nil && time.Until(n.Until) < step.ttl/2 {
				t.Errorf("after step %d, %s reads %+v, %v", i, name, n, err)
			}
		}
	}
}

func TestUndecryptableNoteKeepsRouteOn(t *testing.T) {
	a, b := withDifferentKeys(t)
	if err := a.SetNote(t.Context(), fleet.Off, "stripe", "alice", "r", time.Hour); err != nil {
		t.Fatal(err)
	}
	if off, err := b.Notes(t.Context(), fleet.Off, []string{"stripe"}); len(off) > 0 || err != nil {
		t.Error(off, err)
	}
}

func TestUndecryptableRevocationStaysActive(t *testing.T) {
	a, b := withDifferentKeys(t)
	if before, err := a.Revoke(t.Context(), "id", time.Hour); before || err != nil {
		t.Fatal(before, err)
	}
	if revoked, err := b.Revoked(t.Context(), "id"); !revoked || err != nil {
		t.Errorf("revoked: %v, %v", revoked, err)
	}
	if before, err := b.Revoke(t.Context(), "id", time.Hour); !before || err != nil {
		t.Errorf("revoked before: %v, %v", before, err)
	}
}
