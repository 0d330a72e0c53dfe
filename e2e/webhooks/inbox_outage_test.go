package webhooks

import (
	"flag"
	"fmt"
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
	outageFor   = flag.Duration("outage.for", 20*time.Second, "how long the app is down in TestInboxOutage")
	outageStore = flag.String("outage.store", "SQLite", "store for TestInboxOutage: SQLite, PostgreSQL, MariaDB or Redis")
)

// An outageLoad is the number of events that TestInboxOutage sends. They are sent at 200 per
// second, and each object (a customer) gets six.
type outageLoad int

const outageInterval = time.Second / 200

func (l outageLoad) objects() int { return int(l) / 6 }

// object returns the object of event n. Consecutive pairs share an object, so workers would
// run them concurrently if ordering were broken.
func (l outageLoad) object(n int) int { return n / 2 % l.objects() }

// send sends each event on schedule, but not before the object's previous event is
// acknowledged. It returns the sorted latencies.
func (l outageLoad) send(t *testing.T, url string) []time.Duration {
	sender := harness.NewSender()
	defer sender.Close()
	took, before := make([]time.Duration, l), make([]chan time.Time, l.objects())
	start, connections := time.Now(), make(chan struct{}, 64)
	var senders sync.WaitGroup
	for n := 0; n < int(l) && !t.Failed(); n++ {
		due, object := start.Add(time.Duration(n)*outageInterval), l.object(n)
		d := harness.NewEventOf(n, fmt.Sprint("cus_", object)).Delivery()
		earlier, acknowledged := before[object], make(chan time.Time, 1)
		before[object] = acknowledged
		time.Sleep(time.Until(due))
		connections <- struct{}{}
		senders.Go(func() {
			if earlier != nil {
				due = due.Add(max(0, (<-earlier).Sub(due)))
			}
			if resp := sender.Send(t.Context(), url, d); !resp.OK() {
				t.Errorf("event %d: %v", n, resp)
			}
			took[n] = time.Since(due)
			acknowledged <- time.Now()
			<-connections
		})
	}
	senders.Wait()
	slices.Sort(took)
	return took
}

// await waits until the effects file has a line for each event. It fails if the file stops
// growing.
func (l outageLoad) await(t *testing.T, effects string) {
	for size := int64(0); size < int64(l)*int64(len(harness.NewEvent(0).ID)+1); time.Sleep(100 * time.Millisecond) {
		testenv.Eventually(t, "another event takes effect", func() bool {
			info, err := os.Stat(effects)
			if err != nil || info.Size() == size {
				return false
			}
			size = info.Size()
			return true
		})
	}
}

// check verifies that each event took effect once, in order for its object.
func (l outageLoad) check(t *testing.T, effects string) {
	text, err := os.ReadFile(effects)
	if err != nil {
		t.Fatal(err)
	}
	events, last := strings.Fields(string(text)), map[int]int{}
	for _, event := range events {
		var n int
		if _, err := fmt.Sscanf(event, "evt_%d", &n); err != nil {
			t.Fatal(err)
		}
		if before, ok := last[l.object(n)]; ok && before >= n {
			t.Fatalf("event %d took effect after event %d of its object", n, before)
		}
		last[l.object(n)] = n
	}
	if len(events) != int(l) {
		t.Errorf("got %d effects, want %d", len(events), l)
	}
}

// The inbox must acknowledge every event while Laravel is down. When Laravel restarts, each
// event must take effect once, in order for its object.
func TestInboxOutage(t *testing.T) {
	t.Parallel()
	store := "sqlite"
	if *outageStore != "SQLite" {
		store = everyStore(t)[*outageStore]
	}
	shop := harness.NewShop(t, harness.ShopOptions{Overlay: "testdata/inboxoutage", Children: 4})
	gate := binary.Serve(t, harness.Config{
		Upstream: shop.FastCGI(), Top: fmt.Sprintf("namespace: outage\nstore: {url: %q}\nstore_timeout: 20s\nlog_level: error\n", store),
		Routes: harness.StripeRoute + "    mode: inbox\n    order: arrival\n    lock: {key: {json: /data/object/customer}}\n",
	})
	load, effects := outageLoad(*outageFor/outageInterval), shop.Root+"/storage/effects"
	shop.FPM.Stop(t)
	took := load.send(t, gate.URL+harness.WebhookPath)
	if t.Failed() {
		return
	}
	p99 := took[len(took)*99/100]
	t.Logf("%s: %d events of %d objects in %v, acknowledged after p50 %v, p99 %v, at most %v",
		*outageStore, load, load.objects(), *outageFor, took[len(took)/2], p99, took[len(took)-1])

	shop.FPM.Start(t)
	started := time.Now()
	load.await(t, effects)
	t.Logf("the last event took effect %v after the app started; oncegate has %.0f MiB resident",
		time.Since(started).Round(time.Second), gate.Metric(t, "process_resident_memory_bytes")/(1<<20))
	testenv.Eventually(t, "the inbox is empty", func() bool { return gate.Metric(t, "oncegate_inbox_events") == 0 })
	load.check(t, effects)
}
