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
	"syscall"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

var (
	outage     = flag.Duration("outage", 0, "run TestBadDays, with outages of this length")
	reportFile = flag.String("report", "", "write TestBadDays' results to this `file`, in Markdown")
)

// All consumers of TestBadDays have these settings. On SQS, the queue has them instead.
const (
	dayConcurrency = 8
	dayVisibility  = "10"
	// Long outages use oncegate's defaults.
	outageTries, outageBackoff = 10, time.Second
	// Other days use fewer tries, because a run of bad messages would take half an hour.
	dayTries, dayBackoff = 5, 2 * time.Second
)

// dayHandler is a Laravel handler with one effect. The message or a file tells it how to fail.
const dayHandler = `app('router')->post('enrol', function () {
	[$id, $trouble] = [request()->json('id'), request()->json('trouble')];
	$failure = @file_get_contents(storage_path('fail '.dirname($id)));
	if ($trouble === 'crash') {
		posix_kill(getmypid(), 9);
	}
	if ($trouble === 'ignored') {
		return Ledger::write("$id done 0");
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
	// mayHold is true if attempts fail after their effect, so that the agent holds their messages.
	mayHold bool
	// outage is true if the handler fails for longer than a message's tries last.
	outage bool
	// ignores is true if the handler ignores half of the messages, which therefore succeed.
	ignores bool
	ordered bool // SQS needs a FIFO queue
	ownApp  bool // the day blocks or stops PHP-FPM's workers
}

var days = []day{
	{name: "The handler throws for 5 seconds", play: func(r *dayRun) { r.failFor(5*time.Second, "before", 20) }},
	{name: "Long outage, before the effect", play: longOutage("before"), outage: true},
	{name: "Long outage, after the effect", play: longOutage("after"), outage: true, mayHold: true},
	{name: "Long outage, before the effect, half ignored", play: longOutage("before"), outage: true, ignores: true},
	{name: "Long outage, after the effect, half ignored", play: longOutage("after"), outage: true, ignores: true, mayHold: true},
	{name: "One message always throws", play: badThenGood("poison", 1), bad: 1},
	{name: "One message kills PHP", play: badThenGood("crash", 1), bad: 1},
	{name: "60 bad messages in a row", play: badThenGood("poison", 60), bad: 60},
	{name: "6 keys start with a bad message", play: badKeys(6, 1), bad: 6, ordered: true},
	{name: "One key starts with 6 bad messages", play: badKeys(1, 6), bad: 6, ordered: true},
	{name: "The consumer is killed 3 times", play: (*dayRun).killConsumer, ownApp: true},
	{name: "PHP-FPM is reloaded", play: (*dayRun).reloadPHP, mayHold: true, ownApp: true},
	{name: "PHP-FPM stops for a minute", play: (*dayRun).stopPHP, mayHold: true, ownApp: true},
}

func longOutage(when string) func(*dayRun) {
	return func(r *dayRun) { r.failFor(*outage, when, 1) }
}

func badThenGood(trouble string, bad int) func(*dayRun) {
	return func(r *dayRun) {
		r.publish(trouble, bad)
		r.publish("", 20)
	}
}

// badKeys publishes some bad messages for each key, and then ten good ones.
func badKeys(keys, bad int) func(*dayRun) {
	return func(r *dayRun) {
		var messages []message
		for i := range keys * (bad + 10) {
			trouble := ""
			if i < keys*bad {
				trouble = "poison"
			}
			m := r.newMessage(trouble)
			m.key = fmt.Sprint("key", i%keys)
			messages = append(messages, m)
		}
		r.queue.publish(messages...)
	}
}

// A dayResult counts messages, except that repeats counts attempts.
type dayResult struct {
	messages, lost, dead, repeats, held int
	slowest                             int // seconds from publishing to success
	// resumed is the longest time from the end of an interruption until other messages were done, or 0.
	resumed time.Duration
}

// TestBadDays puts oncegate and a plain consumer through the same failures, in front of Laravel. It
// needs -parallel=200, because most of its time goes on waiting.
func TestBadDays(t *testing.T) {
	if *outage == 0 {
		t.Skip(`"make long SUITE=bad-days-brokers" runs this test`)
	}
	app := newLaravelSite(t, dayHandler, 30)
	ownApps := make(chan struct{}, 6) // all apps share the connections of one database
	var results sync.Map
	t.Cleanup(func() { reportDays(t, &results) })
	for name, start := range brokers {
		t.Run(name, func(t *testing.T) {
			b := start(t) // before the first day loads the machine
			t.Parallel()
			for _, d := range days {
				for _, consumer := range consumers {
					t.Run(d.name+"/"+consumer, func(t *testing.T) {
						t.Parallel()
						app := app
						if d.ownApp {
							ownApps <- struct{}{}
							t.Cleanup(func() { <-ownApps })
							app = newLaravelSite(t, dayHandler, 2*dayConcurrency)
						}
						results.Store([3]string{name, d.name, consumer}, live(t, app, b, d, consumer))
					})
				}
			}
		})
	}
}

func reportDays(t *testing.T, results *sync.Map) {
	var table strings.Builder
	table.WriteString("| Broker | Failure | Consumer | Messages | Lost | Dead letters | Repeats | Held | Slowest, s | Resumed, s |\n")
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
				resumed := ""
				if r.resumed > 0 {
					resumed = fmt.Sprintf("%.1f", r.resumed.Seconds())
				}
				row := fmt.Sprintf("| %s | %s | %s | %d | %d | %d | %d | %d | %d | %s |",
					name, d.name, consumer, r.messages, r.lost, r.dead, r.repeats, r.held, r.slowest, resumed)
				table.WriteString(row + "\n")
				if r.lost > 0 {
					t.Errorf("messages were lost: %s", row)
				}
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
	// A count may exceed the control's by a fifth, or by one round of messages.
	exceeds := func(n, control, round int) bool { return n > control+max(control/5, round) }
	repeatsInRound := dayConcurrency
	// The agent may hold the attempts that were running, and a few until the circuit breaker has slowed down.
	maxHeld := 2 * dayConcurrency
	if d.outage {
		repeatsInRound *= outageTries
		maxHeld += int(*outage / (30 * time.Second))
	}
	switch {
	case exceeds(r.dead, control.dead, dayConcurrency):
		return "more dead letters than the control"
	case r.dead != d.bad && !d.outage:
		return "the dead letters are not the bad messages"
	case exceeds(r.repeats, control.repeats, repeatsInRound):
		return "more repeats than the control"
	case consumer == withAgent && r.repeats > 0:
		return "the agent allowed a repeat"
	case r.held > 0 && (consumer != withAgent || !d.mayHold):
		return "messages were held"
	case r.held > maxHeld && !d.ignores: // each success closes the circuit breaker
		return "too many messages were held"
	}
	return ""
}

// A dayRun is one consumer with its own queue. Its name starts the IDs of its messages.
type dayRun struct {
	*host
	day       day
	app       *laravelSite
	name      string
	queue     brokerQueue
	consumer  *testenv.Process
	published int
	resumed   time.Duration
}

func live(t *testing.T, app *laravelSite, b broker, d day, consumer string) dayResult {
	settings := plainConsumer{Workers: dayConcurrency, Tries: dayTries, Backoff: dayBackoff}
	if d.outage {
		settings.Tries = outageTries
		settings.Backoff = outageBackoff
	}
	r := &dayRun{host: newHost(t), day: d, app: app, name: queueName()}
	if e, ok := b.(*elasticMQ); ok && d.ordered {
		r.queue = e.create(t, queueName()+".fifo", settings.Tries)
	} else {
		r.queue = b.newQueue(t, settings.Tries)
	}
	switch q := r.queue.(type) {
	case apacheTopic:
		q.deadLetterTopic().create(1)
		q.settings = ", instance_id: pod-0"
	case *sqsQueue:
		q.set("VisibilityTimeout", dayVisibility)
	case *amqpQueue:
		q.declare(q.name+".dlq", nil)
	}
	r.start(consumer, settings)
	d.play(r)
	return r.settle()
}

// starting limits how many consumers start at once. A hundred would overload a small machine, and
// cause failures that belong to no day.
var starting = make(chan struct{}, 3)

// start starts the consumer and waits until it works.
func (r *dayRun) start(consumer string, settings plainConsumer) {
	starting <- struct{}{}
	defer func() { <-starting }()
	r.consumer, r.gate = r.app.startConsumer(r.t, consumer, r.queue, settings)
	r.publish("", 1)
	r.awaitDone(r.published)
}

// newMessage returns a message with its own key.
func (r *dayRun) newMessage(trouble string) message {
	id := fmt.Sprint(r.name, "/", r.published)
	r.published++
	return message{id, fmt.Sprintf(`{"id":%q,"trouble":%q,"at":%d}`, id, trouble, time.Now().Unix())}
}

func (r *dayRun) publish(trouble string, n int) {
	var messages []message
	for range n {
		messages = append(messages, r.newMessage(trouble))
	}
	r.queue.publish(messages...)
}

// awaitDone waits until the handler has finished n different messages.
func (r *dayRun) awaitDone(n int) {
	const query = "SELECT count(DISTINCT split_part(line, ' ', 1)) FROM ledger WHERE line LIKE $1"
	testenv.EventuallyWithin(r.t, limit, fmt.Sprint(n, " messages are done"), func() bool {
		time.Sleep(250 * time.Millisecond)
		var done int
		check(r.t, r.app.db.QueryRow(query, r.name+"/% done %").Scan(&done))
		return done >= n
	})
}

// failFor makes the handler throw before or after its effect, while messages keep arriving in
// batches.
func (r *dayRun) failFor(d time.Duration, when string, batch int) {
	file := r.app.dir + "/storage/fail " + r.name
	check(r.t, os.WriteFile(file, []byte(when), 0o644))
	repaired := make(chan error, 1)
	time.AfterFunc(d, func() { repaired <- os.Remove(file) })
	for tick := time.Tick(6 * time.Second); len(repaired) == 0; <-tick {
		trouble := ""
		if r.day.ignores && r.published%2 == 0 {
			trouble = "ignored"
		}
		r.publish(trouble, batch)
	}
	check(r.t, <-repaired)
}

func (r *dayRun) killConsumer() {
	for range 3 {
		r.publish("", 2*dayConcurrency)
		r.awaitDone(r.published)
		r.interrupt(func() { r.consumer.Kill(r.t) }, func() { r.consumer.Start(r.t) })
		r.settle()
	}
}

func (r *dayRun) reloadPHP() {
	r.interrupt(func() {
		r.app.fpm.Signal(r.t, syscall.SIGUSR2)
		time.Sleep(time.Second) // until it has ended its workers
	}, func() {})
}

func (r *dayRun) stopPHP() {
	r.interrupt(func() {
		r.app.fpm.Stop(r.t)
		time.Sleep(time.Minute)
		r.publish("", 2*dayConcurrency) // the backlog may have become dead letters
	}, func() { r.app.fpm.Start(r.t) })
}

// interrupt calls stop and start while there is a backlog, and measures how soon other messages resume.
// It first lets each of the consumer's workers wait for a handler that has had its effect. Otherwise
// the number of repeats would depend on chance.
func (r *dayRun) interrupt(stop, start func()) {
	file := r.app.dir + "/storage/block " + r.name
	effects := func() int { return r.app.count(r.t, r.name+"/% effect") }
	effectsBefore, doneBefore := effects(), r.published
	check(r.t, os.WriteFile(file, nil, 0o644))
	r.publish("blocked", 8*dayConcurrency)
	testenv.EventuallyWithin(r.t, limit, "every worker is busy", func() bool { return effects() >= effectsBefore+dayConcurrency })
	time.Sleep(time.Second) // lets a consumer that exceeds its concurrency do so
	stop()
	check(r.t, os.Remove(file))
	began := time.Now()
	start()
	r.awaitDone(doneBefore + dayConcurrency + 1)
	r.resumed = max(r.resumed, time.Since(began))
}

// settle waits until every message has ended, and returns the result.
func (r *dayRun) settle() dayResult {
	for deadline := time.Now().Add(10 * time.Minute); time.Now().Before(deadline); {
		time.Sleep(10 * time.Second)
		idle := r.queue.unfinished() == 0 && (r.gate == nil || r.gate.Metric(r.t, "oncegate_queue_in_flight") == 0)
		if !idle {
			continue
		}
		if result := r.count(); result.lost == 0 {
			return result
		}
	}
	return r.count()
}

// count treats every message as lost that is not done, a dead letter or held.
func (r *dayRun) count() dayResult {
	result := dayResult{messages: r.published, resumed: r.resumed}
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
	}
	result.lost = r.published - len(ended)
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
