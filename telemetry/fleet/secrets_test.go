package fleet

import (
	"testing"
	"time"
)

func TestSecretsOfEndedReplicasAreNotCompared(t *testing.T) {
	now := time.Now()
	replica := func(host, state, secretsID string, started time.Duration) Replica {
		own := map[string]OwnSignals{"stripe": {SecretsID: secretsID}}
		return Replica{Host: host, State: state, Started: now.Add(-started), LastSeen: now.Add(-10 * time.Second), Load: Load{Own: own}}
	}
	for name, c := range map[string]struct {
		other Replica
		want  int
	}{
		"running":               {replica("web2", ReplicaUp, "old", time.Hour), 2},
		"stopped":               {replica("web2", ReplicaStopped, "old", time.Hour), 1},
		"without the route":     {replica("web2", ReplicaUp, "", time.Hour), 1},
		"crashed and restarted": {replica("web1", ReplicaUp, "old", time.Hour), 1},
	} {
		if got := BySecrets([]Replica{replica("web1", ReplicaUp, "new", time.Second), c.other}, "stripe"); len(got) != c.want {
			t.Errorf("%s: got %d groups, want %d", name, len(got), c.want)
		}
	}
}
