package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/cmd/oncegate/internal/demo"
	"oncegate/internal/testenv"
)

// A replica is one of several oncegate processes that share a store.
type replica struct {
	fixture
	admin, dir string
}

// replicas starts two processes on one store. They share a state folder only with SQLite.
func replicas(t *testing.T, store string) []*replica {
	t.Helper()
	app := httptest.NewServer(demo.NewShop("whsec_of_these_tests_only", 20*time.Millisecond))
	t.Cleanup(app.Close)
	shared, both := testenv.Dir(t), make([]*replica, 2)
	for i := range both {
		r := &replica{dir: testenv.Dir(t)}
		if store == "sqlite" {
			r.dir = shared
		}
		r.url = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
		r.health = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
		r.admin = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
		r.file = filepath.Join(testenv.Dir(t), "oncegate.yaml")
		writeFile(t, r.file, fmt.Sprintf(`version: 1
listen: %s
health: %s
admin: %s
state_dir: %s
upstream: %s
namespace: shop
store: %s
store_timeout: 20s
routes:
  stripe: {path: /stripe/webhook, provider: stripe, wait: 45s, secrets: whsec_of_these_tests_only, tags: {order: {json: /data/object/metadata/order_id}}}
`, r.url, r.health, r.admin, r.dir, app.URL, store))
		r.start(t)
		both[i] = r
	}
	return both
}

// testStores returns a store URL for each kind of store. The integration build adds servers.
var testStores = map[string]func(*testing.T) string{
	"SQLite": func(*testing.T) string { return "sqlite" },
}

// After many duplicates have gone to two replicas, the command line, the admin API and the
// metrics must report exactly the same counts.
func TestDeliveryCountsAgree(t *testing.T) {
	t.Parallel()
	for name, store := range testStores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			both := replicas(t, store(t))
			const copies = 300
			sendDuplicates(t, both, "evt_paid", "4471", copies)
			sendDuplicates(t, both, "evt_other", "4472", 7)
			both[0].send(t, signedEvent("evt_forged", "4471", "whsec_of_another_endpoint"), http.StatusUnauthorized)

			want := [2]int{copies + 7, copies + 7}
			if name == "Redis" { // each replica has its own delivery log
				want = [2]int{copies/2 + 4, copies/2 + 3}
			}
			for i, r := range both {
				r.waitForDeliveryLog(t, want[i])
			}
			const sent = copies + 7 + 1
			counted := both[0].statusCounts(t, sent)
			if other := both[1].statusCounts(t, sent, "--admin", "http://"+both[1].admin); !counted.equal(other) {
				t.Errorf("from the store: %+v; from the API: %+v", counted, other)
			}
			measured := both[0].metricCounts(t)
			measured.add(both[1].metricCounts(t))
			if !counted.equal(measured) {
				t.Errorf("status = %+v, metrics = %+v", counted, measured)
			}
			results := map[string]int{}
			for _, r := range both {
				direct, byAPI := r.order(t), r.order(t, "--admin", "http://"+r.admin)
				if !maps.Equal(direct, byAPI) {
					t.Errorf("from the store: %v; from the API: %v", direct, byAPI)
				}
				if raw := r.orderByHTTP(t); !maps.Equal(direct, raw) {
					t.Errorf("from the command: %v; from plain HTTP: %v", direct, raw)
				}
				if results["fresh"]+results["replay"]+results["waited"] == 0 || name == "Redis" {
					for result, n := range direct {
						results[result] += n
					}
				}
			}
			if results["fresh"] != 1 {
				t.Errorf("the history has %v, want 1 fresh delivery", results)
			}
			if results["replay"]+results["waited"] != copies-1 {
				t.Errorf("the history has %v, want %d duplicates", results, copies-1)
			}
			if len(results) > 3 {
				t.Errorf("the history has %v, want only fresh, replay and waited", results)
			}
		})
	}
}

// signedEvent returns a function that builds a signed delivery for a given host.
func signedEvent(event, order, secret string) func(at string) *http.Request {
	body := fmt.Sprintf(`{"id":%q,"type":"invoice.paid","data":{"object":{"object":"invoice","metadata":{"order_id":%q}}}}`, event, order)
	return func(at string) *http.Request { return stripeRequest(at, body, secret) }
}

func (r *replica) send(t *testing.T, delivery func(string) *http.Request, want int) {
	t.Helper()
	resp, err := http.DefaultClient.Do(delivery(r.fixture.url))
	if err != nil {
		t.Error(err)
		return
	}
	defer resp.Body.Close()
	if resp.StatusCode != want {
		t.Errorf("status %d, want %d", resp.StatusCode, want)
	}
}

// sendDuplicates sends copies of an event concurrently, spread over the replicas.
func sendDuplicates(t *testing.T, to []*replica, event, order string, copies int) {
	t.Helper()
	var wg sync.WaitGroup
	slots := make(chan bool, 25)
	for i := range copies {
		slots <- true
		wg.Go(func() {
			defer func() { <-slots }()
			to[i%len(to)].send(t, signedEvent(event, order, "whsec_of_these_tests_only"), http.StatusOK)
		})
	}
	wg.Wait()
}

// A tally counts deliveries by result.
type tally struct {
	results    map[string]int
	duplicates int
}

func (tl *tally) add(o tally) {
	for result, n := range o.results {
		tl.results[result] += n
	}
	tl.duplicates += o.duplicates
}

