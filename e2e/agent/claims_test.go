package agent

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/admin"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// bothWrites are the entries that the handler "two writes" leaves when it runs once.
const bothWrites = "payment enrolment"

// operate runs an oncegate command with the gate's configuration, and returns its output.
func (g *gate) operate(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary.Path(t), append(args, "--config", g.File)...)
	out, _ := cmd.CombinedOutput() // callers check the output or the command's effect
	return string(out)
}

// awaitOutput repeats an oncegate command until its output contains want.
func (g *gate) awaitOutput(t *testing.T, want string, args ...string) string {
	t.Helper()
	for deadline := time.Now().Add(2 * testenv.WaitLimit); ; time.Sleep(time.Second) {
		out := g.operate(t, args...)
		if strings.Contains(out, want) {
			return out
		}
		if time.Now().After(deadline) {
			t.Fatalf("the output of oncegate %v does not contain %q:\n%s", args, want, out)
		}
	}
}

func (g *gate) awaitShown(t *testing.T, e harness.Event, want string) string {
	t.Helper()
	return g.awaitOutput(t, want, "events", "show", e.ID)
}

func (g *gate) retryAsOperator(t *testing.T, e harness.Event, flags ...string) {
	t.Helper()
	t.Log(g.operate(t, append([]string{"events", "retry", e.ID, "--yes", "--reason", "test"}, flags...)...))
}

// interrupt delivers a new event once, and kills PHP at the named point.
func (s *site) interrupt(t *testing.T, g *gate, handler, at string) harness.Event {
	t.Helper()
	e := newEvent(handler)
	killed := s.killAt(t, e, named(at))
	g.deliver(t, e)
	await(t, killed)
	return e
}

func (s *site) checkWrites(t *testing.T, e harness.Event, want string) {
	t.Helper()
	if got := s.entries(t, e); got != want {
		t.Errorf("%s wrote %q, want %q", e.ID, got, want)
	}
}

func TestInterruptedEventsAreResolvedWithoutDelivery(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	g := s.newGate(t, gateOptions{top: "lease: 10s"})
	committed := s.interrupt(t, g, "two writes", "sending")
	rolledBack := s.interrupt(t, g, "two writes", "end")
	partial := s.interrupt(t, g, "writes around a cache write", "end")

	g.awaitShown(t, committed, ": done;")
	g.awaitShown(t, rolledBack, ": failed;")
	g.awaitShown(t, partial, ": held;")
	g.awaitShown(t, rolledBack, "left no changes")
	g.awaitShown(t, partial, "wrote to the cache")
	for _, e := range []harness.Event{committed, rolledBack, partial} {
		g.deliverUntilSettled(t, e)
		s.checkWrites(t, e, bothWrites)
	}
	if n := len(g.Log("found the result of an interrupted attempt", "partial")); n != 1 {
		t.Errorf("%d partial transactions were logged, want 1", n)
	}
	// Three of the four events are fully atomic: committed, rolledBack and the one that newGate
	// sent.
	token, err := os.ReadFile(g.StateDir + "/admin.token")
	if err != nil {
		t.Fatal(err)
	}
	if report := g.AdminGet(t, strings.TrimSpace(string(token)), "/v1/report"); !strings.Contains(string(report), `"atomic_share":0.75`) {
		t.Errorf("want an atomic share of 0.75 in %s", report)
	}

	g.retryAsOperator(t, partial)
	s.checkWrites(t, partial, bothWrites+" "+bothWrites)
}

func TestOperatorRunsEventsAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	g := s.newGate(t, gateOptions{appLimit: time.Minute, route: []string{"store_requests: full"}})

	t.Run("done or forgotten", func(t *testing.T) {
		e := newEvent("two writes")
		g.deliverUntilSettled(t, e)
		g.retryAsOperator(t, e)
		s.checkWrites(t, e, bothWrites+" "+bothWrites)
		t.Log(g.operate(t, "events", "erase", e.ID, "--forget", "--yes", "--reason", "test"))
		g.deliverUntilSettled(t, e)
		s.checkWrites(t, e, bothWrites+" "+bothWrites+" "+bothWrites)
	})
	t.Run("without the transaction", func(t *testing.T) {
		e := newEvent("logs and throws")
		g.deliver(t, e)
		s.checkWrites(t, e, "")
		if shown := g.awaitShown(t, e, "left no changes: insert entries (rolled back); threw DomainException at "); strings.Contains(shown, "card 4242") {
			t.Errorf("the exception's message is shown:\n%s", shown)
		}
		var history admin.History
		if err := json.Unmarshal([]byte(g.operate(t, "events", "show", e.ID, "--json")), &history); err != nil {
			t.Fatal(err)
		}
		if got := history.Timeline[0].Agent; got == nil || !strings.Contains(got.Exception, "claims.php:") {
			t.Errorf("the timeline has the transaction %+v", got)
		}
		g.retryAsOperator(t, e, "--without-agent")
		s.checkWrites(t, e, "log")
		g.awaitShown(t, e, ": held;")
	})
}

