package baddays

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

const (
	eventsPerDay = 5
	// triesPerOutage is how often an event is tried before the repair. It exceeds the inbox's
	// default max_unknown_attempts.
	triesPerOutage = 4
	// recoveryLimit is the time after the repair within which all work must be done.
	recoveryLimit = 2 * time.Minute
)

// A run is one day on one site. Conditions decide when each step ends, so the results do not
// depend on the machine's speed.
type run struct {
	*site
	t       *testing.T
	events  []*event
	ignored *event // of a type that the app ignores
	sending sync.WaitGroup
}

// An event is an event as its sender sees it.
type event struct {
	harness.Event
	sent         atomic.Bool
	acknowledged atomic.Bool
}

// live takes the site through a day, and returns what became of the day's events.
func (s *site) live(t *testing.T, d day) []fate {
	r := &run{site: s, t: t}
	t.Cleanup(r.sending.Wait)
	for range eventsPerDay - 1 {
		r.addEvent()
	}
	s.lastEvent++
	r.ignored = &event{Event: ignoredEvent(s.lastEvent)}
	d.happen(r)
	r.sending.Wait()
	r.awaitIdleApp()
	r.checkHealth()

	// The last event arrives after the repair. Its success also closes the inbox's circuit
	// breaker, so that the next day starts afresh.
	last := r.addEvent()
	// The agent can show that a handler has finished even after its event was held.
	holdCanEnd := s.config.usesAgent() && d.progress == finished
	for deadline := time.Now().Add(recoveryLimit); time.Now().Before(deadline); time.Sleep(time.Second) {
		r.deliver()
		r.sendQueuedMail()
		if r.recovered(holdCanEnd) {
			break
		}
	}

	// Providers sometimes repeat an event even after a 2xx.
	r.send(t.Context(), last)
	r.awaitIdleApp()
	r.sendQueuedMail()
	fates := r.fates()
	fates[len(fates)-1].duplicated = true
	for _, f := range fates {
		if !f.done && !f.held {
			t.Errorf("still being retried: %+v", f)
		}
		if f.repeated() && s.gate != nil && s.config.mayRepeat {
			r.checkRerunIsReported(f.event)
		}
	}
	r.checkHealthAfterRecovery()
	return fates
}

func (r *run) checkRerunIsReported(event string) {
	contains := func(path, text string) bool {
		return strings.Contains(string(r.gate.AdminGet(r.t, adminToken, path)), text)
	}
	testenv.Eventually(r.t, "the health report warns of reruns", func() bool { return contains("/v1/health", `"reruns"`) })
	r.channel.await(r.t, health.KindReruns)
	if !contains("/v1/events?may_have_effect=twice&limit=1000", event) {
		r.t.Errorf("%s repeated, but is not listed", event)
	}
}

// sendQueuedMail runs Laravel's own worker until no mail is queued.
func (r *run) sendQueuedMail() {
	if r.count(r.t, "jobs WHERE queue = 'mail'") > 0 {
		r.shop.Artisan(r.t, "queue:work", "--queue=mail", "--stop-when-empty", "--sleep=0")
	}
}

func (r *run) recovered(holdCanEnd bool) bool {
	return !slices.ContainsFunc(r.fates(), func(f fate) bool {
		if f.held {
			return holdCanEnd
		}
		return !f.done || f.lost()
	})
}

func (r *run) send(ctx context.Context, e *event) {
	e.sent.Store(true)
	if r.sender.Send(ctx, r.url+harness.WebhookPath, e.Delivery()).OK() {
		e.acknowledged.Store(true)
	}
}

// deliver sends each event that has not received a 2xx yet.
func (r *run) deliver() {
	for _, e := range r.events {
		if !e.acknowledged.Load() {
			r.sending.Go(func() { r.send(r.t.Context(), e) })
		}
	}
	r.sending.Wait()
}

// deliverAndRetry returns when the sender, or else the inbox, has tried each event
// triesPerOutage times. It does not wait for app_limit to pass.
func (r *run) deliverAndRetry() {
	for range triesPerOutage {
		r.deliver()
	}
	if r.config.usesInbox() {
		r.awaitInboxRetries()
	}
	r.checkHealth()
}

