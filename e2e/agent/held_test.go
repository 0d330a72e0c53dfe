package agent

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// inEachMode runs a test on a new site for each of the agent's modes. With -whole, it also tries
// each database.
func inEachMode(t *testing.T, test func(*testing.T, *site, agentproto.Mode)) {
	t.Parallel()
	for _, db := range databases {
		for _, mode := range db.modes() {
			if db != postgres && !*whole {
				continue
			}
			t.Run(fmt.Sprint(mode, " on ", db), func(t *testing.T) {
				t.Parallel()
				test(t, newSite(t, siteOptions{database: db}), mode)
			})
		}
	}
}

func wantInOutput(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("the output lacks %q:\n%s", text, output)
		}
	}
}

func TestLostMarkerTableHoldsEventsInDoubt(t *testing.T) {
	inEachMode(t, func(t *testing.T, s *site, mode agentproto.Mode) {
		g := s.newGate(t, gateOptions{mode: mode})
		var events []harness.Event
		for _, statement := range []string{"DELETE FROM oncegate_markers", "DROP TABLE oncegate_markers"} {
			events = append(events, s.interrupt(t, g, "writes around a cache write", "end"))
			if response := s.deliver(t, newEvent("runs a statement", statement)); !response.OK() {
				t.Fatalf("%s got %v", statement, response)
			}
		}
		// This attempt creates the table again, and is killed before it changes anything.
		untouched := s.interrupt(t, g, "two writes", "start")

		for _, e := range events {
			if response := g.deliverUntilSettled(t, e); response.Result() != "held" {
				t.Errorf("an event whose marker was lost got %v", response)
			}
			s.checkWrites(t, e, bothWrites)
		}
		g.deliverUntilSettled(t, untouched)
		s.checkWrites(t, untouched, bothWrites)
	})
}

// onBoot makes the app run PHP code each time it starts, until remove is called.
func (s *site) onBoot(t *testing.T, code string) (remove func()) {
	file := s.root + "/config/boot.php"
	writeFile(t, file, "<?php "+code+" return [];")
	return func() {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}

// hangOnBoot is code for onBoot that waits until it is removed.
const hangOnBoot = "do { usleep(50000); clearstatcache(); } while (file_exists(__FILE__)); exit;"

// A table that is created for the first time must not look like one that has lost its markers.
func TestFailureBeforeTheMarkerTableExistsHoldsNothing(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]string{
		"bad deploy": "throw new Error();",
		"crash":      "posix_kill(getmypid(), 9);",
		"timeout":    hangOnBoot,
		// Only the delivery's first request survives. The background checks have no signature.
		"crash after the query": `
			if (!isset($_SERVER['HTTP_STRIPE_SIGNATURE']) || file_exists(storage_path('queried'))) {
				posix_kill(getmypid(), 9);
			}
			touch(storage_path('queried'));`,
	} {
		t.Run(name, func(t *testing.T) {
			inEachMode(t, func(t *testing.T, s *site, mode agentproto.Mode) {
				repair := s.onBoot(t, failure)
				g := s.startGate(t, gateOptions{mode: mode})
				e := newEvent("two writes")
				if response := g.deliver(t, e); response.OK() {
					t.Fatalf("while the app cannot start, the event got %v", response)
				}
				repair()
				g.deliverUntilSettled(t, e)
				s.checkWrites(t, e, bothWrites)
			})
		})
	}
}

func TestKillOfOncegateBeforeTheMarkerTableExistsHoldsNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	repair := s.onBoot(t, "if (isset($_SERVER['HTTP_STRIPE_SIGNATURE'])) touch(storage_path('reached'));"+hangOnBoot)
	options := gateOptions{mode: agentproto.Track, top: "lease: 10s", stateDir: testenv.DataDir(t)}
	g := s.startGate(t, options)
	e := newEvent("two writes")
	g.deliverInBackground(t, e)
	testenv.Eventually(t, "the delivery has reached PHP", func() bool {
		_, err := os.Stat(s.root + "/storage/reached")
		return err == nil
	})
	g.Kill(t)
	repair()
	s.startGate(t, options).deliverUntilSettled(t, e)
	s.checkWrites(t, e, bothWrites)
}

func TestAppThatNeedsTheWebhookToStartRunsItsFirstEvent(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	s.onBoot(t, `
		if ($_SERVER['REQUEST_URI'] !== '`+harness.WebhookPath+`' || file_get_contents('php://input') === '') {
			throw new Error();
		}`)
	g := s.startGate(t, gateOptions{mode: agentproto.Track, appLimit: testenv.WaitLimit})
	for name, via := range map[string]endpoint{"alone": s.endpoint, "through oncegate": g.endpoint} {
		if response := via.deliver(t, newEvent("two writes")); !response.OK() {
			t.Errorf("%s, the event got %v", name, response)
		}
	}
}

func TestFinishedWorkIsRecognised(t *testing.T) {
	inEachMode(t, func(t *testing.T, s *site, mode agentproto.Mode) {
		g := s.newGate(t, gateOptions{mode: mode, top: "lease: 10s", route: []string{"wait: 1s"}})
		for name, via := range map[string]endpoint{"alone": s.endpoint, "through oncegate": g.endpoint} {
			if response := via.deliver(t, newEvent("responds early")); !response.OK() || string(response.Body) != "thanks" {
				t.Errorf("%s, a handler that responds early got %v", name, response)
			}
		}

		slow := newEvent("responds early")
		_, resume := s.freezeAt(t, slow, named("end"))
		if response := g.deliver(t, slow); !response.OK() {
			t.Errorf("a handler that is still working after its response got %v", response)
		}
		g.awaitShown(t, slow, ": held;") // app_limit has passed
		resume()
		g.awaitShown(t, slow, ": done;")
		g.deliverUntilSettled(t, slow)
		s.checkWrites(t, slow, bothWrites)
	})
}

