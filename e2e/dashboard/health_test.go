package dashboard

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/go-rod/rod"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestHealth causes each kind of failure on real servers. The failure must appear in the
// output and exit status of `oncegate status`, in the dashboard and in a notification. Once
// the cause is fixed, all of them must report the recovery.
func TestHealth(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	// The scenarios mostly wait for notifications, so run all at once regardless of -parallel.
	var all sync.WaitGroup
	for name, scenario := range map[string]func(*site){
		"bypassed":                     testBypassed,
		"probe blocked":                testProbeBlocked,
		"signatures failing":           testSignaturesFailing,
		"verified deliveries rejected": testVerifiedRejected,
		"store unreachable":            testStoreUnreachable,
		"app unreachable":              testAppUnreachable,
		"signature header removed":     testHeaderRemoved,
		"every event fails":            testEveryEventFails,
		"failed during a store outage": testFailedDuringOutage,
		"held":                         testHeld,
		"dead":                         testDead,
		"junk is not a failure":        testJunk,
		"buyers at the webhook's URL":  testBuyers,
		"failing channel":              testFailingChannel,
	} {
		all.Go(func() { t.Run(name, func(t *testing.T) { scenario(newSite(t, browser)) }) })
	}
	all.Wait()
}

func testBypassed(s *site) {
	include := testenv.Dir(s.t) + "/oncegate.conf"
	s.write(include, "")
	front := testenv.Nginx(s.t, func(listen, _ string) string {
		return fmt.Sprintf("server { listen %s; include %s; location / { proxy_pass %s; } }", listen, include, s.app.URL)
	})
	setInclude := func(text string) {
		s.write(include, text)
		front.Signal(s.t, syscall.SIGHUP)
	}
	s.start("", harness.StripeRoute)
	protect := fmt.Sprintf("location ~* webhook { proxy_pass %s; proxy_set_header Host $http_host; }", s.gate.URL)
	setInclude(protect)
	s.reconfigure("routes:", "probe_interval: 2s\npublic_url: "+front.URL+"\nroutes:")
	s.waitForStatus(func(text string, _ int) bool { return strings.HasPrefix(text, "Nothing needs attention") }) // a probe has arrived
	s.confirmProtected()

	setInclude("") // as a hosting panel does when it rewrites the site
	s.wantFailure("bypassed")
	setInclude(protect)
	s.wantRecovery("bypassed")
}

func testProbeBlocked(s *site) {
	front := testenv.Nginx(s.t, func(listen, _ string) string {
		return fmt.Sprintf("server { listen %s; location ~* webhook { allow 192.0.2.1; deny all; } }", listen)
	})
	s.start("probe_interval: 2s\npublic_url: "+front.URL, harness.StripeRoute)
	s.wantWarning("could not check")
}

func testSignaturesFailing(s *site) {
	const wrong = "whsec_of_another_endpoint_entirely"
	s.start("", strings.Replace(harness.StripeRoute, harness.Secret, wrong, 1))
	s.waitForState("not yet confirmed")
	s.gate.deliver(order(1), "unverified")
	s.wantWarning("Unverified requests were rejected")
	for range 2 { // the provider's retries
		time.Sleep(31 * time.Second)
		s.gate.deliver(order(1), "unverified")
	}
	s.wantFailure("signatures")
	s.reconfigure(wrong, harness.Secret)
	s.deliverUntilAccepted(order(1))
	s.wantRecovery("signatures")
}

func testHeaderRemoved(s *site) {
	s.start("", harness.StripeRoute)
	include := testenv.Dir(s.t) + "/headers.conf"
	s.write(include, "")
	front := testenv.Nginx(s.t, func(listen, _ string) string {
		return fmt.Sprintf("server { listen %s; location / { proxy_pass %s; proxy_set_header Host $http_host; include %s; } }", listen, s.gate.URL, include)
	})
	s.reconfigure("routes:", "probe_interval: 2s\npublic_url: "+front.URL+"\nroutes:")
	s.confirmProtected()
	s.write(include, `proxy_set_header Stripe-Signature "";`)
	front.Signal(s.t, syscall.SIGHUP)
	s.wantFailure("public_url")
	s.tab.shows("Stripe-Signature")
	s.write(include, "")
	front.Signal(s.t, syscall.SIGHUP)
	s.wantRecovery("public_url")
}