func (r *run) awaitInboxRetries() {
	testenv.Eventually(r.t, "the inbox has retried the events", func() bool {
		retried := true
		for _, e := range r.events {
			switch claim := r.claim(e); {
			case claim.Status == admin.StatusDone, claim.Status == admin.StatusHeld:
			case claim.Unanswered > 0:
				return true
			case claim.Attempt < triesPerOutage:
				retried = false
			}
		}
		return retried
	})
}

type server interface {
	Start(testing.TB)
	Stop(testing.TB)
}

func (r *run) deliverWithout(s server) {
	s.Stop(r.t)
	defer s.Start(r.t)
	r.deliverAndRetry()
}

func (r *run) deliverBeforeOrders() {
	r.exec(r.t, "DELETE FROM orders")
	r.deliverAndRetry()
	for _, e := range r.events {
		r.createOrder(e)
	}
}

func (r *run) addEvent() *event {
	r.lastEvent++
	e := &event{Event: harness.NewEvent(r.lastEvent)}
	r.events = append(r.events, e)
	r.createOrder(e)
	return e
}

func (r *run) createOrder(e *event) { r.exec(r.t, "INSERT INTO orders (event) VALUES ($1)", e.ID) }

// edit replaces text in one of the app's files.
func (r *run) edit(name, from, to string) (undo func()) {
	path := filepath.Join(r.shop.Root, name)
	original, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(original), from) {
		r.t.Fatalf("cannot find %q in %s: %v", from, name, err)
	}
	writeFile(r.t, path, strings.Replace(string(original), from, to, 1))
	return func() { writeFile(r.t, path, string(original)) }
}

// A pausedCall is a handler's call that the API has carried out, but not responded to.
type pausedCall struct {
	resume           func()
	disconnectSender func()
	callerGone       <-chan struct{}
}

// pauseIn delivers the first event, and returns when its handler is waiting for the endpoint.
func (r *run) pauseIn(api *endpoint) pausedCall {
	paused, resume := context.WithCancel(r.t.Context())
	connected, disconnect := context.WithCancel(r.t.Context())
	arrived, gone := make(chan struct{}), make(chan struct{})
	defer api.override(func(w http.ResponseWriter, req *http.Request) {
		api.serve(w, req)
		close(arrived)
		select {
		case <-paused.Done():
		case <-req.Context().Done():
			close(gone)
		}
	})()
	r.sending.Go(func() { r.send(connected, r.events[0]) })
	r.await("the handler calls the API", arrived)
	return pausedCall{resume: resume, disconnectSender: disconnect, callerGone: gone}
}

func (r *run) await(what string, happened <-chan struct{}) {
	select {
	case <-happened:
	case <-time.After(testenv.WaitLimit):
		r.t.Fatalf("timed out waiting until %s", what)
	}
}

// awaitIdleApp waits until no PHP process is connected to the database.
func (r *run) awaitIdleApp() {
	testenv.Eventually(r.t, "the app is idle", func() bool {
		return r.count(r.t, "pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()") == 0
	})
}

// claim returns oncegate's view of an event, which is zero if it has none.
func (r *run) claim(e *event) admin.Event {
	var page admin.Page
	if err := json.Unmarshal(r.gate.AdminGet(r.t, adminToken, "/v1/events?key="+e.ID), &page); err != nil {
		r.t.Fatal(err)
	}
	if len(page.Events) == 0 {
		return admin.Event{}
	}
	return page.Events[0]
}

func (r *run) fates() (fates []fate) {
	queue, err := exec.Command("redis-cli", "-u", r.redis.URL, "LRANGE", "queues:default", "0", "-1").Output()
	if err != nil {
		r.t.Fatalf("redis-cli: %v", err)
	}
	for _, e := range r.events {
		f := fate{
			event:     e.ID,
			done:      e.acknowledged.Load(),
			payments:  r.count(r.t, "payments WHERE event = $1", e.ID),
			shipments: r.shipments.count(e.ID),
			mails:     r.mail.count(e.ID),
			jobs:      strings.Count(string(queue), e.ID) + r.count(r.t, "jobs WHERE queue = 'default' AND payload ~ $1", e.ID),
		}
		if r.gate != nil {
			claim := r.claim(e)
			f.done = f.done && claim.Status == admin.StatusDone
			f.held = claim.WaitingFor == admin.WaitsForOperator
		}
		fates = append(fates, f)
	}
	return fates
}
