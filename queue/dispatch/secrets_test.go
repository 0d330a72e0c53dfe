package dispatch

import (
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

func TestEventWaitsOnlyForReplicaThatMayHaveAcceptedIt(t *testing.T) {
	s := &Scope{SecretsIDs: map[string]string{"acme": "mine"}}
	event := &lock.Record{FirstSeen: time.Hour}
	for name, c := range map[string]struct {
		loaded time.Duration // how long ago the replica loaded its secrets
		want   bool
	}{
		"loaded before the event": {2 * time.Hour, true},
		"loaded after the event":  {30 * time.Minute, false},
		"just restarted":          {time.Minute, true},
	} {
		own := map[string]fleet.OwnSignals{"acme": {SecretsID: "other", SecretsSince: time.Now().Add(-c.loaded)}}
		if got := s.mayVerify(&fleet.Replica{LastSeen: time.Now(), Load: fleet.Load{Own: own}}, event); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
