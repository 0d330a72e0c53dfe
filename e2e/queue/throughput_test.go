package queue

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var (
	measured = flag.Int("messages", 0, "messages in TestThroughput's 8-worker run (default: a quick run on kfake)")
	repeats  = flag.Int("repeats", 1, "number of TestThroughput runs to take the median of")
	backlog  = flag.Int("backlog", 0, "queued messages in TestBacklog (default: a quick run on kfake)")
)

// onSources runs a test with a function that creates queues. It uses each real broker, or only
// kfake if the size flag n is unset.
func onSources(t *testing.T, n int, test func(t *testing.T, name string, newQueue func() queue)) {
	if n == 0 {
		k := newFakeKafka(t)
		test(t, "kfake", func() queue { return k.newTopic(t, 6) })
		return
	}
	for _, name := range slices.Sorted(maps.Keys(brokers)) {
		t.Run(name, func(t *testing.T) {
			b := brokers[name](t)
			test(t, name, func() queue { return b.newQueue(t, 10) })
		})
	}
}

// filled publishes n messages of about 0.5 KiB and distinct keys to q.
func filled(q queue, n int) queue {
	for n > 0 {
		var some []message
		for ; n > 0 && len(some) < 2000; n-- {
			some = append(some, message{fmt.Sprint(n), fmt.Sprintf(`{"id":"%s_%d","note":%q}`, queueName(), n, strings.Repeat(queueName(), 54))})
		}
		q.publish(some...)
	}
	return q
}

// consume starts oncegate with SQLite and the delivery log, but without a log line for each
// message.
func (m *meter) consume(t *testing.T, q queue, concurrency int) *harness.Gate {
	f := &consumeFixture{host: newHost(t), app: m.Server, store: "log_level: warn"}
	f.env = awsEnv
	return f.add("enrol", q, byID, fmt.Sprint("concurrency: ", concurrency)).consume()
}

func (m *meter) ownRun(t *testing.T, q queue, concurrency int) measurement {
	defer m.consume(t, q, concurrency).Stop(t)
	return m.measure(t)
}

func (m *meter) plainRun(t *testing.T, q queue, concurrency int) measurement {
	c := q.plainConsumer()
	c.URL = m.URL
	c.Workers = concurrency
	c.Batch = 10
	defer c.start(t).Kill(t)
	return m.measure(t)
}

// TestThroughput prints a table that compares `oncegate consume` with a plain consumer loop,
// in alternating runs at several levels of concurrency.
func TestThroughput(t *testing.T) {
	t.Parallel()
	n := cmp.Or(*measured, 100)
	fmt.Print("\n| source | concurrency | app workers | plain loop, messages/s | µs of CPU each (busy cores) | consume, messages/s |",
		" µs of CPU each (busy cores) | ratio |\n|", strings.Repeat("---|", 8), "\n")
	onSources(t, *measured, func(t *testing.T, name string, newQueue func() queue) {
		for _, row := range []struct{ concurrency, workers, messages int }{{1, 1, n / 5}, {32, 4, n / 2}, {8, 8, n}, {32, 8, n}, {32, 32, 2 * n}} {
			var plain, own []measurement
			for range *repeats {
				plain = append(plain, newMeter(t, row.workers, row.messages).plainRun(t, filled(newQueue(), row.messages), row.concurrency))
				own = append(own, newMeter(t, row.workers, row.messages).ownRun(t, filled(newQueue(), row.messages), row.concurrency))
			}
			ratio := median(own).rate / median(plain).rate
			fmt.Printf("| %s | %d | %d | %v | %v | %.2f |\n", name, row.concurrency, row.workers, median(plain), median(own), ratio)
		}
	})
}

// TestLaravelThroughput is like TestThroughput, but on Apache Kafka and in front of a Laravel handler
// that inserts one row.
func TestLaravelThroughput(t *testing.T) {
	if *measured == 0 {
		t.Skip(`"make long SUITE=bench-consume" runs this test`)
	}
	const concurrency = 8
	n, k := *measured/2, newApacheKafka(t, 1)
	app := newLaravelSite(t, `app('router')->post('enrol', fn () => Ledger::write('enrolled'));`, concurrency)
	runs, peaks := map[string][]measurement{}, map[string]int{}
	for range *repeats {
		for _, consumer := range consumers {
			q := filled(k.newTopic(t, 6), n)
			_, err := app.db.Exec("TRUNCATE ledger")
			check(t, err)
			p, _ := app.startConsumer(t, consumer, q, plainConsumer{Workers: concurrency, Tries: 1, Backoff: time.Second})
			runs[consumer] = append(runs[consumer], app.measure(t, n))
			peaks[consumer] = max(peaks[consumer], peakMemory(t, p)>>20)
			p.Kill(t)
		}
	}
	fmt.Print("\n| in front of Laravel | messages/s | µs of CPU each (busy cores) | ratio | peak memory, MiB |\n|", strings.Repeat("---|", 5), "\n")
	for _, consumer := range consumers {
		m := median(runs[consumer])
		fmt.Printf("| %s | %v | %.2f | %d |\n", consumer, m, m.rate/median(runs[plain]).rate, peaks[consumer])
	}
}

// measure waits until the ledger has n lines. The first quarter is a warm-up.
func (s *laravelSite) measure(t *testing.T, n int) measurement {
	var warm int
	testenv.EventuallyWithin(t, limit, "the app is warm", func() bool { warm = s.count(t, "%"); return warm >= n/4 })
	from := readClocks(t)
	testenv.EventuallyWithin(t, limit, "all are handled", func() bool { return s.count(t, "%") >= n })
	return between(from, readClocks(t), int64(n-warm))
}

func median(runs []measurement) measurement {
	return slices.SortedFunc(slices.Values(runs), func(a, b measurement) int { return cmp.Compare(a.rate, b.rate) })[len(runs)/2]
}

// TestBacklog checks that a consumer's memory stays bounded while it works through a
// backlog. It stops after 200,000 messages.
func TestBacklog(t *testing.T) {
	t.Parallel()
	n := cmp.Or(*backlog, 2000)
	onSources(t, *backlog, func(t *testing.T, _ string, newQueue func() queue) {
		m := newMeter(t, 32, min(n, 200_000))
		g := m.consume(t, filled(newQueue(), n), 32)
		var resident []int
		for tenth := range int64(10) {
			testenv.EventuallyWithin(t, limit, "a further tenth is handled", func() bool { return m.handled.Load() > tenth*m.total/10 })
			resident = append(resident, int(g.Metric(t, "process_resident_memory_bytes"))>>20)
			if inFlight := g.Metric(t, "oncegate_queue_in_flight"); inFlight > 500 {
				t.Errorf("%v messages are in flight", inFlight)
			}
		}
		t.Logf("%d of %d messages in %.1f s of CPU; MiB resident at each tenth: %v", m.handled.Load(), n, g.Metric(t, "process_cpu_seconds_total"), resident)
		if slices.Min(resident) == 0 || slices.Max(resident) > 200 {
			t.Error("resident memory was not reported or exceeded 200 MiB")
		}
	})
}
