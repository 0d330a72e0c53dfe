package fleet_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"oncegate/lock/store/memstore"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

func TestOwnAgentFailureLastsUntilASuccess(t *testing.T) {
	var own fleet.OwnTracker
	own.Record(&outcome.Report{Route: "stripe", AgentError: "not loaded"})
	own.Record(&outcome.Report{Route: "stripe", Result: outcome.Replay, Signature: outcome.SignatureValid})
	own.SetSecrets("stripe", "new")
	if got := own.Signals()["stripe"].Agent.Error; got != "not loaded" {
		t.Errorf("before a success, the failure is %q, want it to remain", got)
	}
	own.Record(&outcome.Report{Route: "stripe", AgentResponded: true})
	if got := own.Signals()["stripe"].Agent; got.Failed() {
		t.Errorf("after a success, the failure is %q, want none", got.Error)
	}
}

func TestSecretsIDReachesOtherReplicasButNotTheAPI(t *testing.T) {
	var own fleet.OwnTracker
	own.SetSecrets("stripe", "id-of-the-secrets")
	registry := fleet.Registry{Store: memstore.New(), Namespace: "shop"}
	m := fleet.NewMember(registry, fleet.MemberOptions{
		Counter: &fleet.Counter{}, Log: slog.New(slog.DiscardHandler),
		Load:     func() fleet.Load { return fleet.Load{Own: own.Signals()} },
		Rejected: func() []deliverylog.RejectionSample { return nil },
	})
	if err := m.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	replicas, err := registry.Replicas(t.Context())
	if err != nil || len(replicas) != 1 || replicas[0].Own["stripe"].SecretsID != "id-of-the-secrets" {
		t.Fatalf("got %+v and the error %v, want one replica with the ID", replicas, err)
	}
	if text, _ := json.Marshal(replicas); strings.Contains(string(text), "id-of-the-secrets") {
		t.Errorf("the API would return %s, want no ID", text)
	}
}
