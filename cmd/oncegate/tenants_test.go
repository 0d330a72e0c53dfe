package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"oncegate/admin/health"
	"oncegate/internal/testenv"
)

const (
	tenantSecret = "whsec_of_these_tests_only"
	tenantRoute  = "provider: stripe, secrets: " + tenantSecret

	books = "books.example/hooks/main"
	games = "games.example/hooks/main"
	music = "books.example/hooks/PATH-TOKEN"
)

// A tenantSite is an app that receives the same events at several addresses, behind one or more replicas.
type tenantSite struct {
	t        *testing.T
	replicas []*replica
	settings []string // each replica's configuration, without the routes

	mu      sync.Mutex          // guards the fields below
	handled map[string][]string // the addresses at which the app accepted each event
	failing bool
}

func newTenantSite(t *testing.T, store string, replicas int, routes string) *tenantSite {
	s := &tenantSite{t: t, handled: map[string][]string{}}
	app := httptest.NewServer(s)
	t.Cleanup(app.Close)
	dir := testenv.Dir(t)
	for range replicas {
		r := &replica{}
		r.file = filepath.Join(testenv.Dir(t), "oncegate.yaml")
		r.url = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
		r.health = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
		if store != "sqlite" {
			dir = testenv.Dir(t)
		}
		s.replicas = append(s.replicas, r)
		s.settings = append(s.settings, fmt.Sprintf("version: 1\nlisten: %s\nhealth: %s\nadmin: 127.0.0.1:%d\nstate_dir: %s\nupstream: %s\n"+
			"namespace: shop\nstore: %s\nstore_timeout: 20s\nstore_requests: full\n", r.url, r.health, testenv.Port(t), dir, app.URL, store))
	}
	s.start(routes)
	return s
}

func (s *tenantSite) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failing {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	for _, event := range regexp.MustCompile(`evt_\w+`).FindAllString(string(body), -1) {
		s.handled[event] = append(s.handled[event], req.Host+req.URL.Path)
	}
}

func (s *tenantSite) setFailing(failing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = failing
}

func (s *tenantSite) start(routes string) {
	for i, r := range s.replicas {
		writeFile(s.t, r.file, s.settings[i]+"routes:\n"+routes)
		r.start(s.t)
	}
}

func (s *tenantSite) restart(routes string) {
	for _, r := range s.replicas {
		r.signal(s.t, syscall.SIGTERM)
		r.waitExit(s.t)
	}
	s.start(routes)
}

// deliver sends events to an address through a replica. The paths under /batches/ receive batches.
func (s *tenantSite) deliver(replica int, address string, status int, events ...string) {
	s.t.Helper()
	body := `{"id":"` + events[0] + `","type":"invoice.paid"}`
	if strings.Contains(address, "/batches/") {
		body = `{"events":[{"id":"` + strings.Join(events, `"},{"id":"`) + `"}]}`
	}
	s.replicas[replica].send(s.t, func(at string) *http.Request {
		req := stripeRequest(at, body, tenantSecret)
		host, target, _ := strings.Cut(address, "/")
		req.Host = host
		req.URL.Path, req.URL.RawQuery, _ = strings.Cut("/"+target, "?")
		return req
	}, status)
}

// wantHandled waits until the app has accepted an event once at each of the addresses, in that order.
func (s *tenantSite) wantHandled(event string, addresses ...string) {
	s.t.Helper()
	testenv.Eventually(s.t, fmt.Sprintf("%s has run at %v", event, addresses), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.Equal(s.handled[event], addresses)
	})
}

// warnings returns the warnings about skipped copies that `oncegate status` shows.
func (s *tenantSite) warnings() []health.Problem {
	s.t.Helper()
	_, out, errs := runInProcess(s.t, nil, "status", "--json", "--config", s.replicas[0].file)
	var report health.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		s.t.Fatalf("status: %v\n%s%s", err, out, errs)
	}
	return slices.DeleteFunc(report.AllProblems(), func(p health.Problem) bool { return p.Kind != health.KindNotReady })
}

