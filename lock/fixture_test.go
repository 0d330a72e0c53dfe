package lock_test

import (
	"testing"
	"testing/synctest"

	"oncegate/lock"
	"oncegate/lock/internal/gatetest"
)

// Short names for the parts of package gatetest that most tests use.
type faultyStore = gatetest.FaultyStore

const grace = gatetest.Grace

var (
	item        = gatetest.Item
	request     = gatetest.Request
	with        = gatetest.With
	done        = gatetest.Done
	broken      = gatetest.Broken
	serverError = gatetest.ServerError
	released    = gatetest.Released
	failWrites  = gatetest.FailWrites
)

type fixture struct{ *gatetest.Fixture }

// newFixture returns a fixture that settles the attempts that a test leaves running.
func newFixture(t *testing.T) *fixture {
	f := gatetest.New(t)
	f.Began = func(a *lock.Attempt) {
		t.Cleanup(func() {
			synctest.Wait() // a concurrent Settle may not have returned yet
			if !a.IsSettled() {
				a.Settle(broken)
			}
		})
	}
	return &fixture{f}
}

func runInFakeTime(t *testing.T, name string, test func(t *testing.T, f *fixture)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, newFixture(t)) })
	})
}
