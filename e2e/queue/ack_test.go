package queue

import (
	"net/http"
	"sync/atomic"
	"syscall"

	"oncegate/internal/testenv"
)

// killAtAck publishes a message and kills the consumer just before its acknowledgement
// reaches the broker.
func (f *consumeFixture) killAtAck(q brokerQueue, m message, settings string) {
	var victim atomic.Int64
	source := q.tapAcks(f.t, func() bool {
		pid := int(victim.Swap(0))
		return pid != 0 && syscall.Kill(pid, syscall.SIGKILL) == nil
	})
	f.store = "lease: 9s" // SQS redelivers the message after this time
	g := f.add("enrol", describedQueue{q, source}, byID, settings).consume()
	victim.Store(int64(g.Pid()))
	q.publish(m)
	testenv.EventuallyWithin(f.t, limit, "the consumer is killed", func() bool { return g.Pid() == 0 })
	g.Kill(f.t)
	testenv.EventuallyWithin(f.t, limit, "the broker still has the message", func() bool { return q.unfinished() == 1 })
}

// testKilledAfterParking kills the consumer after it has moved a held message to the inbox,
// but before the broker gets the acknowledgement. The message then exists in both places,
// and must take effect only once.
func testKilledAfterParking(f *consumeFixture, q brokerQueue) {
	f.crashOnceAt("held")
	f.killAtAck(q, event("held"), "on_unknown: hold")
	f.gate.Start(f.t)
	f.awaitOutcome("duplicate", 1)
	f.awaitEmpty(q)
	f.wantEffects()
	testenv.EventuallyWithin(f.t, limit, "the held event has run", func() bool { f.decideHeld(); return len(f.effects()) > 0 })
	f.gate.Stop(f.t)
	f.wantEffects("held")
}

// testKilledAfterDeadLetter kills the consumer after it has copied a message to the
// dead-letter queue, but before it has acknowledged the original. The event must take effect
// only once after the app is fixed and the dead letter is republished.
func testKilledAfterDeadLetter(f *consumeFixture, q brokerQueue) {
	fix := f.breakApp()
	f.killAtAck(q, event("a"), "on_unknown: hold, unknown_statuses: [-422], tries: 1")
	dead := q.deadLetters()
	if len(dead) == 0 {
		f.t.Fatal("the message was acknowledged before its dead letter was written")
	}
	fix()
	f.gate.Start(f.t)
	f.awaitOutcome("done", 1)
	q.publish(message{body: dead[0].body})
	f.awaitOutcome("duplicate", 1)
	f.awaitEmpty(q)
	f.wantEffects("a")
}

// breakApp makes the app reject every message until fix is called.
func (f *consumeFixture) breakApp() (fix func()) {
	var fixed atomic.Bool
	f.around = func(_ string, effect func()) int {
		if !fixed.Load() {
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusOK
	}
	return func() { fixed.Store(true) }
}
