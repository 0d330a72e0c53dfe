package fleet

import (
	"testing"
	"time"

	"oncegate/telemetry/outcome"
)

// A delivery on a "run: latest" route has no event key.
func TestNotificationCountsAsAccepted(t *testing.T) {
	o := &outcome.Outcome{Route: "woocommerce", Result: outcome.Fresh, AppStatus: 200}
	if signalsOf(o, time.Now()).Accepted.IsZero() {
		t.Error("the delivery does not confirm its route")
	}
}

func TestObservedDeliveryDoesNotFailBecauseItsSenderLeft(t *testing.T) {
	o := &outcome.Outcome{Key: "evt_1", Signature: outcome.SignatureValid, Result: outcome.Unknown, Error: outcome.ErrorCanceled}
	if got := signalsOf(o, time.Now()).Rejected; got != nil {
		t.Errorf("unfinished deliveries = %+v, want none", got)
	}
}

func TestSendThatFailsWithA200DoesNotCountAsWorking(t *testing.T) {
	o := &outcome.Outcome{Test: true, Result: outcome.Failed, Status: 200}
	if got := signalsOf(o, time.Now()).Tested; !got.IsZero() {
		t.Errorf("Tested = %v, want zero", got)
	}
}
