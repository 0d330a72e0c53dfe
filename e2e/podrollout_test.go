package e2e

import (
	"flag"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// With either set of timings, requests are still in flight when the app stops, and the last
// one has two seconds to reach it. `make rollouts` uses realistic timings.
var (
	rollouts    = flag.Int("pod.rollouts", 3, "number of rollouts")
	rolloutRate = flag.Int("pod.rate", 40, "events per second, and page requests per second")
	rolloutReal = flag.Bool("pod.real", false, "use 3 s requests, PostgreSQL, and the timings from docs/guides/kubernetes.md")
)

func rolloutTimes() podTimes {
	if *rolloutReal {
		return podTimes{lag: 3 * time.Second, hook: 5 * time.Second, work: 3 * time.Second, drains: "drain_delay: 5s\ndrain_timeout: 13s\nstore_timeout: 10s"}
	}
	return podTimes{lag: 400 * time.Millisecond, hook: 2500 * time.Millisecond, work: 2600 * time.Millisecond, drains: "drain_delay: 2500ms\ndrain_timeout: 15s\nstore_timeout: 10s"}
}

// A service balances requests over its pods, like a Kubernetes Service.
type service struct {
	mu   sync.Mutex // guards pods
	pods []*testPod
	next atomic.Int64
}

func (s *service) set(pods ...*testPod) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pods = pods
}

func (s *service) url() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pods[int(s.next.Add(1))%len(s.pods)].gate.URL
}

// load sends events and page requests at the given rate per second, duplicating every tenth
// event. stop ends the load and returns the number of events.
func (s *service) load(t *testing.T, rate int) (stop func() int) {
	quit := make(chan struct{})
	sender := harness.NewSender()
	var sending sync.WaitGroup
	var sent int
	deliver := func(event harness.Event, results string) {
		if a := sender.Send(t.Context(), s.url()+harness.WebhookPath, event.Delivery()); !a.OK() || !strings.Contains(results, a.Result()) {
			t.Errorf("event %s: %v", event.ID, a)
		}
	}
	page := func() {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url()+"/page", nil)
		if err != nil {
			t.Error(err)
			return
		}
		if a := sender.Do(request); !a.OK() {
			t.Errorf("page: %v", a)
		}
	}
	sending.Go(func() {
		tick := time.NewTicker(time.Second / time.Duration(rate))
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
			}
			sent++
			event := harness.NewEvent(sent)
			if sent%10 == 0 {
				sending.Go(func() { deliver(event, "fresh waited replay") })
				sending.Go(func() { deliver(event, "fresh waited replay") })
			} else {
				sending.Go(func() { deliver(event, "fresh") })
			}
			sending.Go(page)
		}
	})
	return func() int {
		close(quit)
		sending.Wait()
		sender.Close()
		return sent
	}
}

func TestPodRollout(t *testing.T) {
	t.Parallel()
	for _, kind := range []podKind{{"native sidecar", true, rolloutTimes()}, {"plain sidecar", false, rolloutTimes()}} {
		t.Run(kind.name+": no request fails during rollouts", func(t *testing.T) {
			t.Parallel()
			runs, state := new(effects), testenv.Dir(t)
			if *rolloutReal {
				server := servers.Postgres(t)
				kind.times.drains += "\nnamespace: pod\nstore: " + server.URL(server.Database(t))
			}
			old := kind.start(t, state, runs)
			s := new(service)
			s.set(old)
			stop := s.load(t, *rolloutRate)
			for range *rollouts {
				next := kind.start(t, state, runs)
				s.set(old, next)
				time.Sleep(kind.times.lag / 4) // both pods receive traffic
				var learnt sync.WaitGroup
				learnt.Go(func() {
					time.Sleep(kind.times.lag)
					s.set(next)
				})
				old.end(t)
				learnt.Wait()
				old = next
			}
			sent, ran := stop(), 0
			runs.counts.Range(func(body, n any) bool {
				ran++
				if n := n.(*atomic.Int64).Load(); n != 1 {
					t.Errorf("an event took effect %d times: %.60s", n, strings.Fields(body.(string)))
				}
				return true
			})
			if ran != sent || sent < 20 {
				t.Errorf("%d events were sent, and %d took effect", sent, ran)
			}
			t.Logf("%d rollouts, %d events", *rollouts, sent)
		})
	}
}
