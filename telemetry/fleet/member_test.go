package fleet

import (
	"testing"
	"time"

	"oncegate/telemetry/deliverylog"
)

func TestRejectionNamesItsServer(t *testing.T) {
	m := NewMember(Registry{}, MemberOptions{
		Host:     "web2",
		Load:     func() Load { return Load{} },
		Rejected: func() []deliverylog.RejectionSample { return []deliverylog.RejectionSample{{At: time.Now()}} },
	})
	if got := m.Self().Rejected[0].Server; got != "web2" {
		t.Errorf("the server is %q, want web2", got)
	}
}
