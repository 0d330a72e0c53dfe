package queue

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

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
func testRunOfPoisonMessages(r *consumeFixture, q brokerQueue) {
	const bad = 16
	r.around = func(id string, effect func()) int {
		if strings.HasPrefix(id, "poison") {
			return http.StatusInternalServerError
		}
		effect()
		return http.StatusOK
	}
	q.publish(append(events("poison", bad), event("good"))...)
	r.add("enrol", q, byID, "tries: 2, concurrency: 1").consume()
	r.awaitEffects(1)
	r.awaitOutcome("dead", bad)
	r.awaitEmpty(q)
	r.wantDeadLetters(q, bad)
	r.awaitStatus("moved 16 messages to its dead-letter queue")
}

func testDeadLetters(r *consumeFixture, q brokerQueue) {
	var tries atomic.Int32
	r.around = func(id string, effect func()) int {
		if id == "poison" {
			tries.Add(1)
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusNoContent
	}
	q.publish(event("poison"), message{body: "{}"}, event("good"), event("good"))
	r.add("enrol", q, byID, "tries: 2").consume()
	r.awaitOutcome("dead", 2)
	r.awaitOutcome("duplicate", 1)
	r.awaitEmpty(q)
	r.wantEffects("good")
	dead := q.deadLetters()
	_, withoutReason := q.(*sqsQueue)
	for body, reason := range map[string]string{event("poison").body: "the app responded with 422", "{}": "unkeyed"} {
		if !slices.ContainsFunc(dead, func(m message) bool { return m.body == body && (withoutReason || strings.HasPrefix(m.key, reason)) }) {
			r.t.Errorf("the dead letters are %q, without %s for %q", dead, body, reason)
		}
	}
	if tries.Load() != 2 {
		r.t.Errorf("the failing message was tried %d times, want 2", tries.Load())
	}
}

func testReject(t *testing.T, b rabbitMQ) {
	q := b.newQueue(t, 0).(*amqpQueue)
	q.settings = ", reject: true"
	q.declare(q.name+".dlq", nil)
	q.publish(message{body: "{}"})
	newConsumeFixture(t).add("enrol", q, byID).consume()
	testenv.EventuallyWithin(t, limit, "the message is in the dead-letter queue", func() bool { return slices.Equal(q.deadLetters(), []message{{"rejected", "{}"}}) })
}

func testDrain(r *consumeFixture, q brokerQueue) {
	awaitPause, resume := r.pauseAt("slow")
	q.publish(event("slow"))
	r.store += "\ndrain_timeout: 2m"
	g := r.add("enrol", q, byID, "app_limit: 2m").consume()
	awaitPause()
	g.Signal(r.t, syscall.SIGTERM)
	awaitOutput(r.t, g.Process, "stopping")
	resume()
	r.wantExit(g.Process, 0)
	testenv.EventuallyWithin(r.t, limit, "the message is acknowledged", func() bool { return q.unfinished() == 0 })
	r.wantEffects("slow")
}

// testParking checks that a held message moves to the inbox, does not block the queue, and
// runs when an operator retries it.
func testParking(r *consumeFixture, q brokerQueue) {
	r.crashOnceAt("held")
	q.publish(event("held"), event("other"))
	r.add("enrol", q, byID, "on_unknown: hold").consume()
	r.awaitOutcome("parked", 1)
	r.awaitOutcome("done", 1)
	q.publish(event("held"))
	r.awaitOutcome("duplicate", 1)
	r.awaitEmpty(q)
	r.wantEffects("other")
	testenv.EventuallyWithin(r.t, limit, "the held event has run", func() bool { r.decideHeld(); return len(r.effects()) > 1 })
	r.wantEffects("other", "held")
	if got := r.request("held"); got.Get("Oncegate-Attempt") != "2" || got.Get("Oncegate-Queue") != "enrol" || got.body != event("held").body {
		r.t.Errorf("unexpected request from the inbox: %v", got)
	}
}

func (r *consumeFixture) crashOnceAt(event string) {
	var crashed atomic.Bool
	r.around = func(id string, effect func()) int {
		if id == event && !crashed.Swap(true) {
			return http.StatusInternalServerError
		}
		effect()
		return http.StatusOK
	}
}

func testHeldMessageKeepsOrderAcrossRestart(r *consumeFixture, q queue) {
	r.crashOnceAt("a-1")
	q.publish(event("a-1"), event("a-2"))
	g := r.add("enrol", q, byID, "on_unknown: hold").consume()
	r.awaitOutcome("parked", 2)
	g.Stop(r.t)
	g.Start(r.t)
	q.publish(event("a-3"), event("b-1"))
	r.awaitEmpty(q)
	testenv.EventuallyWithin(r.t, limit, "all have run", func() bool { r.decideHeld(); return len(r.effects()) >= 4 })
	if got := strings.Join(r.effects(), " "); got != "b-1 a-1 a-2 a-3" {
		r.t.Error(got)
	}
}