func testEveryEventFails(s *site) {
	s.start("", harness.StripeRoute+"    on_unknown: retry\n")
	s.confirmProtected()
	for n := range 20 {
		s.gate.deliver(faultyOrder(100+n, "database down"), "failed")
	}
	s.wantWarning("20 events are waiting for a retry")
	s.tab.waitFor("Unfinished 20")
}

// testFailedDuringOutage uses GitHub, which never retries. The route has the name that the helpers
// expect.
func testFailedDuringOutage(s *site) {
	postgres := testenv.Postgres(s.t)
	var databaseDown atomic.Bool
	app := harness.NewApp(s.t, testenv.Port(s.t), func(*harness.Request) harness.Reply {
		if databaseDown.Load() {
			return harness.Reply{Status: http.StatusInternalServerError}
		}
		return harness.Reply{Status: http.StatusOK}
	})
	route := strings.Replace(harness.StripeRoute, "provider: stripe", "provider: github", 1)
	s.start("store: "+postgres.URL(postgres.Database(s.t)), route+"    mode: inbox\n    app_limit: 5s\n    upstream: "+app.URL+"\n")
	push := func(id string) harness.Delivery {
		body := fmt.Appendf(nil, `{"after":%q}`, id)
		mac := hmac.New(sha256.New, []byte(harness.Secret))
		mac.Write(body)
		return harness.Delivery{Body: body, Header: http.Header{
			"Content-Type": {"application/json"}, "X-Github-Event": {"push"}, "X-Github-Delivery": {id},
			"X-Hub-Signature-256": {fmt.Sprintf("sha256=%x", mac.Sum(nil))},
		}}
	}
	postgres.Stop(s.t)
	s.gate.deliver(push("evt_handled"), "unclaimed")
	databaseDown.Store(true)
	s.gate.deliver(push("evt_failed"), "unclaimed")
	databaseDown.Store(false)
	postgres.Start(s.t)

	s.wantFailure("held")
	if text := s.gate.cli("events", "list", "--needs-attention"); !strings.Contains(text, "evt_failed") || strings.Contains(text, "evt_handled") {
		s.t.Errorf("only the event that failed should need attention: %s", text)
	}
	s.gate.deliver(push("evt_handled"), "replay")
	s.gate.deliver(push("evt_failed"), "accepted")
	s.wantRecovery("held")
}

func testVerifiedRejected(s *site) {
	s.start("", harness.StripeRoute)
	s.confirmProtected()
	asText := func() harness.Delivery {
		d := order(2)
		d.Header.Set("Content-Type", "text/plain")
		return d
	}
	s.gate.deliver(asText(), "")
	s.wantFailure("rejected")
	s.tab.follow("View rejections")
	s.tab.waitFor("1 verified delivery was rejected")
	s.tab.shows("content_types")
	s.tab.check()
	s.tab.picture("rejected")
	s.tab.follow("Overview")
	s.reconfigure("provider: stripe", "provider: stripe\n    content_types: [text/plain]")
	s.deliverUntilAccepted(asText())
	s.wantRecovery("rejected")
}

func testStoreUnreachable(s *site) {
	postgres := testenv.Postgres(s.t)
	s.start("store: "+postgres.URL(postgres.Database(s.t)), harness.StripeRoute)
	s.confirmProtected()
	postgres.Stop(s.t)
	s.wantFailure("store")
	s.tab.shows("The store is unavailable", "Do not restart oncegate")
	postgres.Start(s.t)
	s.wantRecovery("store")
}

func testAppUnreachable(s *site) {
	s.start("", harness.StripeRoute)
	s.confirmProtected()
	s.app.Stop(s.t)
	s.gate.deliver(order(2), "unreached")
	s.wantWarning("The app is unreachable")
	s.app.Start(s.t)
	s.gate.deliver(order(2), "fresh")
	s.tab.waitFor("Nothing needs attention")
}

const holdingRoute = harness.StripeRoute + "    on_unknown: hold\n"

func testHeld(s *site) {
	s.start("", holdingRoute)
	s.confirmProtected()
	s.gate.deliver(faultyOrder(2, "database down"), "failed")
	s.wantFailure("held")
	s.retryInDashboard()
	s.wantRecovery("held")
}

func testDead(s *site) {
	s.start("", harness.StripeRoute+"    mode: inbox\n    give_up_after: {tries: 1}\n")
	s.confirmProtected()
	s.gate.deliver(faultyOrder(2, "database down"), "accepted")
	s.wantFailure("dead")
	s.retryInDashboard()
	s.wantRecovery("dead")
}

