package queue

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var rounds = flag.Int("rounds", 6, "number of random consumer kills and stops in TestConsume's fault test")

// steps are the points at which a consumer is killed. after_settle comes before the
// acknowledgement.
var steps = []string{"before_begin", "after_begin", "before_effect", "after_effect", "before_settle", "after_settle"}

// A faultFixture has one queue with on_unknown: hold and one with on_unknown: retry, whose
// handler records each event with its effect.
type faultFixture struct {
	*consumeFixture
	byPolicy  map[string]brokerQueue
	published []string
	recorded  sync.Map // the handler's table of events
	trap      atomic.Pointer[trap]
}

// A trap kills a process when an event reaches a step.
type trap struct {
	event, step string
	pid         int
}

// testFaults checks that each event takes effect exactly once despite crashes and restarts.
func testFaults(t *testing.T, b broker) {
	f := &faultFixture{consumeFixture: newConsumeFixture(t), byPolicy: map[string]brokerQueue{}}
	f.store = "namespace: shop\nlease: 3s\napp_limit: 5s\ndrain_timeout: 5s\nstore: redis://" + tap(t, testenv.Redis(t).Addr, f.dropsWrite)
	f.around = f.handle
	for _, policy := range []string{"hold", "retry"} {
		f.byPolicy[policy] = b.newQueue(t, 1000)
		if topic, ok := f.byPolicy[policy].(apacheTopic); ok {
			topic.settings = ", session_timeout: 2s"
		}
		f.add(policy, f.byPolicy[policy], byID, "on_unknown: "+policy, "tries: 1000")
	}
	first := f.consume()
	for policy := range f.byPolicy {
		for _, step := range steps {
			f.killAt(policy, step)
		}
	}
	f.storm(b, first, f.consume(), f.consume())
	testenv.EventuallyWithin(t, limit, "every event is done", func() bool {
		f.decideHeld()
		time.Sleep(time.Second)
		done := f.operate("events", "list", "--json", "--status", "done", "--limit", "10000")
		return done.Wait(t, limit) == 0 && bytes.Count(done.Output().Bytes(), []byte(`"digest"`)) >= len(f.published)
	})
	for _, q := range f.byPolicy {
		f.awaitEmpty(q)
	}
	f.wantEffects(f.published...)
	t.Logf("%d events", len(f.published))
}

// killAt kills the consumer when an event reaches step. The event is published only once, so
// recovery depends on the broker's redelivery.
func (f *faultFixture) killAt(policy, step string) {
	// Save the process ID now. Pid returns 0 after the process exits, and kill(2) with ID 0
	// would signal the test's own process group.
	pid := f.gate.Pid()
	for try := 0; f.gate.Pid() != 0; try++ {
		id := fmt.Sprintf("%s_%s_%d_", policy, step, try)
		f.trap.Store(&trap{id, step, pid})
		f.byPolicy[policy].publish(event(id))
		f.published = append(f.published, id)
		// On a busy machine the lease may expire before the step is reached, so try another
		// event.
		began := time.Now()
		testenv.EventuallyWithin(f.t, limit, "the consumer is killed "+step, func() bool { return f.gate.Pid() == 0 || time.Since(began) > 20*time.Second && try < 5 })
	}
	f.trap.Store(nil)
	f.gate.Kill(f.t)
	f.gate.Start(f.t)
}

// killIfTrapped kills the consumer if killAt is waiting for this event to reach this step,
// and reports whether it did.
func (f *faultFixture) killIfTrapped(event, step string) bool {
	set := f.trap.Load()
	return set != nil && set.event == event && set.step == step && f.trap.CompareAndSwap(set, nil) && syscall.Kill(set.pid, syscall.SIGKILL) == nil
}

func (f *faultFixture) handle(id string, effect func()) int {
	if f.killIfTrapped(id, "before_effect") {
		panic(http.ErrAbortHandler)
	}
	time.Sleep(rand.N(40 * time.Millisecond))
	// Inject random failures only in the queue that retries. With on_unknown: hold, an
	// event may have moved to the inbox, which would wait minutes before retrying it.
	if strings.HasPrefix(id, "retry") && strings.Contains(id, "-") && rand.N(10) == 0 {
		return http.StatusTooManyRequests
	}
	_, known := f.recorded.LoadOrStore(id, true)
	if !known || strings.HasPrefix(id, "hold") {
		effect()
	}
	f.killIfTrapped(id, "after_effect")
	return http.StatusOK
}

// dropsWrite inspects data sent to the store, and kills the consumer at the write that
// killAt is waiting for. A write counts as "begin" until the event has taken effect, and as
// "settle" afterwards. For before_begin and before_settle, dropsWrite returns true so that
// the write never reaches the store.
func (f *faultFixture) dropsWrite(sent []byte) bool {
	set := f.trap.Load()
	if set == nil || !bytes.Contains(sent, []byte(set.event)) {
		return false
	}
	write := "begin"
	if slices.Contains(f.effects(), set.event) {
		write = "settle"
	}
	f.killIfTrapped(set.event, "after_"+write)
	return f.killIfTrapped(set.event, "before_"+write)
}

// storm publishes events, half of them twice, while it kills and restarts replicas and the
// broker. It leaves only the last replica running.
func (f *faultFixture) storm(b broker, replicas ...*harness.Gate) {
	for round := range *rounds {
		for policy, q := range f.byPolicy {
			var messages []message
			for i := range 12 {
				id := fmt.Sprintf("%s%d-%d", policy, i%8, len(f.published))
				f.published, messages = append(f.published, id), append(messages, slices.Repeat([]message{event(id)}, 1+i%2)...)
			}
			q.publish(messages...)
		}
		time.Sleep(rand.N(60 * time.Millisecond))
		if round%20 == 3 {
			b.restart(f.t)
		}
		victim := replicas[rand.N(len(replicas))]
		if round%2 == 0 {
			victim.Kill(f.t)
		} else {
			victim.Stop(f.t)
		}
		time.Sleep(rand.N(500 * time.Millisecond))
		victim.Start(f.t)
	}
	for _, replica := range replicas {
		replica.Stop(f.t)
	}
	// Start one replica after all have stopped, so that it immediately finds the events that
	// they left in the inbox. A replica that had kept running would take a minute to notice
	// them.
	f.gate.Start(f.t)
}
