// Package storetest is the conformance suite for store drivers.
//
// # Usage
//
// A driver's test provides a function that creates an empty database:
//
//	func TestStore(t *testing.T) {
//		storetest.Run(t, func(t testing.TB) storetest.Place {
//			path := filepath.Join(t.TempDir(), "claims.db")
//			return storetest.Place{
//				Open: func(t testing.TB) storetest.Store { ... },
//				Pass: func(t testing.TB, d time.Duration) { ... },
//				Stored: func(t testing.TB) int { ... },
//			}
//		})
//	}
//
// The suite has no special cases for individual stores.
//
// # Time
//
// The suite simulates time by moving the records' timestamps into the past, which works
// without control over the server's clock. It uses durations of minutes or more and compares
// them with a tolerance, so that it passes on slow machines.
//
// # Faults
//
// [FlakyStore] simulates network faults: it fails calls before or after they are applied, or
// applies them late. The suite uses it to check linearizability, and other tests can use it
// too.
package storetest

import (
	"testing"
	"time"

	"oncegate/lock"
)

// A Store combines the interfaces that the suite tests.
type Store interface {
	lock.Store
	lock.Catalog
}

// A Place is an initially empty test database.
type Place struct {
	// Open returns a new, independent client of the database. The suite closes it. Closing
	// it must not delete any records.
	Open func(t testing.TB) Store
	// Pass simulates the passing of d by subtracting it from every stored timestamp.
	Pass func(t testing.TB, d time.Duration)
	// Stored counts the stored records, including expired ones.
	Stored func(t testing.TB) int
	// Upgrade increases the format number of every stored record, as a newer release would.
	Upgrade func(t testing.TB)
}

// Run runs the suite. It calls newPlace for each test case.
func Run(t *testing.T, newPlace func(t testing.TB) Place) {
	groups := []struct {
		name  string
		cases []testCase
	}{
		{"change", changeCases},
		{"idempotence", resendCases},
		{"batch", batchCases},
		{"time", timeCases},
		{"retention", retentionCases},
		{"bytes", byteCases},
		{"race", raceCases},
		{"lifetime", lifetimeCases},
		{"list", listCases},
		{"purge", purgeCases},
		{"inbox", inboxCases},
		{"newer", newerCases},
		{"linearizability", linearCases},
	}
	for _, g := range groups {
		t.Run(g.name, func(t *testing.T) {
			for _, c := range g.cases {
				t.Run(c.name, func(t *testing.T) {
					p := newPlace(t)
					c.run(&fixture{TB: t, f: p, s: open(t, p)})
				})
			}
		})
	}
}

type testCase struct {
	name string
	run  func(*fixture)
}

// open returns a client that is closed when the test ends.
func open(t testing.TB, p Place) Store {
	t.Helper()
	s := p.Open(t)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return s
}
