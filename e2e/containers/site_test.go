package containers

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// These addresses exist only in the tests' network namespace.
const (
	hostIP     = "198.51.100.1"
	visitorIP  = "203.0.113.7"
	providerIP = "192.0.2.9"
	balancerIP = "10.0.0.9"
)

func TestMain(m *testing.M) {
	engine := flag.Bool("engine", false, "the script named run has started Docker")
	flag.Parse()
	if !*engine {
		log.Fatal(`run these tests with "make long SUITE=containers"`)
	}
	for _, ip := range []string{hostIP, visitorIP, providerIP, balancerIP} {
		if out, err := exec.Command("ip", "address", "replace", ip, "dev", "lo").CombinedOutput(); err != nil {
			log.Fatalf("ip: %v: %s", err, out)
		}
	}
	m.Run()
}

// A site is a Laravel or Express project next to a clone of this repository.
type site struct {
	dir, name     string
	scheme        string
	host          string // the Host header, if it is not hostIP
	port          int    // published on hostIP
	dashboardPort int    // replaces the guides' published port 9181
	balanced      bool   // clients connect through a load balancer that handles TLS
	// lag is how long a proxy may keep, or begin to use, an outdated list of containers.
	lag time.Duration
	// exec is the start of a command that runs in oncegate's container, and logs prints its log.
	exec, logs string

	alone    map[string]string // the pages without oncegate, by path
	events   int               // how many events the provider has created
	notified testenv.Buffer
}

// sites numbers the sites, for their ports. Nothing else listens in the namespace.
var sites atomic.Int32

// newSite copies a project from testdata. The app's variables are in app.env, and Compose's in .env.
func newSite(t *testing.T, project string) *site {
	s := &site{scheme: "http", port: 8000 + int(sites.Add(1))}
	s.dashboardPort = s.port + 2000
	s.name = fmt.Sprint(project, s.port)
	parent := testenv.Dir(t)
	s.dir = filepath.Join(parent, s.name)
	must(t, os.CopyFS(s.dir, os.DirFS("testdata/"+project)))
	must(t, os.CopyFS(parent+"/oncegate/deploy", os.DirFS("../../deploy")))
	const secret = "STRIPE_WEBHOOK_SECRET=" + harness.Secret
	s.add(t, ".env", secret, fmt.Sprint("APP_PORT=", s.port))
	s.add(t, "app.env", secret, "APP_KEY="+harness.AppKey(), "DB_DATABASE=/app/storage/shop.db")
	return s
}

// containerLogs matches the logs of every site, because Docker names them after random IDs.
const containerLogs = "/var/lib/docker/containers/*/*-json.log"

// cleanUp runs a command when the test ends, after printing the log of a failed test. The test
// fails if a container reports a panic.
func (s *site) cleanUp(t *testing.T, command string) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.try(s.logs))
		}
		s.run(t, command)
	})
	testenv.WatchLogs(t, containerLogs)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%q is missing from:\n%s", text, got)
		}
	}
}

// readGuide returns the code blocks in one section of containers.md, by language.
func readGuide(t *testing.T, heading string) map[string][]string {
	t.Helper()
	return readSection(t, "containers.md", heading)
}

