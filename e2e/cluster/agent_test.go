package cluster

import (
	"strings"
	"testing"
)

// TestAgent kills a handler after it has written to the database. The event must take
// effect once on a route with the agent, and twice on a control route without it.
func TestAgent(t *testing.T) {
	run := func(name, upstream string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.watchLogs()
			s.startDatabases()
			s.createSecrets()
			s.migrate()
			s.write("oncegate.yaml", `version: 1
upstream: `+upstream+`
namespace: shop
store: {migrate: never}
app_limit: 20s
routes:
  atomic: {path: /atomic/crash, provider: stripe, secrets: "file:/run/secrets/oncegate/stripe", agent: transaction, lock: {key: {json: /id}}}
  tracked: {path: /tracked/crash, provider: stripe, secrets: "file:/run/secrets/oncegate/stripe", agent: track}
  control: {path: /control/crash, provider: stripe, secrets: "file:/run/secrets/oncegate/stripe", on_unknown: retry}
`)
			s.writeOverlay([]string{"sidecar", "agent"}, "{path: mount.yaml}")
			s.run("kubectl apply -k production")
			s.awaitRollout()
			s.killHandlers()
		})
	}
	run("http", overHTTP)
	run("fastcgi", overFastCGI)
}

func (s *site) killHandlers() {
	// Send every delivery to the same pod, because the handler crashes the first time that each pod
	// sees an event.
	oncegate := "kubectl exec " + s.pods()[0] + " -c oncegate -- oncegate "
	s.await(oncegate+"doctor --skip-public", "the agent is loaded and its table exists")
	for route, want := range map[string]string{"atomic": "1", "control": "2"} {
		send := oncegate + "send --route " + route + " --event evt_" + route
		s.await(send, "replay")
		got := s.sql(appPort, "SELECT count(*) FROM effects WHERE event = $$evt_"+route+"$$")
		if got = strings.TrimSpace(got); got != want {
			s.t.Errorf("the event on route %s has %s effects, want %s", route, got, want)
		}
	}
	s.await(oncegate+"events show evt_atomic", "attempt 2: done")
	s.run(oncegate + "doctor --skip-public")

	s.await(oncegate+"send --route tracked --event evt_tracked || true", "held")
	s.await(oncegate+"events show evt_tracked", "insert effects")
	if got := strings.TrimSpace(s.sql(appPort, "SELECT count(*) FROM effects WHERE event = $$evt_tracked$$")); got != "1" {
		s.t.Errorf("the held event has %s effects, want 1", got)
	}
	s.run(oncegate + "events mark-done evt_tracked --reason checked")
	s.drain()
}
