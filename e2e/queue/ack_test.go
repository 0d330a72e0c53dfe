package queue

import (
	"net/http"
	"sync/atomic"
	"syscall"

	"oncegate/internal/testenv"
)

// killAtAck publishes a message and kills the consumer just before its acknowledgement
// reaches the broker.
func (r *consumeFixture) killAtAck(q brokerQueue, m message, settings string) {
	var victim atomic.Int64
	source := q.tapAcks(r.t, func() bool {
		pid := int(victim.Swap(0))
		return pid != 0 && syscall.Kill(pid, syscall.SIGKILL) == nil
	})
	r.store = "lease: 9s" // SQS redelivers the message after this time
	g := r.add("enrol", describedQueue{q, source}, byID, settings).consume()
	victim.Store(int64(g.Pid()))
	q.publish(m)
	testenv.EventuallyWithin(r.t, limit, "the consumer is killed", func() bool { return g.Pid() == 0 })
	g.Kill(r.t)
	testenv.EventuallyWithin(r.t, limit, "the broker still has the message", func() bool { return q.unfinished() == 1 })
}

// testKilledAfterParking kills the consumer after it has moved a held message to the inbox,
// but before the broker gets the acknowledgement. The message then exists in both places,
// and must take effect only once.
func testKilledAfterParking(r *consumeFixture, q brokerQueue) {
	r.crashOnceAt("held")
	r.killAtAck(q, event("held"), "on_unknown: hold")
	r.gate.Start(r.t)
	r.awaitOutcome("duplicate", 1)
	r.awaitEmpty(q)
	r.wantEffects()
	testenv.EventuallyWithin(r.t, limit, "the held event has run", func() bool { r.decideHeld(); return len(r.effects()) > 0 })
	r.gate.Stop(r.t)
	r.wantEffects("held")
}

// testKilledAfterDeadLetter kills the consumer after it has copied a message to the
// dead-letter queue, but before it has acknowledged the original. The event must take effect
// only once after the app is fixed and the dead letter is republished.
func testKilledAfterDeadLetter(r *consumeFixture, q brokerQueue) {
	fix := r.breakApp()
	r.killAtAck(q, event("a"), "on_unknown: hold, unknown_statuses: [-422], tries: 1")
	dead := q.deadLetters()
	if len(dead) == 0 {
		r.t.Fatal("the message was acknowledged before its dead letter was written")
	}
	fix()
	r.gate.Start(r.t)
	r.awaitOutcome("done", 1)
	q.publish(message{body: dead[0].body})
	r.awaitOutcome("duplicate", 1)
	r.awaitEmpty(q)
	r.wantEffects("a")
}

// breakApp makes the app reject every message until fix is called.
func (r *consumeFixture) breakApp() (fix func()) {
	var fixed atomic.Bool
	r.around = func(_ string, effect func()) int {
		if !fixed.Load() {
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusOK
	}
	return func() { fixed.Store(true) }
}
