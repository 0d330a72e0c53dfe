package display

import (
	"strings"
	"testing"

	"oncegate/admin"
)

func TestRetryBlockedByObjectLockIsNotCalledAnAttempt(t *testing.T) {
	got := Outcome(&admin.Outcome{Run: &admin.Run{Result: "busy", Status: 503}})
	if !strings.HasPrefix(got, "nothing was sent") {
		t.Errorf("Outcome = %q, want it to report that nothing was sent", got)
	}
}