func TestInboxTracksItsAttempts(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	g := s.startGate(t, gateOptions{mode: agentproto.Track, appLimit: testenv.WaitLimit, route: []string{"mode: inbox"}})
	for handler, want := range map[string]string{"responds early": "The app processed the event", "logs and throws": ": held;"} {
		e := newEvent(handler)
		g.deliver(t, e)
		g.awaitShown(t, e, want)
	}
}

// A missing marker does not show that a tracked attempt has ended.
func TestUnansweredAttemptIsNotOvertakenBeforeAppLimit(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{database: sqlite})
	g := s.newGate(t, gateOptions{
		mode: agentproto.Track, appLimit: time.Hour, upstream: s.fastCGI,
		route: []string{"wait: 3s", "lock: {key: {json: /data/object/id}}"},
	})
	e := newEventFor("pi_shared", "two writes")
	killed := s.killAt(t, e, named("start"))
	g.deliver(t, e)
	await(t, killed)
	for want, next := range map[string]harness.Event{"settling": e, "busy": newEventFor("pi_shared", "two writes")} {
		if response := g.deliver(t, next); response.Result() != want {
			t.Errorf("got %v, want %s", response, want)
		}
	}
}

func TestTrackedRetryFollowsAQuickGatewayError(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{database: sqlite})
	g := s.newGate(t, gateOptions{mode: agentproto.Track, appLimit: time.Hour})
	untouched := s.interrupt(t, g, "two writes", "start")
	halfDone := s.interrupt(t, g, "two writes", "end")

	harness.WantSuccess(t, g.deliver(t, untouched), "fresh")
	g.deliver(t, halfDone) // finds the partial marker
	harness.WantRetryLater(t, g.deliver(t, halfDone), "held")
	s.checkWrites(t, untouched, bothWrites)
	s.checkWrites(t, halfDone, bothWrites)
}

func TestOperatorSeesWhatHeldEventsDid(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{database: sqlite})
	g := s.newGate(t, gateOptions{mode: agentproto.Track, route: []string{"store_requests: full"}})
	logged, cached := newEvent("logs and throws"), newEvent("caches and throws")
	for _, e := range []harness.Event{logged, newEvent("logs and throws"), cached} {
		g.deliver(t, e)
	}

	shown := g.awaitOutput(t, "DETAILS", "events", "show", logged.ID, "--body")
	wantInOutput(t, shown, "saved        insert entries, 1 row", "DomainException", "card 4242", "ignore_tables: [entries]")
	if plain := g.operate(t, "events", "show", logged.ID, "--json"); strings.Contains(plain, "card 4242") {
		t.Errorf("the message is shown without --body:\n%s", plain)
	}
	if strings.Contains(shown, "the app returned") {
		t.Errorf("the error page is shown:\n%s", shown)
	}
	wantInOutput(t, g.operate(t, "events", "retry", logged.ID, "--reason", "test"), "may repeat: insert entries", "nothing was changed")

	list := g.operate(t, "events", "list", "--needs-attention")
	group := regexp.MustCompile(`2 events \((.*)\):`).FindStringSubmatch(list)
	if group == nil {
		t.Fatalf("the events are not grouped:\n%s", list)
	}
	markDone := func(flags string) string {
		return g.operate(t, strings.Fields("events mark-done --until 1ms --yes --reason test "+flags)...)
	}
	wantInOutput(t, markDone("--status held"), "may need different actions")
	if out := markDone(group[1]); strings.Count(out, "now done") != 2 {
		t.Errorf("want two events to be marked as done:\n%s", out)
	}

	// Turning the agent off changes the default of on_unknown, but decides nothing.
	text, err := os.ReadFile(g.File)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, g.File, strings.Replace(string(text), "agent: track", "agent: off", 1))
	testenv.Eventually(t, "the configuration is reloaded", func() bool {
		return g.Metric(t, "oncegate_config_reloads_total", "result=done") > 0
	})
	if response := g.deliver(t, cached); response.Result() != "held" {
		t.Errorf("without the agent, a held event got %v", response)
	}
	wantInOutput(t, markDone("--status held --group any"), cached.ID+" of stripe: now done")
}

func TestFirstDeliveriesReachAgentBehindPrefix(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	laravel, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	onlyAPI := http.NewServeMux()
	onlyAPI.Handle("/api/", httputil.NewSingleHostReverseProxy(laravel))
	front := httptest.NewServer(onlyAPI)
	t.Cleanup(front.Close)
	s.url = front.URL

	for prefix, want := range map[string]int{"/": 503, "/api": 200} {
		g := s.startGate(t, gateOptions{mode: agentproto.Track, appLimit: testenv.WaitLimit, top: "agent_prefix: " + prefix})
		var responses []<-chan harness.Response
		for range 4 { // they race to create the agent's tables
			responses = append(responses, g.deliverInBackground(t, newEvent("two writes")))
		}
		for _, pending := range responses {
			if response := <-pending; response.Status != want {
				t.Errorf("with the prefix %s, a first delivery got %v, want %d", prefix, response, want)
			}
		}
	}
}
