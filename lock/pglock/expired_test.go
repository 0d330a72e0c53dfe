//go:build integration

package pglock_test

import (
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/pglock"
)

// Taking an object lock must overwrite the expired row of its previous holder in one
// statement. Reading, deleting and reinserting the row would take three more round trips.
func TestObjectLockReplacesExpiredRowInOneStatement(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	o := pglock.Options{URL: p.URL(database), Schema: "public"}
	s := openWithCleanup(t, o)
	objectLock := func() lock.Change {
		return lock.Change{Next: lock.Record{Key: lock.KeyOf("shop", lock.ObjectLockScope+"order", "7"), Role: lock.RoleObject, Version: lock.NewVersion(), Retain: time.Hour}}
	}
	locktest.MustApply(t, s, objectLock())
	p.Exec(t, database, `CREATE RULE keep AS ON DELETE TO oncegate_claims DO INSTEAD NOTHING`)
	for _, batch := range [][]lock.Change{{objectLock()}, {objectLock(), locktest.Begin("evt_1")}} {
		newFixture(o, p, database).Pass(t, 2*time.Hour)
		results, err := s.Apply(t.Context(), batch)
		if err != nil || !results[0].Applied(batch[0]) || results[0].Current.FirstSeen > time.Hour {
			t.Errorf("%d changes: %+v, %v", len(batch), results, err)
		}
	}
}
