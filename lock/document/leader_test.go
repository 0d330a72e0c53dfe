package document_test

import (
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/lock/store/memstore"
)

func TestLeader(t *testing.T) {
	const lease = time.Hour
	store := memstore.New()
	a, b := document.NewLeader(store, "shop", "job", lease), document.NewLeader(store, "shop", "job", lease)
	claim := func(when string, l *document.Leader, want bool) {
		t.Helper()
		if leads, err := l.Claim(t.Context()); leads != want || err != nil {
			t.Fatalf("%s: Claim = %t, %v; want %t", when, leads, err, want)
		}
	}
	resign := func(l *document.Leader) {
		t.Helper()
		if err := l.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
	}

	for range 3 {
		claim("the first candidate", a, true)
		store.Advance(lease / 2)
		claim("during a renewed lease", b, false)
	}
	store.Advance(lease)
	claim("after the lease", b, true)
	resign(a)
	claim("after a former leader resigned", a, false)
	resign(b)
	claim("after the leader resigned", a, true)
	if a.Lost() {
		t.Error("Lost is true although the store kept the lease")
	}

	store.Remove(lock.KeyOf("shop", document.Shared, "job"))
	claim("in an emptied store", a, true)
	if !a.Lost() {
		t.Error("Lost is false although the store was emptied")
	}

	claim("during the new lease", b, false)
	store.Remove(lock.KeyOf("shop", document.Shared, "job"))
	claim("before the leader, in an emptied store", b, true)
	if !b.Lost() {
		t.Error("Lost is false although another candidate's lease has disappeared")
	}
}
