package agent

import (
	"net/http"
	"os"
	"regexp"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

func TestPagesBesideATransaction(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../docs/guides/failures.md")
	pageLock := regexp.MustCompile("(?s)```yaml\n(pages:\n.*?)```").FindSubmatch(guide)
	if pageLock == nil {
		t.Fatalf("the guide has no lock for a page (read error: %v)", err)
	}
	for _, db := range transactionDatabases {
		t.Run(string(db), func(t *testing.T) {
			t.Parallel()
			s := newSite(t, siteOptions{database: db})
			plain := s.newReplica(t, "")
			t.Run("the cache keeps no old data", func(t *testing.T) { s.testCacheKeepsNoOldData(t, plain) })

			t.Run("the guide's lock protects a subscribe page", func(t *testing.T) {
				locking := s.startGate(t, gateOptions{noLock: true, appLimit: time.Hour, route: []string{"mode: inbox"}, top: string(pageLock[1])})
				locking.deliverUntilDone(t, newEvent("nothing"))
				if got := s.subscribe(t, "alone", s.endpoint, await); !got.OK() {
					t.Errorf("control failed: alone, the page got %v", got)
				}
				if got := s.subscribe(t, "without_lock", plain.endpoint, await); got.Status != http.StatusInternalServerError {
					t.Errorf("control failed: without the lock, the page got %v, want status 500", got)
				}
				waitForLockedHandler := func(_ *testing.T, saved <-chan struct{}) { waitBriefly(saved) }
				if got := s.subscribe(t, "with_lock", locking.endpoint, waitForLockedHandler); !got.OK() {
					t.Errorf("with the lock, the page got %v, want a success", got)
				}
			})
		})
	}
}

// subscribe returns the response of a page like Cashier's. The provider's webhook arrives while the
// page waits for the provider's API, and both then save the same row unless it exists. wait gives
// the webhook's handler time to save the row first.
func (s *site) subscribe(t *testing.T, id string, via endpoint, wait func(t *testing.T, saved <-chan struct{})) harness.Response {
	const save = "open an account unless it exists"
	page, webhook := newEventFor(id, save), newEventFor(id, save)
	callsAPI, resumePage := s.freezeAt(t, page, named("start"))
	saved, resumeHandler := s.freezeAt(t, webhook, named("end"))
	checked := s.at(page, func(p point) bool { return p.Name == "before insert" || p.Name == "end" }, func(point) {})

	response := make(chan harness.Response, 1)
	go func() { response <- via.sender.Send(t.Context(), via.url+"/subscribe", page.Delivery()) }()
	await(t, callsAPI)
	delivered := via.deliverInBackground(t, webhook)
	wait(t, saved)
	resumePage()
	await(t, checked)
	resumeHandler()

	wantSuccess(t, "the webhook", <-delivered)
	testenv.Eventually(t, "the handler ends", func() bool { return s.timesPassed(webhook, "sending") > 0 })
	return <-response
}

func (s *site) testCacheKeepsNoOldData(t *testing.T, g *gate) {
	for _, method := range []string{"forget", "flush"} {
		wantSuccess(t, "opening the accounts", s.deliver(t, newEventFor(method, "open accounts")))
		showBalance := func() harness.Response { return s.deliver(t, newEventFor(method, "show the cached balance")) }
		e := newEventFor(method, "credit and clear the cache", method)
		s.whileFrozen(t, g.endpoint, e, "end", func() { wantSuccess(t, "the page", showBalance()) })
		g.deliverUntilDone(t, e)
		if got := showBalance(); string(got.Body) != "1" {
			t.Errorf("after Cache::%s, the page shows the balance %q, want 1", method, got.Body)
		}
	}
}
