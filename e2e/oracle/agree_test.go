package oracle

import (
	"testing"

	"oncegate/delivery"
)

// An sdk reports for each delivery whether the provider's SDK accepts it.
type sdk func(t *testing.T, f *fixture, all []*delivery.Delivery) []bool

// agree checks that oncegate and an SDK both accept a signed sample. It then flips single
// bits in the sample, and checks that both give the same verdict, apart from the known
// differences.
func agree(t *testing.T, name string, known []difference, accepts sdk) {
	t.Helper()
	f := prepare(t, name)
	agreeOn(t, f, f.sample(t), known, accepts)
}

func agreeOn(t *testing.T, f *fixture, d *delivery.Delivery, known []difference, accepts sdk) {
	t.Helper()
	if err := f.ours(d); err != nil {
		t.Fatalf("oncegate rejects a valid delivery: %v", err)
	}
	if !accepts(t, f, []*delivery.Delivery{d})[0] {
		t.Fatal("the SDK rejects a valid delivery")
	}
	key, all := f.key(d), mutations(f, d)
	requested := make([]*delivery.Delivery, len(all))
	for i, m := range all {
		requested[i] = m.delivery
	}
	differences := newDifferenceLog(known)
	for i, theirs := range accepts(t, f, requested) {
		m := all[i]
		mine := f.ours(m.delivery) == nil
		if mine && f.KeySigned && f.key(m.delivery) != key && f.key(m.delivery) != "" {
			t.Errorf("%s: oncegate accepts a delivery with a changed event key", m)
		}
		if mine != theirs && !differences.explains(f, m, mine) {
			t.Errorf("%s: oncegate accepts = %v, but the SDK disagrees", m, mine)
		}
	}
	differences.done(t)
}

// wantAccepted checks that oncegate accepts a delivery signed by an SDK. If the provider
// signs the event key, oncegate must also reject every flipped bit in the body that changes
// the key.
func wantAccepted(t *testing.T, f *fixture, d *delivery.Delivery) {
	t.Helper()
	if err := f.ours(d); err != nil {
		t.Errorf("oncegate rejects a delivery signed by the SDK: %v", err)
	}
	for _, m := range mutations(f, d) {
		if m.place == "body" && f.ours(m.delivery) == nil && f.KeySigned && f.key(m.delivery) != f.key(d) {
			t.Errorf("%s: accepted under another key", m)
		}
	}
}