func TestSettingChangesBetweenAttempts(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	g := s.newGate(t, gateOptions{top: "lease: 10s", route: []string{"on_unknown: hold"}})
	setTransaction := func(on bool) {
		text, err := os.ReadFile(g.File)
		if err != nil {
			t.Fatal(err)
		}
		reloads := func() float64 { return g.Metric(t, "oncegate_config_reloads_total", "result=done") }
		before := reloads()
		setting := map[bool]string{true: "agent: transaction", false: "agent: off"}
		writeFile(t, g.File, strings.Replace(string(text), setting[!on], setting[on], 1))
		testenv.Eventually(t, "the configuration is reloaded", func() bool { return reloads() > before })
	}

	withTicket := s.interrupt(t, g, "two writes", "end")
	setTransaction(false)
	withoutTicket := s.interrupt(t, g, "two writes", "end")
	g.awaitShown(t, withTicket, ": failed;")
	g.deliverUntilSettled(t, withTicket)
	s.checkWrites(t, withTicket, bothWrites)

	setTransaction(true)
	if response := g.deliverUntilSettled(t, withoutTicket); response.Result() != "held" {
		t.Errorf("after an attempt without a ticket, a delivery got %v", response)
	}
	s.checkWrites(t, withoutTicket, bothWrites)
}

func TestConsumedMessagesSurviveKills(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "control", "payments"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)
	addr := broker.ListenAddrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	configure := func(topic, setting string) harness.Config {
		return harness.Config{Command: "consume", Upstream: s.url, StateDir: testenv.DataDir(t), Routes: " {}", Top: fmt.Sprintf(`
app_limit: 10s
lease: 5s
agent_key_file: %s
queues:
  payments:
    kafka: {brokers: %q, topic: %s, group: %s, instance_id: pod-0}
    path: %s
    key: {json: /id}
    %s
`, s.keyFile, addr, topic, topic, harness.WebhookPath, setting)}
	}
	publish := func(topic string, e harness.Event) {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: e.Body}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	publishAndKill := func(topic string, at func(point) bool) harness.Event {
		e := newEvent("two writes")
		killed := s.killAt(t, e, at)
		publish(topic, e)
		await(t, killed)
		return e
	}

	control := &gate{Gate: binary.Serve(t, configure("control", "on_unknown: retry"))}
	duplicated := publishAndKill("control", named("end"))

	c := configure("payments", "agent: transaction")
	g := &gate{Gate: binary.Serve(t, c)}
	first := newEvent("two writes")
	publish("payments", first)
	g.awaitShown(t, first, ": done;")
	var events []harness.Event
	for i := range s.points(first) {
		events = append(events, publishAndKill("payments", numbered(i)))
	}

	// Kill oncegate while PHP is handling a message, and then let PHP commit.
	orphan := newEvent("two writes")
	frozen, resume := s.freezeAt(t, orphan, named("end"))
	publish("payments", orphan)
	await(t, frozen)
	g.Kill(t)
	resume()
	g = &gate{Gate: binary.Serve(t, c)}

	for _, e := range append(events, orphan) {
		g.awaitShown(t, e, ": done;")
		s.checkWrites(t, e, bothWrites)
	}
	testenv.Eventually(t, "all messages are acknowledged", func() bool {
		return broker.GroupInfo("payments").Commits["payments"][0].Offset == broker.PartitionInfos("payments")[0].HighWatermark
	})
	control.awaitShown(t, duplicated, ": done;")
	s.checkWrites(t, duplicated, bothWrites+" "+bothWrites)
}

func TestMissingAgentMakesRouteFail(t *testing.T) {
	t.Parallel()
	g := newSite(t, siteOptions{noAgent: true, database: sqlite}).startGate(t, gateOptions{})
	g.awaitOutput(t, "auto_prepend_file", "status") // status reports the missing agent before any delivery
}

// An event that is forwarded during an outage has no ticket, and therefore no marker.
func TestTrackedRouteRemembersEventsFromAStoreOutage(t *testing.T) {
	t.Parallel()
	s, redis := newSite(t, siteOptions{}), testenv.Redis(t)
	g := s.newGate(t, gateOptions{
		mode:  agentproto.Track,
		route: []string{"on_store_outage: forward"},
		top:   fmt.Sprintf("store: {url: %q}\nstore_timeout: 2s", redis.URL),
	})
	redis.Stop(t)
	finished := newEvent("two writes")
	harness.WantSuccess(t, g.deliver(t, finished), "unclaimed")
	halfDone := s.interrupt(t, g, "two writes", "end")
	redis.Start(t)

	g.awaitShown(t, halfDone, "An attempt may have taken effect.")
	g.awaitShown(t, finished, "The app processed the event while the store was unavailable")
	harness.WantSuccess(t, g.deliver(t, finished), "replay")
	s.checkWrites(t, finished, bothWrites)
}
