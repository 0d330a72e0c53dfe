package queue

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var (
	outage     = flag.Duration("outage", 0, "run TestBadDays, with outages of this length")
	reportFile = flag.String("report", "", "write TestBadDays' results to this `file`, in Markdown")
)

// All consumers of TestBadDays have these settings. On SQS, the queue has them instead.
const (
	dayTries       = 5
	dayBackoff     = 2 * time.Second
	dayVisibility  = "10"
	dayConcurrency = 8
	dayKills       = 3
)

// dayHandler is a Laravel handler with one effect. The message or a file tells it how to fail.
const dayHandler = `app('router')->post('enrol', function () {
	[$id, $trouble] = [request()->json('id'), request()->json('trouble')];
	$failure = @file_get_contents(storage_path('fail '.dirname($id)));
	if ($trouble === 'crash') {
		posix_kill(getmypid(), 9);
	}
	throw_if($trouble === 'poison' || $failure === 'before', 'RuntimeException', 'cannot enrol');
	Ledger::write("$id effect");
	throw_if($failure === 'after', 'RuntimeException', 'the API is down');
	while ($trouble === 'blocked' && file_exists(storage_path('block '.dirname($id)))) {
		usleep(50_000);
	}
	Ledger::write("$id done ".(time() - request()->json('at')));
});`

// A day is one kind of failure.
type day struct {
	name string
	play func(*dayRun)
	bad  int // the number of messages that can never succeed
	// halfDone is true if the handler fails after its effect, so that the agent holds the message.
	halfDone bool
}

var days = []day{
	{name: "The handler throws for 5 seconds", play: func(r *dayRun) { r.failFor(5*time.Second, "before", 20) }},
	{name: "Long outage, before the effect", play: func(r *dayRun) { r.failFor(*outage, "before", 1) }},
	{name: "Long outage, after the effect", play: func(r *dayRun) { r.failFor(*outage, "after", 1) }, halfDone: true},
	{name: "One message always throws", play: func(r *dayRun) { r.publish("poison", 1) }, bad: 1},
	{name: "One message kills PHP", play: func(r *dayRun) { r.publish("crash", 1) }, bad: 1},
	{name: "60 bad messages in a row", play: func(r *dayRun) { r.publish("poison", 60) }, bad: 60},
	{name: "The consumer is killed 3 times", play: (*dayRun).killConsumer},
}

// A dayResult counts messages, except that repeats and probes count attempts.
type dayResult struct {
	messages, lost, dead, repeats, held, probes int
	slowest                                     int // seconds from publishing to success
}

// TestBadDays puts oncegate and a plain consumer through the same failures, in front of Laravel. It
// needs -parallel=100, because most of its time goes on waiting.
func TestBadDays(t *testing.T) {
	if *outage == 0 {
		t.Skip(`"make bad-days-brokers" runs this test`)
	}
	app := newLaravelSite(t, dayHandler, 80)
	var results sync.Map
	t.Cleanup(func() { reportDays(t, &results) })
	for name, start := range brokers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := start(t)
			for _, d := range days {
				for _, consumer := range consumers {
					t.Run(d.name+"/"+consumer, func(t *testing.T) {
						t.Parallel()
						results.Store([3]string{name, d.name, consumer}, live(t, app, b, d, consumer))
					})
				}
			}
		})
	}
}

func reportDays(t *testing.T, results *sync.Map) {
	var table strings.Builder
	table.WriteString("| Broker | Failure | Consumer | Messages | Lost | Dead letters | Repeats | Held | Failed probes | Slowest, s |\n")
	table.WriteString("|---|---|---|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, name := range slices.Sorted(maps.Keys(brokers)) {
		for _, d := range days {
			control, _ := results.Load([3]string{name, d.name, plain})
			for _, consumer := range consumers {
				found, ok := results.Load([3]string{name, d.name, consumer})
				if !ok {
					continue
				}
				r := found.(dayResult)
				row := fmt.Sprintf("| %s | %s | %s | %d | %d | %d | %d | %d | %d | %d |", name, d.name, consumer, r.messages, r.lost, r.dead, r.repeats, r.held, r.probes, r.slowest)
				table.WriteString(row + "\n")
				if control, ok := control.(dayResult); ok && consumer != plain {
					if broken := r.brokenPromise(d, consumer, control); broken != "" {
						t.Errorf("%s: %s", broken, row)
					}
				}
			}
		}
	}
	t.Log("\n" + table.String())
	if *reportFile != "" {
		check(t, os.WriteFile(*reportFile, []byte(table.String()), 0o644))
	}
}

func (r dayResult) brokenPromise(d day, consumer string, control dayResult) string {
	switch {
	case r.lost > 0:
		return "messages were lost"
	case r.dead > control.dead:
		return "more dead letters than the control"
	case r.dead != d.bad:
		return "the dead letters are not the bad messages"
	case r.repeats > control.repeats+r.probes:
		return "more repeats than the control"
	case consumer == withAgent && r.repeats > 0:
		return "the agent allowed a repeat"
	case r.held > 0 && (consumer != withAgent || !d.halfDone):
		return "messages were held"
	}
	return ""
}

// A dayRun is one consumer with its own queue. Its name starts the IDs of its messages.
type dayRun struct {
	*host
	app       *laravelSite
	name      string
	queue     brokerQueue
	consumer  *testenv.Process
	published []string
}

