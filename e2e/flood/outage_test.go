package flood

import (
	"database/sql"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/lock"
)

var fillJournal = flag.Bool("outage", false, "fill the journal during a store outage, which takes minutes")

// outageEvents is the number of events that arrive during an outage. A replica cannot remember
// all of them within its memory limit.
const outageEvents = 40_000

// An outage describes the deliveries that arrive while the store is down.
type outage struct {
	name        string
	settings    []string // added to a Stripe route
	batch       int      // events in each delivery
	concurrency int
	remembered  int // the least number of events that must be done afterwards
	// body returns the delivery that starts with the nth event.
	body func(n int) string
}

var outages = []outage{
	{
		// The key and the tags are almost as long as they can be without counting twice.
		name: "ordinary events", batch: 1, concurrency: 400, remembered: 10_000,
		body: func(n int) string { return string(harness.NewEventOf(n, fmt.Sprintf("cus_%0150d", n)).Body) },
	},
	{
		name: "long keys and tags", batch: 1, concurrency: 400, remembered: 400,
		settings: []string{"key: {json: /id}", "secondary_key: {json: /id}", "tags: {a: {json: /tag}, b: {json: /tag}}"},
		body:     func(n int) string { return fmt.Sprintf(`{"id":"%02000d","tag":"%0256d"}`, n, n) },
	},
	{
		name: "batches", batch: 1000, concurrency: 10, remembered: 10_000,
		settings: []string{"each: /events", "key: {json: /id}"},
		body: func(n int) string {
			var events []string
			for i := range 1000 {
				events = append(events, fmt.Sprintf(`{"id":"%036d"}`, n+i))
			}
			return `{"events":[` + strings.Join(events, ",") + `]}`
		},
	},
}

// deliveries returns the deliveries of the events from first up to, but not including, end.
func (o *outage) deliveries(first, end int) (all []harness.Event) {
	for n := first; n < end; n += o.batch {
		all = append(all, harness.Event{ID: fmt.Sprint(n), Body: []byte(o.body(n))})
	}
	return all
}

// forward makes the deliveries, and checks that each is forwarded without a claim.
func (o *outage) forward(t *testing.T, gate *harness.Gate, deliveries []harness.Event) {
	t.Helper()
	sender := harness.NewSender()
	defer sender.Close()
	for i, resp := range sender.SendAll(t.Context(), gate.URL+harness.WebhookPath, deliveries, o.concurrency) {
		if !resp.OK() || resp.Result() != "unclaimed" {
			t.Fatalf("event %s got %v, want a 2xx with the result unclaimed", deliveries[i].ID, resp)
		}
	}
}

// A replica remembers the events that it forwards during a store outage. They must fit in the
// sidecar's memory, also while a new process loads them from the journal.
func TestFullJournalFitsInMemory(t *testing.T) {
	if !*fillJournal {
		t.Skip(`"make long SUITE=flood" runs this test`)
	}
	for _, o := range outages {
		t.Run(o.name, o.test)
	}
}

// limitMemory returns the command prefix that runs a program under the sidecar's memory limit. The
// test fails if the program exceeds it.
func limitMemory(t *testing.T) (wrapper []string) {
	t.Helper()
	cgroup := newCgroup(t)
	if cgroup.dir == "" {
		t.Fatal("cannot limit memory without a control group; run the test as root")
	}
	// This also explains an earlier failure, such as a refused connection.
	t.Cleanup(func() {
		if n := cgroup.killed(t); n > 0 {
			t.Errorf("the kernel killed %d processes for exceeding the memory limit", n)
		}
	})
	wrapper, _ = cgroup.command(t, testenv.Dir(t))
	return wrapper
}

func (o *outage) test(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
	}))
	t.Cleanup(app.Close)
	postgres := testenv.Postgres(t)
	storeURL := postgres.URL("postgres")
	gate := binary.Serve(t, harness.Config{
		Upstream: app.URL,
		Routes:   harness.StripeRouteWith(o.settings...),
		// Each delivery waits for store_timeout before it is forwarded.
		Top:       fmt.Sprintf("namespace: shop\nstore: {url: %q}\non_store_outage: forward\nstore_timeout: 1s\n", storeURL),
		StateDir:  testenv.Dir(t), // on disk, because files in memory count toward the limit
		StoreDown: true,           // for the restart
		Wrapper:   limitMemory(t),
	})
	testenv.Eventually(t, "the replica is ready", func() bool {
		status, _ := harness.HealthStatus(gate, "/readyz")
		return status == http.StatusOK
	})
	unsaved := func() float64 { return gate.Metric(t, "oncegate_journal_depth") }
	logPeak := func(when string) {
		t.Logf("%s: %v unsaved writes, peak memory %d MiB", when, unsaved(), highWater(t, gate.Pid())>>20)
	}

	postgres.Stop(t)
	first := o.deliveries(0, o.remembered)
	o.forward(t, gate, first)
	o.forward(t, gate, o.deliveries(o.remembered, outageEvents))
	logPeak("before the restart")
	full := unsaved()

	gate.Kill(t)
	gate.Start(t)
	o.forward(t, gate, o.deliveries(outageEvents, outageEvents+1000))
	logPeak("after the restart")
	if got := unsaved(); got < full {
		t.Errorf("%v writes are unsaved after the restart, want at least the %v from before it", got, full)
	}

	postgres.Start(t)
	testenv.EventuallyWithin(t, 10*time.Minute, "every write is saved", func() bool { return unsaved() == 0 })
	logPeak("after the outage")
	if done := doneEvents(t, storeURL); done < o.remembered {
		t.Errorf("%d events are done, want at least %d", done, o.remembered)
	}
	testenv.Eventually(t, "a duplicate of the first delivery is stopped", func() bool {
		return harness.Deliver(t, gate, first[0]).Result() == "replay"
	})
}

// doneEvents returns the number of done events in a PostgreSQL store.
func doneEvents(t *testing.T, url string) (n int) {
	t.Helper()
	db, err := sql.Open("pgx", url)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const query = "SELECT count(*) FROM oncegate_claims WHERE role = $1 AND state = $2"
	if err := db.QueryRowContext(t.Context(), query, int(lock.RoleEvent), int(lock.StateDone)).Scan(&n); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d events are done", n)
	return n
}