// wantSkips waits for the examples, and checks that there are no others. Copies are compared in order of
// arrival, so the earlier ones have then been compared too.
func (s *tenantSite) wantSkips(want ...string) (warnings []health.Problem) {
	s.t.Helper()
	var got []string
	testenv.Eventually(s.t, fmt.Sprintf("status lists %q", want), func() bool {
		warnings, got = s.warnings(), nil
		for _, p := range warnings {
			for _, example := range p.Examples {
				example = strings.Replace(example, "was stored for", "ran at", 1) // the inbox's attempt may not be logged yet
				got = append(got, example[strings.Index(example, "evt_"):])
			}
		}
		return len(got) >= len(want)
	})
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("status lists %q, want %q", got, want)
	}
	return warnings
}

// skip returns the example for an event. It computes the IDs as the guide does.
func skip(event, ran, skipped string) string {
	name := func(address string) string {
		host, _, _ := strings.Cut(address, "/")
		return fmt.Sprintf("%s (URL %.8x)", host, sha256.Sum256([]byte(strings.ToLower(address))))
	}
	return event + " ran at " + name(ran) + ", and was skipped at " + name(skipped)
}

func TestAdviceGivesALateTenantsEventsToEachAddressOnce(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "inbox"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			shared := "  shop: {path: /hooks/main, mode: " + mode + ", " + tenantRoute + "}\n"
			s := newTenantSite(t, "sqlite", 1, shared)
			s.deliver(0, books, 200, "evt_old_won")
			s.deliver(0, games, 200, "evt_new_won")
			s.wantHandled("evt_old_won", books)
			s.wantHandled("evt_new_won", games)
			s.deliver(0, games, 200, "evt_old_won")
			s.deliver(0, books, 200, "evt_new_won")
			advice := s.wantSkips(skip("evt_old_won", books, games), skip("evt_new_won", games, books))[0].NextStep
			s.replicas[0].waitForLogCount(t, "event was skipped at another address", 2)

			split := shared + "  games: {host: games.example, path: /hooks/main, mode: " + mode + ", " + tenantRoute + "}\n"
			s.restart(split)
			s.deliver(0, games, 200, "evt_old_won")
			retry := regexp.MustCompile("`oncegate (events retry .*?)`").FindStringSubmatch(advice)[1]
			s.replicas[0].mustRun(t, strings.Fields(strings.Replace(retry, "KEY", "evt_new_won", 1)+" --yes")...)
			s.deliver(0, books, 200, "evt_new_won")
			s.wantHandled("evt_old_won", books, games)
			s.wantHandled("evt_new_won", games, books)

			s.deliver(0, books, 200, "evt_new_won")
			s.deliver(0, books, 200, "evt_old_won")
			s.restart(split) // compares the waiting copies
			if got := s.warnings(); len(got) > 0 {
				t.Errorf("after the advice was followed, status shows %+v", got)
			}
			s.wantHandled("evt_new_won", games, books)
		})
	}
}

func TestSkippedCopyIsFoundAcrossReplicas(t *testing.T) {
	t.Parallel()
	for name, store := range testStores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTenantSite(t, store(t), 2, "  shop: {path: /hooks/main, "+tenantRoute+"}\n")
			s.deliver(0, books, 200, "evt_healthy")
			s.deliver(1, books, 200, "evt_healthy")
			s.deliver(1, books, 200, "evt_1")
			if name == "Redis" { // each replica has its own delivery log
				s.deliver(1, games, 200, "evt_1")
			} else {
				s.deliver(0, games, 200, "evt_1")
			}
			s.wantSkips(skip("evt_1", books, games))
		})
	}
}

