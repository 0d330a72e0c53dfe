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
	r := gatetest.New(t)
	r.Began = func(a *lock.Attempt) {
		t.Cleanup(func() {
			synctest.Wait() // a concurrent Settle may not have returned yet
			if !a.IsSettled() {
				a.Settle(broken)
			}
		})
	}
	return &fixture{r}
}

func runInFakeTime(t *testing.T, name string, f func(t *testing.T, r *fixture)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { f(t, newFixture(t)) })
	})
}
