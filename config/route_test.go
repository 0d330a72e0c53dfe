package config

import (
	"testing"

	"oncegate/verify"
)

func TestRequestIsStoredEarlyIfProviderNeverRetries(t *testing.T) {
	for _, neverRetries := range []bool{false, true} {
		r := &Route{NeverRetries: neverRetries, Verifier: new(verify.Verifier)}
		r.StoreRequests = RecordFailed
		if got := r.KeepsUnfinishedRequests(); got != neverRetries {
			t.Errorf("with NeverRetries %t, KeepsUnfinishedRequests is %t", neverRetries, got)
		}
	}
}
