package webhooks

import (
	"encoding/csv"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var historySeed = flag.Uint64("history-seed", 1, "the first seed of TestHistoryAgreesWithTheApp")

// TestHistoryAgreesWithTheApp makes random deliveries, responses and decisions while a route
// changes its mode. What oncegate then reports must be what the app has counted.
func TestHistoryAgreesWithTheApp(t *testing.T) {
	for i, store := range []struct {
		name string
		url  func(*testing.T) string
	}{
		{"SQLite", func(t *testing.T) string { return "sqlite://" + filepath.Join(testenv.DataDir(t), "claims.db") }},
		{"PostgreSQL", func(t *testing.T) string { p := servers.Postgres(t); return p.URL(p.Database(t)) }},
		{"MariaDB", func(t *testing.T) string { m := servers.MariaDB(t); return m.URL(m.Database(t)) }},
		{"Redis", func(t *testing.T) string { return servers.Redis(t).URL }},
	} {
		seed := *historySeed + uint64(i)
		t.Run(fmt.Sprint(store.name, "/seed ", seed), func(t *testing.T) {
			t.Parallel()
			h := newHistory(t, store.url(t), seed)
			modes := []string{"observe", "observe", "enforce", "enforce", "enforce"}
			h.rng.Shuffle(len(modes), func(i, j int) { modes[i], modes[j] = modes[j], modes[i] })
			for _, mode := range modes {
				h.setMode(mode)
				h.deliverSome()
				h.app.Stop()
				h.deliverSome()
				h.app.Start(t)
				h.deliverSome()
				if mode == "enforce" {
					h.decideSome()
				}
			}
			h.setMode("inbox") // last, because a route cannot leave that mode while events wait
			h.deliverSome()
			h.awaitInbox()
			h.check()
		})
	}
}

// A reply is one of the app's responses, and whether a run that ends with it may have taken effect.
type reply struct {
	harness.Reply
	mayHaveEffect bool
}

var replies = []reply{
	{harness.Reply{Status: http.StatusOK}, true},
	{harness.Reply{Status: http.StatusOK}, true},
	{harness.Reply{Status: http.StatusTooManyRequests}, false},
	{harness.Reply{Status: http.StatusForbidden}, false},
	{harness.Reply{Status: http.StatusInternalServerError}, true},
	{harness.Reply{Body: []byte("\nFatal error: Uncaught Error in /app/hook.php on line 3")}, true},
	{harness.Reply{Raw: []byte{}, Reset: true}, true},
}

// A tally is what the sender and the app know about one event.
type tally struct {
	number                   int
	deliveries               int
	runs, effects, unclaimed int
}

// A history is a gate in front of an app that counts its requests.
type history struct {
	*testing.T
	seed  uint64
	rng   *rand.Rand
	app   *harness.App
	gate  *harness.Gate
	admin *api.Client

	mu      sync.Mutex // guards tallies
	tallies map[string]*tally
}

func newHistory(t *testing.T, store string, seed uint64) *history {
	h := &history{T: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 0)), tallies: map[string]*tally{}}
	h.app = harness.NewApp(t, testenv.Port(t), h.respond)
	h.gate = binary.Serve(t, harness.Config{
		// Redis keeps the claims of an earlier run under -count.
		Upstream: h.app.URL, Top: fmt.Sprintf("namespace: history%d\nstore: {url: %q}\n", time.Now().UnixNano(), store),
		Routes: harness.StripeRouteWith("mode: observe", "app_limit: 0s", "store_requests: full",
			"schedule: 10ms", "give_up_after: {tries: 4}"),
	})
	token, err := os.ReadFile(filepath.Join(h.gate.StateDir, "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	at, err := url.Parse(h.gate.Admin)
	if err != nil {
		t.Fatal(err)
	}
	h.admin = &api.Client{URL: at, Token: strings.TrimSpace(string(token)), HTTP: http.DefaultClient}
	return h
}

// respond counts a run. The reply depends only on the seed, the event and its number of runs.
func (h *history) respond(r *harness.Request) harness.Reply {
	var event struct{ ID string }
	if err := json.Unmarshal(r.Body, &event); err != nil {
		h.Error(err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	tally := h.tallies[event.ID]
	chosen := replies[rand.New(rand.NewPCG(h.seed, uint64(1000*tally.number+tally.runs))).IntN(len(replies))]
	tally.runs++
	if chosen.mayHaveEffect {
		tally.effects++
	}
	if r.Header.Get("Oncegate-Attempt") == "" {
		tally.unclaimed++
	}
	// On a kept connection, a request could be written just after the app has stopped.
	chosen.Header = []string{"Connection: close"}
	chosen.Close = true
	return chosen.Reply
}

func (h *history) setMode(mode string) {
	text, err := os.ReadFile(h.gate.File)
	if err != nil {
		h.Fatal(err)
	}
	changed := regexp.MustCompile(`mode: \w+`).ReplaceAll(text, []byte("mode: "+mode))
	if err := os.WriteFile(h.gate.File, changed, 0o600); err != nil {
		h.Fatal(err)
	}
	h.gate.Signal(h.T, syscall.SIGHUP)
	testenv.Eventually(h.T, "the mode is "+mode, func() bool {
		return regexp.MustCompile(`"mode": ?"` + mode).Match(h.gate.AdminGet(h.T, h.admin.Token, "/v1/routes"))
	})
}

// deliverSome delivers a few of the events, some of them twice at once.
func (h *history) deliverSome() {
	const events, perRound = 120, 16
	var sending sync.WaitGroup
	for range perRound {
		number := h.rng.IntN(events)
		e := harness.NewEvent(number)
		for range 1 + h.rng.IntN(5)/4 {
			h.mu.Lock()
			if h.tallies[e.ID] == nil {
				h.tallies[e.ID] = &tally{number: number}
			}
			h.tallies[e.ID].deliveries++
			h.mu.Unlock()
			sending.Go(func() { harness.Deliver(h.T, h.gate, e) })
		}
	}
	sending.Wait()
}

// decideSome applies each kind of decision to a few of the events that allow it.
func (h *history) decideSome() {
	events := h.find(admin.Query{})
	var deciding sync.WaitGroup // each decision may wait for the replicas' caches
	for _, d := range []admin.Decision{
		{Action: admin.ActionRetry},
		{Action: admin.ActionRetry, NextDelivery: true},
		{Action: admin.ActionMarkDone},
		{Action: admin.ActionErase},
	} {
		events = slices.DeleteFunc(events, func(e admin.Event) bool {
			chosen := h.rng.IntN(8) == 0 && slices.Contains(e.Allowed, d.Action)
			if chosen {
				d.Events = append(d.Events, e.Ref())
			}
			return chosen
		})
		if len(d.Events) == 0 {
			continue
		}
		d.Reason = "a random choice"
		deciding.Go(func() {
			if _, err := h.admin.Decide(h.Context(), d); err != nil {
				h.Errorf("%s: %v", d.Action, err)
			}
		})
	}
	deciding.Wait()
}

// find returns the events on all pages of a search.
func (h *history) find(q admin.Query) (events []admin.Event) {
	q.Limit = 7
	for {
		page, err := h.admin.Find(h.Context(), q)
		if err != nil || page.DeliveryLogError != "" {
			h.Fatalf("search %+v: %v %s", q, err, page.DeliveryLogError)
		}
		events = append(events, page.Events...)
		if !page.More {
			return events
		}
		q.After = page.Next
	}
}

// awaitInbox waits for the inbox's last attempt, because a run during a comparison would spoil it.
func (h *history) awaitInbox() {
	testenv.Eventually(h.T, "the inbox has nothing left to try", func() bool {
		return !slices.ContainsFunc(h.find(admin.Query{}), func(e admin.Event) bool {
			return e.WaitingFor == admin.WaitsForWorker || e.WaitingFor == admin.WaitsForApp
		})
	})
}

// check waits until oncegate agrees with the app, because the delivery log lags.
func (h *history) check() {
	for end := time.Now().Add(testenv.WaitLimit); ; time.Sleep(time.Second) {
		c := &comparison{history: h, want: map[string]tally{}}
		h.mu.Lock()
		for key, tally := range h.tallies {
			c.want[key] = *tally
		}
		h.mu.Unlock()
		c.lists()
		c.repeats()
		c.searches()
		c.export()
		if len(c.wrong) == 0 {
			return
		}
		if time.Now().After(end) {
			h.Fatal(strings.Join(c.wrong, "\n"))
		}
	}
}

// A comparison collects the differences between oncegate's answers and the tallies.
type comparison struct {
	*history
	want  map[string]tally
	wrong []string
}

func (c *comparison) errorf(format string, args ...any) {
	c.wrong = append(c.wrong, fmt.Sprintf(format, args...))
}

// counts compares the numbers that a source reports for one event.
func (c *comparison) counts(source string, e *admin.Event) {
	want := c.want[e.Key]
	lowerBound := want.unclaimed > 0 || e.Status == admin.StatusAbsent
	if e.Runs != want.runs || e.RunsAtLeast != lowerBound || e.Deliveries != want.deliveries {
		c.errorf("%s: %s has %d runs (at least: %t) and %d deliveries, want %+v", source, e.Key, e.Runs, e.RunsAtLeast, e.Deliveries, want)
	}
}

// complete checks that events has every event once, with the right numbers.
func (c *comparison) complete(source string, events []admin.Event) {
	listed := map[string]int{}
	for i := range events {
		listed[events[i].Key]++
		c.counts(source, &events[i])
	}
	for key := range c.want {
		if listed[key] != 1 {
			c.errorf("%s: %s is listed %d times, want once", source, key, listed[key])
		}
	}
}

func (c *comparison) lists() {
	c.complete("the unsorted list", c.find(admin.Query{}))
	c.complete("the sorted list", c.find(admin.Query{Sorted: true}))
	c.complete("the recent events", c.find(admin.Query{Recent: true}))
}

func (c *comparison) repeats() {
	for _, sorted := range []bool{false, true} {
		listed := map[string]int{}
		for _, e := range c.find(admin.Query{MayHaveEffect: admin.EffectTwice, Sorted: sorted}) {
			listed[e.Key]++
			claimSuggestsIt := e.RunsAtLeast && e.Attempt > 1 && slices.Contains(e.Marks, "uncertain")
			if want := c.want[e.Key]; want.effects < 2 && !claimSuggestsIt {
				c.errorf("%s is listed as a repeat, but has %+v", e.Key, want)
			}
		}
		for key, want := range c.want {
			if want.effects > 1 && listed[key] != 1 {
				c.errorf("%s is listed %d times as a repeat, and has %+v", key, listed[key], want)
			}
		}
	}
}

func (c *comparison) searches() {
	for key, want := range c.want {
		customer := fmt.Sprint("cus_", want.number)
		for _, q := range []admin.Query{
			{Key: key}, {Tag: "customer=" + customer}, {Text: customer, Sorted: true}, {Text: "customer " + customer, Recent: true},
		} {
			if found := c.find(q); len(found) != 1 || found[0].Key != key {
				c.errorf("the search %+v finds %d events, want only %s", q, len(found), key)
			} else {
				c.counts("a search", &found[0])
			}
		}
	}
}

func (c *comparison) export() {
	cmd := exec.Command(binary.Path(c.T), "events", "list", "--csv", "--config", c.gate.File)
	cmd.Env = append(os.Environ(), testenv.AcceptEphemeral("")...)
	cmd.Stderr = c.Output()
	out, err := cmd.Output()
	if err != nil {
		c.Fatal(err)
	}
	rows, err := csv.NewReader(strings.NewReader(string(out))).ReadAll()
	if err != nil {
		c.Fatal(err)
	}
	var events []admin.Event
	for _, row := range rows[1:] {
		cell := func(name string) string { return row[slices.Index(rows[0], name)] }
		e := admin.Event{Key: cell("key"), Status: admin.EventStatus(cell("status")), RunsAtLeast: cell("runs_at_least") == "true"}
		e.Runs, _ = strconv.Atoi(cell("runs"))
		e.Deliveries, _ = strconv.Atoi(cell("deliveries"))
		events = append(events, e)
	}
	c.complete("the CSV", events)
}