func live(t *testing.T, app *laravelSite, b broker, d day, consumer string) dayResult {
	r := &dayRun{host: newHost(t), app: app, name: queueName(), queue: b.newQueue(t, dayTries)}
	switch q := r.queue.(type) {
	case apacheTopic:
		q.deadLetterTopic().create(1)
		q.settings = ", instance_id: pod-0"
	case *sqsQueue:
		q.set("VisibilityTimeout", dayVisibility)
	case *amqpQueue:
		q.declare(q.name+".dlq", nil)
	}
	r.consumer, r.gate = app.startConsumer(t, consumer, r.queue, plainConsumer{Workers: dayConcurrency, Tries: dayTries, Backoff: dayBackoff})
	r.publish("", 1)
	eventually(t, "the consumer works", func() bool { time.Sleep(time.Second); return r.count().lost == 0 })
	d.play(r)
	r.publish("", 20)
	return r.settle()
}

func (r *dayRun) publish(trouble string, n int) {
	var messages []message
	for range n {
		id := fmt.Sprint(r.name, "/", len(r.published))
		r.published = append(r.published, id)
		messages = append(messages, message{id, fmt.Sprintf(`{"id":%q,"trouble":%q,"at":%d}`, id, trouble, time.Now().Unix())})
	}
	r.queue.publish(messages...)
}

// failFor makes the handler throw before or after its effect, while messages keep arriving in
// batches. A long outage has as many as an open circuit breaker can try.
func (r *dayRun) failFor(d time.Duration, when string, batch int) {
	file := r.app.dir + "/storage/fail " + r.name
	check(r.t, os.WriteFile(file, []byte(when), 0o644))
	repaired := make(chan error, 1)
	time.AfterFunc(d, func() { repaired <- os.Remove(file) })
	for tick := time.Tick(2 * time.Second); len(repaired) == 0; <-tick {
		r.publish("", batch)
	}
	check(r.t, <-repaired)
}

// killConsumer kills the consumer after some messages have finished, while each of its workers waits
// for a handler that has had its effect. Otherwise the number of repeats would depend on chance.
func (r *dayRun) killConsumer() {
	file := r.app.dir + "/storage/block " + r.name
	for range dayKills {
		r.publish("", 2*dayConcurrency)
		eventually(r.t, "the first messages are done", func() bool { time.Sleep(time.Second); return r.count().lost == 0 })

		effects := func() int { return r.app.count(r.t, r.name+"/% effect") }
		before := effects()
		check(r.t, os.WriteFile(file, nil, 0o644))
		r.publish("blocked", 3*dayConcurrency)
		eventually(r.t, "every worker is busy", func() bool { return effects() >= before+dayConcurrency })
		time.Sleep(time.Second) // lets a consumer that exceeds its concurrency do so
		r.consumer.Kill(r.t)
		check(r.t, os.Remove(file))
		r.consumer.Start(r.t)
		r.settle()
	}
}

// settle waits until every message has ended, and returns the result. Meanwhile it publishes an
// occasional good message, because bad ones alone look like an outage.
func (r *dayRun) settle() (result dayResult) {
	for deadline := time.Now().Add(10 * time.Minute); time.Now().Before(deadline); r.publish("", 1) {
		time.Sleep(10 * time.Second)
		idle := r.queue.unfinished() == 0 && (r.gate == nil || r.gate.Metric(r.t, "oncegate_queue_in_flight") == 0)
		if result = r.count(); idle && result.lost == 0 {
			break
		}
	}
	return result
}

// count treats every message as lost that is not done, a dead letter or held.
func (r *dayRun) count() dayResult {
	result := dayResult{messages: len(r.published)}
	ended, effects := map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(r.app.lines(r.t, r.name+"/%")) {
		var id, step string
		var seconds int
		fmt.Sscan(line, &id, &step, &seconds)
		switch {
		case step == "done":
			ended[id] = true
			result.slowest = max(result.slowest, seconds)
		case effects[id]:
			result.repeats++
		default:
			effects[id] = true
		}
	}
	for _, id := range idsOf(r.queue.deadLetters()) {
		ended[id] = true
		result.dead++
	}
	if r.gate != nil {
		for _, id := range r.heldKeys() {
			ended[id] = true
			result.held++
		}
		result.probes = failedProbes(r.t, r.gate)
	}
	result.lost = len(r.published) - len(ended)
	return result
}

func (r *dayRun) heldKeys() (keys []string) {
	if r.gate.Log("message parked") == nil {
		return nil
	}
	list := r.operate("events", "list", "--status", "held", "--json", "--limit", "10000")
	r.wantExit(list, 0)
	for line := range strings.Lines(string(list.Output().Bytes())) {
		var held struct{ Key string }
		if json.Unmarshal([]byte(line), &held) == nil && held.Key != "" {
			keys = append(keys, held.Key)
		}
	}
	return keys
}

func failedProbes(t *testing.T, g *harness.Gate) (n int) {
	for _, line := range g.Log("circuit breaker closed") {
		var closed struct {
			Probes int `json:"failed_probes"`
		}
		check(t, json.Unmarshal([]byte(line), &closed))
		n += closed.Probes
	}
	return n
}
