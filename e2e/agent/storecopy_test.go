package agent

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

func TestMoveFromSQLiteKeepsEverything(t *testing.T) {
	t.Parallel()
	for name, newStore := range map[string]func(*testing.T) string{
		"PostgreSQL": func(t *testing.T) string { return servers.Postgres(t).URL(servers.Postgres(t).Database(t)) },
		"MariaDB":    func(t *testing.T) string { return servers.MariaDB(t).URL(servers.MariaDB(t).Database(t)) },
		"Redis":      func(t *testing.T) string { return testenv.Redis(t).URL },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testMove(t, "store: {url: '"+newStore(t)+"', accept_risks: [acknowledged]}\n")
		})
	}
}

func testMove(t *testing.T, store string) {
	s := newSite(t, siteOptions{})
	options := gateOptions{
		mode: agentproto.Track, stateDir: testenv.DataDir(t), appLimit: testenv.WaitLimit,
		top: "namespace: shop\nencryption_keys: [{id: a, key: " + strings.Repeat("A", 43) + "=}]\n",
	}
	// On SQLite, one event is done, one is held, and three wait in a paused inbox.
	g := s.newGate(t, options)
	done := newEvent("two writes")
	original := g.deliverUntilSettled(t, done)
	held := newEvent("write and end by", "exception")
	if response := g.deliverUntilSettled(t, held); response.Result() != "held" {
		t.Fatalf("the failing event got %v", response)
	}
	partial := s.entries(t, held)
	g.Stop(t)

	options.route = []string{"mode: inbox", "lock: {key: {json: /data/object/id}}", "order: arrival"}
	g = s.startGate(t, options)
	g.operate(t, "inbox", "pause", "stripe", "--reason", "moving")
	g.Stop(t)
	g = s.startGate(t, options)
	var pending []harness.Event
	for range 3 {
		e := newEventFor("pi_moved", "two writes")
		wantSuccess(t, e.ID, g.deliver(t, e))
		pending = append(pending, e)
	}
	g.Stop(t)

	options.top += store
	text, err := os.ReadFile(g.File)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, g.File, store+string(text))
	wantInOutput(t, g.operate(t, "store", "copy"), "you can now start oncegate")

	g = s.startGate(t, options)
	g.awaitOutput(t, "moving", "inbox")
	s.wantNotRun(t, pending[0])
	g.operate(t, "inbox", "resume", "stripe")
	for _, e := range pending {
		g.deliverUntilDone(t, e)
	}
	g.Stop(t)

	options.route = nil
	g = s.startGate(t, options)
	if replay := g.deliver(t, done); replay.Result() != "replay" || !bytes.Equal(replay.Body, original.Body) {
		t.Errorf("the duplicate got %v, want a replay of %v", replay, original)
	}
	if response := g.deliver(t, held); response.Result() != "held" {
		t.Errorf("the held event got %v", response)
	}
	wantInOutput(t, g.operate(t, "events", "show", held.ID, "--request"), "write and end by")
	s.checkWrites(t, held, partial)
	for _, e := range append(pending, done) {
		s.checkWrites(t, e, bothWrites)
	}
	if status := g.operate(t, "status"); strings.Contains(status, "store copy") {
		t.Errorf("status still asks for a copy:\n%s", status)
	}
}
