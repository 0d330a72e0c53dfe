package k8s

import (
	"slices"
	"testing"
)

// The admin Service must target a port that the sidecar listens on, and the network policy
// must restrict its clients.
func TestAdminService(t *testing.T) {
	m := mustBuild(t, "testdata/admin")
	pods := m.workload(t, "shop")
	for _, s := range m.Services {
		if err := checkReachable(s, m.Policies, pods); err != nil {
			t.Error(err)
		}
	}
	if rules := m.Policies[0].Spec.Ingress; len(m.Services) != 2 || len(rules) != 2 || len(rules[1].From) != 1 {
		t.Errorf("%d services, and the policy's rules are %+v", len(m.Services), rules)
	}
	p := newPod(t)
	p.start(t, m, pods, onPostgres)
	if ports := p.listening(t); !slices.Contains(ports, 9181) {
		t.Errorf("the pod listens on %v, want 9181 among them", ports)
	}
}
