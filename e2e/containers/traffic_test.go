package containers

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A trial is the result of steady traffic.
type trial struct {
	events      []string // their IDs
	failedPages int
}

// underTraffic calls change while a visitor requests the home page, and the provider sends each of
// its events twice. Afterwards, the provider repeats each event until it succeeds once more.
func (s *site) underTraffic(t *testing.T, change func()) trial {
	t.Helper()
	var (
		events                               []harness.Event
		pages, failedPages, failedDeliveries atomic.Int32
		clients                              sync.WaitGroup
	)
	running, stop := context.WithCancel(t.Context())
	defer clients.Wait()
	defer stop()
	clients.Go(func() {
		for ; running.Err() == nil; time.Sleep(250 * time.Millisecond) {
			e := s.newEvent()
			events = append(events, e)
			clients.Go(func() {
				for range 2 {
					if !s.deliver(providerIP, harness.WebhookPath, e).OK() {
						failedDeliveries.Add(1)
					}
				}
			})
			clients.Go(func() {
				if s.page("/") != "200 shop" {
					failedPages.Add(1)
				}
				pages.Add(1)
			})
		}
	})
	waitForRequests := func() {
		enough := pages.Load() + 8
		testenv.Eventually(t, "more pages were requested", func() bool { return pages.Load() >= enough })
	}
	waitForRequests()
	change()
	s.waitForPages(t)
	waitForRequests()
	stop()
	clients.Wait()

	result := trial{failedPages: int(failedPages.Load())}
	for _, e := range events {
		// After a broken connection, an event waits for app_limit.
		testenv.EventuallyWithin(t, 3*testenv.WaitLimit, e.ID+" succeeds", func() bool {
			return s.deliver(providerIP, harness.WebhookPath, e).OK()
		})
		result.events = append(result.events, e.ID)
	}
	t.Logf("%d of %d pages and %d of %d deliveries failed", result.failedPages, pages.Load(), failedDeliveries.Load(), 2*len(events))
	return result
}

// runs returns how often the app has run each event.
func (s *site) runs(t *testing.T) map[string]int {
	t.Helper()
	var ids []string
	testenv.Eventually(t, "the app lists its payments", func() bool {
		list, ok := strings.CutPrefix(s.page("/payments"), "200 ")
		return ok && json.Unmarshal([]byte(list), &ids) == nil
	})
	runs := map[string]int{}
	for _, id := range ids {
		runs[id]++
	}
	return runs
}

func (s *site) wantEachOnce(t *testing.T, events []string) {
	t.Helper()
	runs := s.runs(t)
	for _, id := range events {
		if runs[id] != 1 {
			t.Errorf("%s ran %d times, want once", id, runs[id])
		}
	}
}

// wantRepeats checks the control: the app alone runs duplicates.
func (s *site) wantRepeats(t *testing.T, events []string) {
	t.Helper()
	runs := s.runs(t)
	repeated := 0
	for _, id := range events {
		if runs[id] > 1 {
			repeated++
		}
	}
	t.Logf("without oncegate, %d of %d events ran again", repeated, len(events))
	if repeated == 0 {
		t.Error("no event ran again without oncegate, so the traffic proves nothing")
	}
}
