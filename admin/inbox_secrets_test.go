package admin

import (
	"testing"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

func TestChangedSecretIsReportedOnceReplicasAgree(t *testing.T) {
	c := &config.Config{Routes: []*config.Route{{Name: "stripe", Scope: "stripe"}}}
	svc := &Service{Config: func() *config.Config { return c }}
	replica := func(secretsID string) fleet.Replica {
		return fleet.Replica{State: fleet.ReplicaUp, Load: fleet.Load{
			Own:     map[string]fleet.OwnSignals{"stripe": {SecretsID: secretsID}},
			Workers: map[string]fleet.Workers{"stripe": {SecretRemoved: true}},
		}}
	}
	for other, want := range map[string]bool{"old": false, "new": true, "": true} {
		if got := svc.inboxOf("stripe", lock.Backlog{}, []fleet.Replica{replica("new"), replica(other)}).SecretChanged; got != want {
			t.Errorf("with the secrets %q on the other replica, got %v, want %v", other, got, want)
		}
	}
}
