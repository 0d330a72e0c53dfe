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
		{"one event", []admin.Event{bare}, "Nothing can be sent, because"},
		{"no stored request", []admin.Event{bare, bare}, "Nothing can be sent for 2 of these events"},
		{"a batch whose last event has the request", []admin.Event{bare, bare, stored}, "No request is stored for 2 of these events. They are sent only if"},
	} {
		if got := NothingToSend(c.events...); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: warning = %q, want it to start with %q", c.name, got, c.want)
		}
	}
	if got := NothingToSend(stored, stored); got != "" {
		t.Errorf("warning about stored requests = %q, want none", got)
	}
}
