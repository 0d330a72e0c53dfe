package queue

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestConsume runs the shared consumer tests on every broker, plus some that apply only to
// certain brokers.
func TestConsume(t *testing.T) {
	t.Parallel()
	for name, start := range brokers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := start(t)
			t.Run("faults", func(t *testing.T) { testFaults(t, b) }) // not parallel, because it restarts the broker
			tests := map[string]func(*consumeFixture, brokerQueue){
				"dead letters": testDeadLetters, "drain": testDrain, "parking": testParking, "killed after parking": testKilledAfterParking,
				"run of poison messages": testRunOfPoisonMessages,
				"renamed queue":          func(f *consumeFixture, q brokerQueue) { testRenamedQueue(f, q, b.newQueue(f.t, 2)) },
			}
			if name != "sqs" { // SQS moves dead letters itself
				tests["killed after a dead letter"] = testKilledAfterDeadLetter
			}
			for name, test := range tests {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					test(newConsumeFixture(t), b.newQueue(t, 2))
				})
			}
			switch b := b.(type) {
			case *apacheKafka:
				runEach(t, kafkaTests, b)
			case *elasticMQ:
				runEach(t, sqsTests, b)
			case rabbitMQ:
				t.Run("reject", func(t *testing.T) { testReject(t, b) })
				t.Run("login", func(t *testing.T) { testRabbitMQLogin(t, b) })
				t.Run("webhooks during shutdown", func(t *testing.T) { testWebhooksDuringDrain(newConsumeFixture(t), b.newQueue(t, 1)) })
				t.Run("compressed", func(t *testing.T) { testCompressedMessage(t, b) })
			}
		})
	}
}

// runEach runs tests in parallel on one broker.
func runEach[B broker](t *testing.T, tests map[string]func(*consumeFixture, B), b B) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newConsumeFixture(t), b)
		})
	}
}

// testRunOfPoisonMessages publishes more bad messages than the consumer normally takes from SQS or
// RabbitMQ at a time. The good one behind them must run, and the bad ones must become dead letters.
func testRunOfPoisonMessages(f *consumeFixture, q brokerQueue) {
	const bad = 16
	f.around = func(id string, effect func()) int {
		if strings.HasPrefix(id, "poison") {
			return http.StatusInternalServerError
		}
		effect()
		return http.StatusOK
	}
	q.publish(append(events("poison", bad), event("good"))...)
	f.add("enrol", q, byID, "tries: 2, concurrency: 1").consume()
	f.awaitEffects(1)
	f.awaitOutcome("dead", bad)
	f.awaitEmpty(q)
	f.wantDeadLetters(q, bad)
	f.awaitStatus("moved 16 messages to its dead-letter queue")
}

