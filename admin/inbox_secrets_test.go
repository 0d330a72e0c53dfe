package admin

import (
	"testing"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

func TestWaitingEventIsReportedUnlessAReplicaMayVerifyIt(t *testing.T) {
	c := &config.Config{Routes: []*config.Route{{Name: "stripe", Scope: "stripe"}}}
	svc := &Service{Config: func() *config.Config { return c }}
	replica := func(secretsID string, hasFailed bool) fleet.Replica {
		return fleet.Replica{State: fleet.ReplicaUp, Load: fleet.Load{
			Own:     map[string]fleet.OwnSignals{"stripe": {SecretsID: secretsID}},
			Workers: map[string]fleet.Workers{"stripe": {Unverified: hasFailed}},
		}}
	}
	for name, test := range map[string]struct {
		other fleet.Replica
		want  bool
	}{
		"has the same secrets":            {replica("new", false), true},
		"runs an earlier release":         {replica("", false), true},
		"has other secrets":               {replica("old", false), false},
		"has other secrets that fail too": {replica("old", true), true},
	} {
		replicas := []fleet.Replica{replica("new", true), test.other}
		if got := svc.inboxOf("stripe", lock.Backlog{}, replicas).Unverified; got != test.want {
			t.Errorf("if the other replica %s, got %v, want %v", name, got, test.want)
		}
	}
}
