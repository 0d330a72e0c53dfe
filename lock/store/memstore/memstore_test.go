package memstore_test

import (
	"testing"
	"time"

	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
)

func TestStore(t *testing.T) {
	storetest.Run(t, func(t testing.TB) storetest.Place {
		s := memstore.New()
		return storetest.Place{
			Open:    func(testing.TB) storetest.Store { return s.Sibling() },
			Pass:    func(_ testing.TB, d time.Duration) { s.Advance(d) },
			Stored:  func(testing.TB) int { return s.Len() },
			Upgrade: func(testing.TB) { s.Upgrade() },
		}
	})
}
