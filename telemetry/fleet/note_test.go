package fleet_test

import (
	"path/filepath"
	"testing"
	"time"

	"oncegate/lock/store/encryption"
	"oncegate/lock/store/sqlitestore"
	"oncegate/telemetry/fleet"
)

// withDifferentKeys returns two registries that share a store but not an encryption key.
func withDifferentKeys(t *testing.T) (a, b fleet.Registry) {
	store := sqlitestore.Open(filepath.Join(t.TempDir(), "claims.db"), sqlitestore.Options{})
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
		set bool
	}{{a, true}, {a, false}, {a, true}, {b, false}} {
		var err error
		if step.set {
			err = step.by.SetNote(t.Context(), "pause", "alice", "r")
		} else {
			err = step.by.ClearNote(t.Context(), "pause")
		}
		if err != nil {
			t.Fatal(err)
		}
		for name, r := range map[string]fleet.Registry{"a": a, "b": b} {
			notes, err := r.Notes(t.Context(), "pause")
			if err != nil {
				t.Fatalf("replica %s after step %d: %v", name, i, err)
			}
			if got := notes["pause"] != nil; got != step.set {
				t.Errorf("replica %s after step %d: note exists = %t, want %t", name, i, got, step.set)
			}
		}
	}
}

func TestUndecryptableRevocationStaysActive(t *testing.T) {
	a, b := withDifferentKeys(t)
	if err := a.Revoke(t.Context(), "id", time.Hour); err != nil {
		t.Fatal(err)
	}
	if revoked, err := b.Revoked(t.Context(), "id"); !revoked || err != nil {
		t.Errorf("revoked: %v, %v", revoked, err)
	}
	if err := b.Revoke(t.Context(), "id", time.Hour); err != nil {
		t.Errorf("revoking again: %v", err)
	}
}