func (tl *tally) equal(o tally) bool {
	return maps.Equal(tl.results, o.results) && tl.duplicates == o.duplicates
}

func (tl *tally) sum() (sum int) {
	for _, n := range tl.results {
		sum += n
	}
	return sum
}

// statusCounts waits until `oncegate status` counts the given number of deliveries, and returns
// its counts.
func (r *replica) statusCounts(t *testing.T, deliveries int, flags ...string) (tl tally) {
	t.Helper()
	testenv.Eventually(t, "all deliveries to be counted", func() bool {
		var s struct {
			Counts struct {
				Routes []struct {
					Results    map[string]int
					Duplicates int
				}
			}
		}
		if err := json.Unmarshal([]byte(r.mustRun(t, append([]string{"status", "--json"}, flags...)...)), &s); err != nil {
			t.Fatal(err)
		}
		tl = tally{results: map[string]int{}}
		for _, route := range s.Counts.Routes {
			tl.add(tally{results: route.Results, duplicates: route.Duplicates})
		}
		return tl.sum() >= deliveries
	})
	return tl
}

// metricCounts returns the metrics' counts of deliveries.
func (r *replica) metricCounts(t *testing.T) (tl tally) {
	t.Helper()
	_, text := r.probe(t, "/metrics")
	number := func(pattern string) map[string]int {
		found := map[string]int{}
		for _, m := range regexp.MustCompile(`(?m)^`+pattern+`.* (\S+)$`).FindAllStringSubmatch(text, -1) {
			n, err := strconv.ParseFloat(m[len(m)-1], 64)
			if err != nil {
				t.Fatal(err)
			}
			if n > 0 {
				found[m[1]] += int(n)
			}
		}
		return found
	}
	tl.results = number(`oncegate_deliveries_total\{.*result="(\w+)"`)
	tl.duplicates = number(`oncegate_(duplicates_total)`)["duplicates_total"]
	return tl
}

// mustRun runs a command that must succeed, and returns its output.
func (r *replica) mustRun(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := runInProcess(t, nil, append(args, "--config", r.file)...)
	if code != 0 {
		t.Fatalf("oncegate %s: %d %s%s", strings.Join(args, " "), code, out, errs)
	}
	return out
}

// order finds the event for order 4471 by its tag, and counts its deliveries by result.
func (r *replica) order(t *testing.T, more ...string) map[string]int {
	t.Helper()
	var event admin.Event
	if err := json.Unmarshal([]byte(r.mustRun(t, append([]string{"events", "list", "--tag", "order=4471", "--json"}, more...)...)), &event); err != nil {
		t.Fatalf("want exactly one event: %v", err)
	}
	if event.Key != "evt_paid" {
		t.Errorf(`event.Key = %q, want "evt_paid"`, event.Key)
	}
	if event.Status != admin.StatusDone {
		t.Errorf("event.Status = %v, want %v", event.Status, admin.StatusDone)
	}
	if event.Attempt != 1 {
		t.Errorf("event.Attempt = %v, want 1", event.Attempt)
	}
	var history admin.History
	if err := json.Unmarshal([]byte(r.mustRun(t, append([]string{"events", "show", event.Key, "--json"}, more...)...)), &history); err != nil {
		t.Fatal(err)
	}
	return countResults(t, &history)
}

// orderByHTTP finds the event for order 4471 through plain HTTP requests to the admin API,
// and counts its deliveries by result.
func (r *replica) orderByHTTP(t *testing.T) map[string]int {
	t.Helper()
	token, err := api.ReadToken(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	get := func(path string, into any) {
		t.Helper()
		req, err := http.NewRequest(http.MethodGet, "http://"+r.admin+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(resp.Body).Decode(into); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: got %d (%v), want 200 with JSON", path, resp.StatusCode, err)
		}
	}
	var page admin.Page
	get("/v1/events?tag="+url.QueryEscape("order=4471"), &page)
	if len(page.Events) != 1 {
		t.Fatalf("found %+v", page.Events)
	}
	var events api.Histories
	get("/v1/history?key="+page.Events[0].Key, &events)
	return countResults(t, events.Histories[0])
}

// countResults validates an event's timeline and counts its deliveries by result.
func countResults(t *testing.T, history *admin.History) map[string]int {
	t.Helper()
	results := map[string]int{}
	for _, e := range history.Timeline {
		results[e.Result] += e.Count
		if e.Remote != "127.0.0.1" {
			t.Errorf(`the entry's sender = %q, want "127.0.0.1"`, e.Remote)
		}
		if e.Payload == "" {
			t.Errorf("the entry lacks the payload's hash: %+v", e)
		}
		if e.Status != http.StatusOK {
			t.Errorf("the entry's status = %v, want %v", e.Status, http.StatusOK)
		}
		if want := e.Result != "fresh"; e.Duplicate != want {
			t.Errorf("%s entry: Duplicate = %v, want %v", e.Result, e.Duplicate, want)
		}
		if e.Result == "fresh" && (e.AppStatus != 200 || e.Response == nil || e.Response.Stored == 0 || e.Response.Stored != e.Response.Size) {
			t.Errorf("the attempt's entry lacks the app's full response: %+v", e)
		}
	}
	if !slices.IsSortedFunc(history.Timeline, func(a, b admin.TimelineEntry) int { return cmp.Compare(a.At.UnixNano(), b.At.UnixNano()) }) {
		t.Error("the timeline is not in order")
	}
	return results
}