func testDeadLetters(f *consumeFixture, q brokerQueue) {
	var tries atomic.Int32
	f.around = func(id string, effect func()) int {
		if id == "poison" {
			tries.Add(1)
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusNoContent
	}
	q.publish(event("poison"), message{body: "{}"}, event("good"), event("good"))
	f.add("enrol", q, byID, "tries: 2").consume()
	f.awaitOutcome("dead", 2)
	f.awaitOutcome("duplicate", 1)
	f.awaitEmpty(q)
	f.wantEffects("good")
	dead := q.deadLetters()
	_, withoutReason := q.(*sqsQueue)
	for body, reason := range map[string]string{event("poison").body: "the app responded with 422", "{}": "unkeyed"} {
		if !slices.ContainsFunc(dead, func(m message) bool { return m.body == body && (withoutReason || strings.HasPrefix(m.key, reason)) }) {
			f.t.Errorf("the dead letters are %q, without %s for %q", dead, body, reason)
		}
	}
	if tries.Load() != 2 {
		f.t.Errorf("the failing message was tried %d times, want 2", tries.Load())
	}
}

// testRenamedQueue moves to a queue or topic that has a copy of a done event.
func testRenamedQueue(f *consumeFixture, old, renamed brokerQueue) {
	f.store += "\nstore: sqlite:" + f.dir + "/claims.db"
	old.publish(event("done"))
	f.add("enrol", old, byID).consume()
	f.awaitOutcome("done", 1)
	f.gate.Stop(f.t)

	renamed.publish(event("done"), event("new"))
	f.queues = ""
	f.add("enrol", renamed, byID).consume()
	f.awaitStatus("if this is a rename")
	f.gate.Stop(f.t)
	f.wantEffects("done")

	_, advice, _ := strings.Cut(f.gate.Log("if this is a rename")[0], "set `")
	advice, _, _ = strings.Cut(advice, "`")
	f.queues = ""
	f.add("enrol", renamed, byID, advice).consume()
	f.awaitOutcome("duplicate", 1)
	f.awaitOutcome("done", 1)
	f.wantEffects("done", "new")
}

func testReject(t *testing.T, b rabbitMQ) {
	q := b.newQueue(t, 0).(*amqpQueue)
	q.settings = ", reject: true"
	q.declare(q.name+".dlq", nil)
	q.publish(message{body: "{}"})
	newConsumeFixture(t).add("enrol", q, byID).consume()
	testenv.EventuallyWithin(t, limit, "the message is in the dead-letter queue", func() bool { return slices.Equal(q.deadLetters(), []message{{"rejected", "{}"}}) })
}

func testDrain(f *consumeFixture, q brokerQueue) {
	awaitPause, resume := f.pauseAt("slow")
	q.publish(event("slow"))
	f.store += "\ndrain_timeout: 2m"
	g := f.add("enrol", q, byID, "app_limit: 2m").consume()
	awaitPause()
	g.Signal(f.t, syscall.SIGTERM)
	awaitOutput(f.t, g.Process, "stopping")
	resume()
	f.wantExit(g.Process, 0)
	testenv.EventuallyWithin(f.t, limit, "the message is acknowledged", func() bool { return q.unfinished() == 0 })
	f.wantEffects("slow")
}

// testWebhooksDuringDrain checks that a slow message does not make a stopping process refuse
// webhooks, because some providers never retry.
func testWebhooksDuringDrain(f *consumeFixture, q brokerQueue) {
	awaitPause, resume := f.pauseAt("slow")
	q.publish(event("slow"))
	f.add("enrol", q, byID, "app_limit: 2m")
	g := binary.Serve(f.t, harness.Config{
		Upstream: f.app.URL, Top: f.store + "\ndrain_timeout: 10m\nqueues:" + f.queues, Env: f.env,
		Routes: "\n  hook: {path: /hook, verify: none, key: {json: /id}, mode: inbox, app_checks_time: false}",
	})
	awaitPause()
	g.Signal(f.t, syscall.SIGTERM)
	awaitOutput(f.t, g.Process, "stopping")
	sender := harness.NewSender()
	defer sender.Close()
	for i := range 50 { // the first few could arrive before shutdown has begun to wait
		if resp := sender.Send(f.t.Context(), g.URL+"/hook", harness.NewEvent(i).Delivery()); !resp.OK() {
			f.t.Fatalf("delivery %d during shutdown got %v, want a 2xx", i, resp)
		}
	}
	resume()
	f.wantExit(g.Process, 0)
	f.wantEffects("slow")
}

// testParking checks that a held message moves to the inbox, does not block the queue, and
// runs when an operator retries it.
func testParking(f *consumeFixture, q brokerQueue) {
	f.crashOnceAt("held")
	q.publish(event("held"), event("other"))
	f.add("enrol", q, byID, "on_unknown: hold").consume()
	f.awaitOutcome("parked", 1)
	f.awaitOutcome("done", 1)
	q.publish(event("held"))
	f.awaitOutcome("duplicate", 1)
	f.awaitEmpty(q)
	f.wantEffects("other")
	testenv.EventuallyWithin(f.t, limit, "the held event has run", func() bool { f.decideHeld(); return len(f.effects()) > 1 })
	f.wantEffects("other", "held")
	if got := f.request("held"); got.Get("Oncegate-Attempt") != "2" || got.Get("Oncegate-Queue") != "enrol" || got.body != event("held").body {
		f.t.Errorf("unexpected request from the inbox: %v", got)
	}
}

func (f *consumeFixture) crashOnceAt(event string) {
	var crashed atomic.Bool
	f.around = func(id string, effect func()) int {
		if id == event && !crashed.Swap(true) {
			return http.StatusInternalServerError
		}
		effect()
		return http.StatusOK
	}
}

func testHeldMessageKeepsOrderAcrossRestart(f *consumeFixture, q queue) {
	f.crashOnceAt("a-1")
	q.publish(event("a-1"), event("a-2"))
	g := f.add("enrol", q, byID, "on_unknown: hold").consume()
	f.awaitOutcome("parked", 2)
	g.Stop(f.t)
	g.Start(f.t)
	q.publish(event("a-3"), event("b-1"))
	f.awaitEmpty(q)
	testenv.EventuallyWithin(f.t, limit, "all have run", func() bool { f.decideHeld(); return len(f.effects()) >= 4 })
	if got := strings.Join(f.effects(), " "); got != "b-1 a-1 a-2 a-3" {
		f.t.Error(got)
	}
}
