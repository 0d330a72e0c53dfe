package locktest

import (
	"fmt"
	"testing"

	"oncegate/lock"
)

// Crowd is the number of done claims that FillCrowd creates.
const Crowd = 2000

// FillCrowd stores Crowd done claims, one unknown claim and one released claim.
func FillCrowd(t testing.TB, s lock.Store) {
	t.Helper()
	for n := 0; n < Crowd; n += 16 {
		batch := make([]lock.Change, 16)
		for i := range batch {
			batch[i] = Begin(fmt.Sprint("evt_", n+i))
		}
		MustApply(t, s, batch...)
		for i := range batch {
			batch[i] = done(batch[i].Next, "Webhook Handled")
		}
		MustApply(t, s, batch...)
	}
	a, b := Begin("unknown"), Begin("released")
	MustApply(t, s, a, b)
	MustApply(t, s, unknown(a.Next))
	MustApply(t, s, released(b.Next))
}

// ListWaiting lists FillCrowd's unknown and released claims with several filters. The
// driver's test can then check the server's statistics to verify that no done claims were
// scanned.
func ListWaiting(t testing.TB, c lock.Catalog) {
	t.Helper()
	for _, state := range []lock.State{lock.StateUnknown, lock.StateReleased} {
		for _, f := range []lock.Filter{{}, {Scope: "stripe"}, {Newest: true}, {TextContains: state.String()}} {
			f.Namespace, f.State = "shop", state
			if found, err := c.List(t.Context(), f, lock.Cursor{}, 10); err != nil || len(found) != 1 || found[0].Text != state.String() {
				t.Errorf("%+v: %d records, %v", f, len(found), err)
			}
		}
	}
}