func TestSkippedCopyIsFoundAcrossARestart(t *testing.T) {
	t.Parallel()
	const route = "  shop: {path_prefix: /hooks/, " + tenantRoute
	s := newTenantSite(t, "sqlite", 1, route+", mode: observe}\n")
	s.deliver(0, books, 200, "evt_observed")
	s.restart(route + "}\n")
	s.deliver(0, games, 200, "evt_observed")
	s.deliver(0, books, 200, "evt_before")
	s.deliver(0, books, 200, "evt_during")
	s.deliver(0, music, 200, "evt_during")
	s.restart(route + "}\n")
	s.deliver(0, games, 200, "evt_before")
	s.wantSkips(skip("evt_observed", books, games), skip("evt_during", books, music), skip("evt_before", books, games))

	r := s.replicas[0]
	shown := r.mustRun(t, "events", "show", "evt_during")
	for _, address := range regexp.MustCompile(`\S+ \(URL \w+\)`).FindAllString(skip("", books, music), -1) {
		if !strings.Contains(shown, address) {
			t.Errorf("events show does not name %s:\n%s", address, shown)
		}
	}
	_, status, _ := runInProcess(t, nil, "status", "--config", r.file)
	if text := status + r.stdout.String(); strings.Contains(strings.ToUpper(text), "PATH-TOKEN") {
		t.Errorf("the path appears in the status or the log:\n%s", text)
	}

	s.restart(route + ", scope_shared: true}\n")
	s.deliver(0, music, 200, "evt_before")
	s.restart(route + ", scope_shared: true}\n")
	if got := s.warnings(); len(got) > 0 {
		t.Errorf("with scope_shared, status shows %+v", got)
	}
}

func TestSkippedEventsOfABatchAreFound(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "inbox"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			batches := `verify: {hmac: sha256, header: Stripe-Signature, format: "t={time},v1={hex}", signed: "{time}.{body}", time: {unit: s, tolerance: 5m}}, ` +
				"secrets: " + tenantSecret + ", each: /events, key: {json: /id}, mode: " + mode
			s := newTenantSite(t, "sqlite", 1, "  whole: {path: /batches/whole, "+batches+"}\n  split: {path: /batches/split, batch: split, "+batches+"}\n")
			const wholeA, wholeB, splitA, splitB = "a.example/batches/whole", "b.example/batches/whole", "a.example/batches/split", "b.example/batches/split"
			s.deliver(0, wholeA, 200, "evt_1", "evt_2", "evt_forwarded")
			s.deliver(0, splitA, 200, "evt_left_out")
			s.wantHandled("evt_1", wholeA)
			s.wantHandled("evt_left_out", splitA)
			s.deliver(0, wholeB, 200, "evt_forwarded", "evt_3")
			s.wantHandled("evt_forwarded", wholeA, wholeB)
			s.deliver(0, wholeB, 200, "evt_1", "evt_2")
			s.deliver(0, splitB, 200, "evt_4", "evt_left_out")
			s.wantSkips(skip("evt_1", wholeA, wholeB), skip("evt_2", wholeA, wholeB), skip("evt_left_out", splitA, splitB))
		})
	}
}

func TestHealthyDuplicatesAreNotTakenForATenant(t *testing.T) {
	t.Parallel()
	s := newTenantSite(t, "sqlite", 1, `  shop: {path_prefix: /hooks/, accept_urls: "/hooks/main?try=*", `+tenantRoute+"}\n"+
		"  open: {path: /open, verify: none, key: {json: /id}}\n")
	r := s.replicas[0]
	for _, address := range []string{books, books, books + "?try=2", "WWW.Books.Example.:8443/hooks/main", "books.example/hooks/MAIN/"} {
		s.deliver(0, address, 200, "evt_spellings")
	}
	s.deliver(0, "a.example/open", 200, "evt_unverified")
	s.deliver(0, "b.example/open", 200, "evt_unverified")

	s.setFailing(true)
	s.deliver(0, books, 400, "evt_retried")
	s.deliver(0, games, 400, "evt_moved")
	s.setFailing(false)
	r.mustRun(t, "events", "retry", "evt_retried", "--reason", "fixed", "--yes")
	s.deliver(0, books, 200, "evt_retried")
	s.deliver(0, books, 200, "evt_moved")
	s.deliver(0, books, 200, "evt_moved")

	s.deliver(0, books, 200, "evt_tested")
	s.replicas[0].send(t, func(at string) *http.Request {
		req := stripeRequest(at, `{"id":"evt_tested"}`, tenantSecret)
		req.URL.Path = "/hooks/main"
		req.Header.Set("Oncegate-Test", "true")
		return req
	}, 200)

	s.deliver(0, games, 200, "evt_retried")
	s.wantSkips(skip("evt_retried", books, games))
}
