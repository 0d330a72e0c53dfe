package queue

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"oncegate/e2e/harness"
)

var (
	measured = flag.Int("messages", 0, "messages in TestThroughput's 8-worker run (default: a quick run on Kafka only)")
	repeats  = flag.Int("repeats", 1, "number of TestThroughput runs to take the median of")
	backlog  = flag.Int("backlog", 0, "queued messages in TestBacklog (default: a quick run on Kafka only)")
)

// sources returns the brokers to measure: only Kafka if the size flag n is unset, and
// otherwise all.
func sources(n int) []string {
	if n == 0 {
		return []string{"kafka"}
	}
	return slices.Sorted(maps.Keys(brokers))
}

// filled returns a new queue with n messages of about 0.5 KiB and distinct keys.
func filled(t *testing.T, b broker, n int) brokerQueue {
	q := b.newQueue(t, 10)
	for n > 0 {
		var some []message
		for ; n > 0 && len(some) < 2000; n-- {
			some = append(some, message{fmt.Sprint(n), fmt.Sprintf(`{"id":"evt_%d","note":%q}`, n, strings.Repeat(queueName(), 54))})
		}
		q.publish(some...)
	}
	return q
}

// consume starts oncegate with SQLite and the delivery log, but without a log line for each
// message.
func (m *meter) consume(t *testing.T, q brokerQueue, concurrency int) *harness.Gate {
	r := &consumeFixture{host: newHost(t), app: m.Server, store: "log_level: warn"}
	r.env = awsEnv
	return r.add("enrol", q, byID, fmt.Sprint("concurrency: ", concurrency)).consume()
}

func (m *meter) ownRun(t *testing.T, q brokerQueue, concurrency int) measurement {
	defer m.consume(t, q, concurrency).Stop(t)
	return m.measure(t)
}

func (m *meter) plainRun(t *testing.T, q brokerQueue, concurrency int) measurement {
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: concurrency}}
	var loop sync.WaitGroup
	defer loop.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	loop.Go(func() {
		q.consumePlainly(ctx, concurrency, func(body []byte) {
			if resp, err := client.Post(m.URL, "application/json", bytes.NewReader(body)); err != nil {
				t.Error(err)
			} else {
				resp.Body.Close()
			}
		})
	})
	return m.measure(t)
}

// TestThroughput prints a table that compares `oncegate consume` with a plain consumer loop,
// in alternating runs at several levels of concurrency.
func TestThroughput(t *testing.T) {
	t.Parallel()
	n := cmp.Or(*measured, 100)
	fmt.Print("\n| source | concurrency | app workers | plain loop, messages/s | µs of CPU each (busy cores) | consume, messages/s |",
		" µs of CPU each (busy cores) | ratio |\n|", strings.Repeat("---|", 8), "\n")
	for _, name := range sources(*measured) {
		t.Run(name, func(t *testing.T) {
			b := brokers[name](t)
			for _, row := range []struct{ concurrency, workers, messages int }{{1, 1, n / 5}, {32, 4, n / 2}, {8, 8, n}, {32, 32, 2 * n}} {
				var plain, own []measurement
				for range *repeats {
					plain = append(plain, newMeter(t, row.workers, row.messages).plainRun(t, filled(t, b, row.messages), row.concurrency))
					own = append(own, newMeter(t, row.workers, row.messages).ownRun(t, filled(t, b, row.messages), row.concurrency))
				}
				ratio := median(own).rate / median(plain).rate
				fmt.Printf("| %s | %d | %d | %v | %v | %.2f |\n", name, row.concurrency, row.workers, median(plain), median(own), ratio)
			}
		})
	}
}

func median(runs []measurement) measurement {
	return slices.SortedFunc(slices.Values(runs), func(a, b measurement) int { return cmp.Compare(a.rate, b.rate) })[len(runs)/2]
}

// TestBacklog checks that a consumer's memory stays bounded while it works through a
// backlog. It stops after 200,000 messages.
func TestBacklog(t *testing.T) {
	t.Parallel()
	n := cmp.Or(*backlog, 2000)
	for _, name := range sources(*backlog) {
		t.Run(name, func(t *testing.T) {
			m := newMeter(t, 32, min(n, 200_000))
			g := m.consume(t, filled(t, brokers[name](t), n), 32)
			var resident []int
			for tenth := range int64(10) {
				eventually(t, "a further tenth is handled", func() bool { return m.handled.Load() > tenth*m.total/10 })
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
}