// readSection returns the code blocks between a heading of the named guide and the next one.
func readSection(t *testing.T, guide, heading string) map[string][]string {
	t.Helper()
	text, err := os.ReadFile("../../docs/guides/" + guide)
	must(t, err)
	_, section, found := strings.Cut(string(text), "## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", guide, heading)
	}
	section, _, _ = strings.Cut(section, "\n##")
	blocks := map[string][]string{}
	for _, m := range regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```").FindAllStringSubmatch(section, -1) {
		blocks[m[1]] = append(blocks[m[1]], m[2])
	}
	return blocks
}

// emergencyStop returns the guide's variable that turns oncegate off, as NAME=VALUE.
func emergencyStop(t *testing.T) string {
	t.Helper()
	return strings.TrimSpace(readGuide(t, "Stop in an emergency")["ini"][0])
}

// try runs a script in the project's folder.
func (s *site) try(script string) (string, error) {
	// On a busy machine, the runtime can hang while it creates a container.
	ctx, cancel := context.WithTimeout(context.Background(), 3*testenv.WaitLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", script)
	cmd.Dir = s.dir
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *site) run(t *testing.T, script string) string {
	t.Helper()
	out, err := s.try(script)
	if err != nil {
		t.Fatalf("the script failed:\n%s\n%s%v", script, out, err)
	}
	return out
}

// inside returns a command that runs a script in oncegate's container.
func (s *site) inside(script string) string { return s.exec + " sh -ec '" + script + "'" }

// waitFor repeats a command until its output contains text.
func (s *site) waitFor(t *testing.T, command, text string) {
	t.Helper()
	var out string
	defer func() { wantTexts(t, out, text) }()
	testenv.Eventually(t, command, func() bool {
		out, _ = s.try("sleep 1; " + command)
		return strings.Contains(out, text)
	})
}

// add appends lines to a file, which it creates if necessary.
func (s *site) add(t *testing.T, name string, lines ...string) {
	f, err := os.OpenFile(filepath.Join(s.dir, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	must(t, err)
	defer f.Close()
	_, err = fmt.Fprintln(f, strings.Join(lines, "\n"))
	must(t, err)
}

func (s *site) replace(t *testing.T, name, from, to string) {
	t.Helper()
	file := filepath.Join(s.dir, name)
	text, err := os.ReadFile(file)
	must(t, err)
	wantTexts(t, string(text), from)
	must(t, os.WriteFile(file, []byte(strings.Replace(string(text), from, to, 1)), 0o644))
}

func (s *site) url() string { return fmt.Sprintf("%s://%s:%d", s.scheme, hostIP, s.port) }

// relay returns an address at which containers can reach a server.
func relay(t *testing.T, server string) string {
	port := fmt.Sprint(testenv.Port(t))
	address := net.JoinHostPort(hostIP, port)
	ready := func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	args := []string{"TCP-LISTEN:" + port + ",fork,backlog=99,bind=" + hostIP, "TCP:" + server}
	testenv.Run(t, testenv.Command{Name: "relay", Path: "/usr/bin/socat", Args: args, Ready: ready})
	return address
}

// notifications adapts the guide's variables for notifications and the public URL to the site.
func (s *site) notifications(t *testing.T, variables string) string {
	listener, err := net.Listen("tcp", hostIP+":0")
	must(t, err)
	record := func(_ http.ResponseWriter, r *http.Request) { io.Copy(&s.notified, r.Body) }
	channel := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(record)}}
	channel.Start()
	t.Cleanup(channel.Close)
	return strings.NewReplacer("https://hooks.slack.com", channel.URL, "https://shop.example", s.url()).Replace(variables)
}

// do sends a request from the client with the given address.
func (s *site) do(client string, r *http.Request) harness.Response {
	if s.host != "" {
		r.Host = s.host
	}
	if s.balanced {
		r.Host = "shop.example"
		r.Header.Set("X-Forwarded-For", client)
		r.Header.Set("X-Forwarded-Proto", "https")
		client = balancerIP
	}
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	return harness.NewSenderOver(&http.Client{
		Timeout:       testenv.WaitLimit / 2,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
	}).Do(r)
}

// page returns the status of a page, followed by its redirect or, if it is a success, its body.
func (s *site) page(path string) string {
	r, _ := http.NewRequest(http.MethodGet, s.url()+path, nil)
	got := s.do(visitorIP, r)
	switch {
	case got.Err != nil:
		return got.Err.Error()
	case got.OK():
		return fmt.Sprintf("%d %s", got.Status, got.Body)
	}
	return fmt.Sprintf("%d %s", got.Status, got.Header.Get("Location"))
}

var (
	// ordinaryPages include redirects by Laravel (/account) and nginx (/docs), and a page that is
	// only for local clients.
	ordinaryPages = []string{"/", "/missing", "/account", "/docs", "/link", "/address", "/local"}
	// allPages adds URLs that resemble the webhook's. They take its way through oncegate, and so
	// show what its handler sees.
	allPages = slices.Concat(ordinaryPages, []string{"/link?/stripe/webhook", "/address?/stripe/webhook", "/local?/stripe/webhook"})
)

func (s *site) waitForPages(t *testing.T) {
	t.Helper()
	testenv.Eventually(t, "the home page works", func() bool { return s.page("/") == "200 shop" })
}

// recordAlone saves the pages of a site that has no oncegate, and shows that it repeats events.
func (s *site) recordAlone(t *testing.T) {
	t.Helper()
	s.waitForPages(t)
	s.alone = map[string]string{}
	for _, path := range allPages {
		s.alone[path] = s.page(path)
	}
	t.Log("without oncegate:", s.alone)
	wantTexts(t, s.alone["/address"], visitorIP)
	if s.balanced || s.scheme == "https" {
		wantTexts(t, s.alone["/link"], "https://")
	}
	s.wantRuns(t, 2)
}

// wantDashboard opens the link that a command prints.
func (s *site) wantDashboard(t *testing.T, command string) {
	t.Helper()
	out := s.run(t, command)
	link := strings.TrimSpace(out[strings.LastIndex(out, "http://"):])
	curl := fmt.Sprintf("curl --fail --location --cookie '' --connect-to :9181::%d '%s'", s.dashboardPort, link)
	wantTexts(t, s.run(t, curl), "stripe")
}

func (s *site) wantSamePages(t *testing.T, paths []string) {
	t.Helper()
	s.waitForPages(t)
	for _, path := range paths {
		if got := s.page(path); got != s.alone[path] {
			t.Fatalf("%s: got %q, want %q as without oncegate", path, got, s.alone[path])
		}
	}
}

func (s *site) newEvent() harness.Event {
	s.events++
	return harness.NewEvent(s.events)
}

func (s *site) deliver(client, path string, e harness.Event) harness.Response {
	r, _ := http.NewRequest(http.MethodPost, s.url()+path, strings.NewReader(string(e.Body)))
	r.Header = e.Delivery().Header
	return s.do(client, r)
}

func (s *site) wantPayments(t *testing.T, e harness.Event, n int) {
	t.Helper()
	if got, want := s.page("/payments/"+e.ID), fmt.Sprint("200 ", n); got != want {
		t.Errorf("status and payments for %s: got %s, want %s", e.ID, got, want)
	}
}

// wantRuns delivers a new event twice, and checks how often it takes effect.
func (s *site) wantRuns(t *testing.T, n int) harness.Event {
	t.Helper()
	e := s.newEvent()
	for range 2 {
		if got := s.deliver(providerIP, harness.WebhookPath, e); !got.OK() {
			t.Fatalf("delivery: got %v, want a success", got)
		}
	}
	s.wantPayments(t, e, n)
	return e
}

// wantDuplicatesStopped also tries other URLs of the handler. It returns an event that is done.
func (s *site) wantDuplicatesStopped(t *testing.T) harness.Event {
	t.Helper()
	e := s.wantRuns(t, 1)
	for _, path := range []string{"/stripe/webhook/", "/index.php/stripe/webhook", "/stripe/%77ebhook"} {
		s.deliver(providerIP, path, e)
	}
	s.wantPayments(t, e, 1)
	return e
}

func (s *site) wantReplay(t *testing.T, e harness.Event) {
	t.Helper()
	if got := s.deliver(providerIP, harness.WebhookPath, e); got.Result() != "replay" {
		t.Errorf("duplicate: got %v, want a replay", got)
	}
}

// wantRejected checks that a client's new event gets a status and has no effect.
func (s *site) wantRejected(t *testing.T, client string, status int) {
	t.Helper()
	e := s.newEvent()
	if got := s.deliver(client, harness.WebhookPath, e); got.Status != status {
		t.Errorf("delivery: got %v, want status %d", got, status)
	}
	s.wantPayments(t, e, 0)
}

// waitForGate waits until oncegate responds through the site's port.
func (s *site) waitForGate(t *testing.T) {
	t.Helper()
	s.waitForPages(t)
	lastFailure := time.Now()
	testenv.Eventually(t, "oncegate responds", func() bool {
		r, _ := http.NewRequest(http.MethodOptions, s.url()+"/oncegate-ping", nil)
		r.Header.Set("Oncegate-Probe", "ping")
		if s.do(providerIP, r).Result() != "probe" {
			lastFailure = time.Now()
			return false
		}
		return time.Since(lastFailure) >= s.lag
	})
}

func (s *site) wantOnlyWebhooksToFail(t *testing.T) {
	t.Helper()
	s.waitForGate(t)
	s.wantSamePages(t, allPages)
	s.wantRejected(t, providerIP, http.StatusServiceUnavailable)
}

// wantTurnedOff checks that oncegate runs, but lets duplicates reach the app.
func (s *site) wantTurnedOff(t *testing.T) {
	t.Helper()
	s.waitForGate(t)
	s.wantSamePages(t, allPages)
	s.wantRuns(t, 2)
}

func (s *site) wantNoNotification(t *testing.T) {
	t.Helper()
	if got := s.notified.String(); got != "" {
		t.Errorf("a healthy site sent a notification: %s", got)
	}
}

func (s *site) waitForNotification(t *testing.T, text string) {
	t.Helper()
	testenv.Eventually(t, "a notification mentions "+text, func() bool { return strings.Contains(s.notified.String(), text) })
}

// testBesideNginx checks an oncegate that runs in nginx's container. It leaves oncegate stopped.
func (s *site) testBesideNginx(t *testing.T) {
	listeners := s.run(t, s.inside("netstat -ltn"))
	wantTexts(t, listeners, "127.0.0.1:9178", "127.0.0.1:9179", "127.0.0.1:9181")

	done := s.wantDuplicatesStopped(t)
	s.run(t, s.inside("kill -KILL $(pidof oncegate)"))
	s.waitForGate(t)
	s.wantReplay(t, done)

	s.run(t, s.inside("kill $(pidof oncegate); while pidof oncegate; do sleep 0.2; done; nginx -s reload"))
	s.wantSamePages(t, ordinaryPages)
	s.wantRejected(t, providerIP, http.StatusBadGateway)
}

// These texts are from status and doctor.
const (
	readyToEnforce = "is ready to enforce"
	protected      = "1 protected"
	agentWorks     = "the agent is loaded"
)