func testJunk(s *site) {
	s.start("", holdingRoute)
	s.confirmProtected()
	garbled := order(1)
	garbled.Header.Set("Stripe-Signature", "' OR 1=1 --")
	for range 10 {
		s.gate.deliver(harness.Delivery{Header: http.Header{}, Body: []byte("<?php phpinfo();")}, "unverified")
		s.gate.deliver(garbled, "unverified")
		s.gate.deliver(forged(), "unverified")
		response, err := http.Get(s.gate.URL + harness.WebhookPath + "?file=../../.env")
		if err != nil {
			s.t.Fatal(err)
		}
		response.Body.Close()
	}
	s.tab.waitFor("Rejected 40")
	s.tab.shows("stripe protected")
	if text, code := s.status(); code != 0 {
		s.t.Errorf("after junk, status exited with %d:\n%s", code, text)
	}
	// To show that the invalid requests caused no notification, cause a real failure and wait for
	// its notification. Any earlier notification has arrived by then.
	s.gate.deliver(faultyOrder(2, "database down"), "failed")
	s.wantFailure("held")
	for _, n := range s.channel.received() {
		if slices.ContainsFunc(n.Problems, func(p problem) bool { return p.Kind != "held" && !p.Warning }) {
			s.t.Errorf("junk caused the notification %+v", n)
		}
	}
}

func testFailingChannel(s *site) {
	s.channel.broken.Store(true)
	s.start("", holdingRoute)
	s.gate.deliver(faultyOrder(2, "database down"), "failed")
	s.waitForProblem("notify")
	s.tab.waitFor("Notifications failing")
	if text := s.tab.text(); strings.Contains(text, channelSecret) {
		s.t.Errorf("the dashboard reveals the channel's URL: %s", text)
	}
	s.channel.broken.Store(false)
	s.wantFailure("held") // oncegate retries the notification that it could not send
	s.retryInDashboard()
	s.waitForState("protected")
}

// A site is a PHP app with its own oncegate, notification channel and browser tab. The tab
// stays on the overview, and relies on live updates.
type site struct {
	t       *testing.T
	browser *rod.Browser
	app     *phpShop
	channel *channel
	gate    *gate // set by start
	tab     *tab  // set by start
}

func newSite(t *testing.T, browser *rod.Browser) *site {
	return &site{t: t, browser: browser, app: newPHPShop(t, 1), channel: newChannel(t)}
}

// start starts oncegate with extra top-level settings and the given routes, and logs in.
func (s *site) start(settings, routes string) {
	top := fmt.Sprintf("namespace: shop\nadmin_tokens: {ops: {token: %s}}\nnotify: [%q]\n%s", token, s.channel.url, settings)
	s.gate = &gate{binary.Serve(s.t, harness.Config{Upstream: s.app.URL, Top: top, Routes: routes}), s.t}
	s.tab = s.gate.tab(s.browser, "alice", "/")
}

