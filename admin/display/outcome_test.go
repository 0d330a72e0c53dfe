package display

import (
	"strings"
	"testing"

	"oncegate/admin"
)

func TestPreviewOfARetrySaysWhatCannotBeSent(t *testing.T) {
	stored := admin.Event{RetryMethod: admin.RetrySend}
	bare := admin.Event{RetryMethod: admin.RetryNextDelivery}
	for _, c := range []struct {
		name   string
		events []admin.Event
		want   string
	}{
		{"one event", []admin.Event{bare}, "retry all of the batch's events together"},
		{"the first page of a large batch", []admin.Event{bare, bare}, "unless the retry sends them"},
		{"a batch whose last event has the request", []admin.Event{bare, bare, stored}, "No request is stored for 2 of these events."},
	} {
		if got := NothingToSend(c.events...); !strings.Contains(got, c.want) {
			t.Errorf("%s: warning = %q, want it to contain %q", c.name, got, c.want)
		}
	}
	if got := NothingToSend(stored, stored); got != "" {
		t.Errorf("warning about stored requests = %q, want none", got)
	}
}