func (s *site) write(file, text string) {
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// reconfigure replaces text in oncegate's configuration, and restarts oncegate.
func (s *site) reconfigure(old, replacement string) {
	text, err := os.ReadFile(s.gate.File)
	if err != nil {
		s.t.Fatal(err)
	}
	s.gate.Stop(s.t)
	s.write(s.gate.File, strings.Replace(string(text), old, replacement, 1))
	s.gate.Start(s.t)
}

func (s *site) deliverUntilAccepted(d harness.Delivery) {
	s.t.Helper()
	testenv.EventuallyWithin(s.t, waitLimit, "a delivery to be accepted", func() bool { return s.gate.send(harness.WebhookPath, d).OK() })
}

func (s *site) confirmProtected() {
	s.t.Helper()
	s.deliverUntilAccepted(order(1))
	s.waitForState("protected")
}

func (s *site) retryInDashboard() {
	s.tab.follow("Review events")
	s.tab.waitFor("500 SQLSTATE[HY000] [2002] Connection refused")
	s.tab.follow("Resolve all 1")
	s.tab.follow("It did not: retry")
	s.tab.confirm("the database is back")
	s.tab.follow("Back to the overview")
}

// status returns the output of `oncegate status`, on one line, and its exit status.
func (s *site) status(flags ...string) (text string, code int) {
	cmd := exec.Command(binary.Path(s.t), append([]string{"status", "--config", s.gate.File}, flags...)...)
	out, err := cmd.Output()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return strings.Join(strings.Fields(string(out)), " "), cmd.ProcessState.ExitCode()
}

// waitForStatus runs `oncegate status` until accept returns true for its result.
func (s *site) waitForStatus(accept func(text string, code int) bool, flags ...string) {
	s.t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(2 * time.Second) {
		text, code := s.status(flags...)
		if accept(text, code) {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("status still exits with %d and prints: %s", code, text)
		}
	}
}

// waitForState waits until the route has the given state and nothing needs attention.
func (s *site) waitForState(label string) {
	s.t.Helper()
	s.waitForStatus(func(text string, code int) bool { return code == 0 && strings.Contains(text, "stripe "+label) })
	s.tab.waitFor("stripe " + label)
	s.tab.waitUntil("the alarm to end", func() bool { return s.tab.count(".verdict.bad, .is-failing") == 0 })
}

// exitStatus returns the exit status of `oncegate status` for the given kind of failure.
func exitStatus(kind string) int {
	if kind == "store" {
		return 4
	}
	return 1
}

// waitForProblem waits until `oncegate status` fails with the given kind of problem.
func (s *site) waitForProblem(kind string) (found problem) {
	s.t.Helper()
	s.waitForStatus(func(text string, code int) bool {
		var report struct {
			Problems []problem
			Routes   []struct{ Problems []problem }
		}
		if json.Unmarshal([]byte(text), &report) != nil || len(report.Routes) != 1 {
			return false
		}
		found = failureOf(append(report.Problems, report.Routes[0].Problems...), kind)
		return code == exitStatus(kind) && found.NextStep != ""
	}, "--json")
	return found
}

// wantFailure checks that status, the dashboard and a notification all report the given kind
// of problem, with the same advice.
func (s *site) wantFailure(kind string) {
	s.t.Helper()
	advice := s.waitForProblem(kind).NextStep
	if text, code := s.status(); code != exitStatus(kind) || !strings.Contains(text, "stripe failing") || !strings.Contains(text, advice) {
		s.t.Errorf("status exited with %d, want %d, a failing route and %q:\n%s", code, exitStatus(kind), advice, text)
	}
	s.tab.waitFor(strings.ReplaceAll(advice, "`", ""))
	s.tab.waitFor("stripe failing") // some problems first appear as warnings
	if s.tab.count(".verdict.bad") != 1 {
		s.t.Errorf("the headline does not report a failure: %s", s.tab.text())
	}
	s.tab.picture("failing-" + kind)
	testenv.EventuallyWithin(s.t, waitLimit, "a notification about "+kind, func() bool {
		return slices.ContainsFunc(s.channel.received(), func(n notification) bool { return failureOf(n.Problems, kind).NextStep == advice })
	})
}

// wantWarning waits until status and the dashboard show a warning, and no failure.
func (s *site) wantWarning(warning string) {
	s.t.Helper()
	s.waitForStatus(func(text string, code int) bool { return code == 0 && strings.Contains(text, warning) })
	s.tab.waitFor(warning)
}

func (s *site) wantRecovery(kind string) {
	s.t.Helper()
	s.waitForState("protected")
	testenv.EventuallyWithin(s.t, waitLimit, "a notification of recovery from "+kind, func() bool {
		return slices.ContainsFunc(s.channel.received(), func(n notification) bool { return failureOf(n.Resolved, kind) != problem{} })
	})
}

type problem struct {
	Kind     string
	Warning  bool
	NextStep string `json:"next_step"`
}

// failureOf returns the first problem of the given kind that is not a warning, or the zero value
// if there is none.
func failureOf(problems []problem, kind string) problem {
	for _, p := range problems {
		if p.Kind == kind && !p.Warning {
			return p
		}
	}
	return problem{}
}

type notification struct{ Problems, Resolved []problem }

// channelSecret is the path of a channel's URL. Services such as Slack treat it as a password.
const channelSecret = "T0-SECRET-PATH"

// A channel is an HTTP server that receives notifications.
type channel struct {
	url    string
	broken atomic.Bool // respond with 500

	mu       sync.Mutex
	messages []notification
}

func newChannel(t *testing.T) *channel {
	c := &channel{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var n notification
		body, err := io.ReadAll(r.Body)
		if err != nil || json.Unmarshal(body, &n) != nil || c.broken.Load() {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		for _, private := range []string{"whsec_", "evt_", "SQLSTATE[HY000]", channelSecret} {
			if strings.Contains(string(body), private) {
				t.Errorf("a notification contains %q: %s", private, body)
			}
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.messages = append(c.messages, n)
	}))
	t.Cleanup(server.Close)
	c.url = server.URL + "/" + channelSecret
	return c
}

func (c *channel) received() []notification {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.messages)
}
