package agent

import (
	"bytes"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/agent"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// An outboxSite is a site with servers of its own, which a test can break.
type outboxSite struct {
	*site
	mode             agent.Mode
	kind             database
	smtp, tenantSMTP *mailServer
	redis            *testenv.RedisServer
}

// An outboxSetup is a combination on which to run a test.
type outboxSetup struct {
	mode agent.Mode
	kind database
}

// onOutboxSites runs test on a new site for each of the sample's setups, or with -whole for
// every database and each of its modes.
func onOutboxSites(t *testing.T, sample []outboxSetup, test func(*testing.T, *outboxSite)) {
	t.Parallel()
	for _, kind := range databases {
		for _, mode := range kind.modes() {
			if setup := (outboxSetup{mode, kind}); *whole || slices.Contains(sample, setup) {
				t.Run(string(mode)+" on "+string(kind), func(t *testing.T) {
					t.Parallel()
					test(t, newOutboxSite(t, setup))
				})
			}
		}
	}
}

func newOutboxSite(t *testing.T, setup outboxSetup) *outboxSite {
	t.Helper()
	s := &outboxSite{mode: setup.mode, kind: setup.kind, redis: testenv.Redis(t)}
	started := make(chan struct{})
	defer close(started)
	reach := func(at point) {
		<-started
		if action := s.record(&at); action != nil {
			action(at)
		}
	}
	s.smtp = newMailServer(t, reach)
	s.tenantSMTP = newMailServer(t, reach)
	api := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		reach(point{Event: r.URL.Path[1:], Name: "called"})
	}))
	t.Cleanup(api.Close)
	s.site = newSite(t, siteOptions{database: setup.kind, env: map[string]string{
		"API_URL": api.URL, "MAIL_PORT": s.smtp.port, "TENANT_MAIL_PORT": s.tenantSMTP.port, "REDIS_URL": s.redis.URL,
		"SEPARATE_DB_URL": servers.Postgres(t).URL(servers.Postgres(t).Database(t)),
	}})
	return s
}

// outboxEvent returns an event whose handler performs steps from testdata/overlay/handlers/outbox.php.
func outboxEvent(steps ...any) harness.Event { return newEvent("outbox", steps...) }

func (s *outboxSite) redisCommand(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("redis-cli", append([]string{"-u", s.redis.URL}, args...)...).Output()
	if err != nil {
		t.Errorf("redis-cli %v: %v", args, err)
	}
	return strings.TrimSpace(string(out))
}

// jobs returns the UUIDs of the jobs that the event has pushed with the given Redis prefix.
func (s *outboxSite) jobs(t *testing.T, prefix string, e harness.Event) (uuids []string) {
	t.Helper()
	for payload := range strings.Lines(s.redisCommand(t, "LRANGE", prefix+"queues:"+e.ID, "0", "-1")) {
		var job struct{ UUID string }
		if err := json.Unmarshal([]byte(payload), &job); err != nil || job.UUID == "" {
			t.Fatalf("the job %q has no UUID: %v", payload, err)
		}
		uuids = append(uuids, job.UUID)
	}
	return uuids
}

// want checks the event's rows, and the numbers of its mails and jobs.
func (s *outboxSite) want(t *testing.T, e harness.Event, rows string, mails, jobs int) {
	t.Helper()
	gotRows := s.entries(t, e)
	gotMails := len(s.smtp.mails(e))
	gotJobs := len(s.jobs(t, "", e))
	if gotRows != rows || gotMails != mails || gotJobs != jobs {
		t.Errorf("got the rows %q, %d mails and %d jobs; want %q, %d and %d, for %s", gotRows, gotMails, gotJobs, rows, mails, jobs, e.Body)
	}
}

func (s *site) awaitEmptyOutbox(t *testing.T) {
	t.Helper()
	testenv.Eventually(t, "the outbox is empty", func() bool { return s.query(t, "SELECT id FROM oncegate_outbox") == "" })
}

// tryCommand runs a command against the gate's store, and returns its output and exit status.
func (g *gate) tryCommand(t *testing.T, args ...string) (string, int) {
	t.Helper()
	cmd := exec.Command(binary.Path(t), append(args, "--config", g.File)...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// awaitUnsent waits until `oncegate outbox` lists n items.
func (g *gate) awaitUnsent(t *testing.T, n int) (o admin.Outbox) {
	t.Helper()
	testenv.Eventually(t, "the outbox lists "+strconv.Itoa(n)+" items", func() bool {
		time.Sleep(time.Second) // each poll starts a process
		o = admin.Outbox{}
		out, _ := g.tryCommand(t, "outbox", "--json")
		if err := json.Unmarshal([]byte(out), &o); err != nil && out != "" {
			t.Fatalf("oncegate outbox printed %q", out)
		}
		return o.Unsent == n
	})
	return o
}

func wantOK(t *testing.T, response harness.Response) {
	t.Helper()
	if !response.OK() {
		t.Fatalf("got %v, want a success", response)
	}
}

// A mailState is how a mailServer treats new connections.
type mailState int

const (
	mailUp       mailState = iota
	mailDown               // closes the connection
	mailRefusing           // refuses every recipient
	mailSilent             // sends nothing until the state changes
)

// A receivedMail is a message that a mailServer has accepted.
type receivedMail struct {
	header     mail.Header
	text       string
	recipients int
}

// A mailServer is an SMTP server. It reports the [point] "mailed" before it confirms a message.
type mailServer struct {
	port  string
	reach func(point)

	mu       sync.Mutex // guards the fields below
	state    mailState
	changed  chan struct{}
	received map[string][]receivedMail // by subject, which is an event's ID
}

func newMailServer(t *testing.T, reach func(point)) *mailServer {
	m := &mailServer{reach: reach, changed: make(chan struct{}), received: map[string][]receivedMail{}}
	_, m.port, _ = strings.Cut(serveTCP(t, m.serve), ":")
	t.Cleanup(func() { m.set(mailDown) })
	return m
}

func (m *mailServer) set(state mailState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = state
	close(m.changed)
	m.changed = make(chan struct{})
}

func (m *mailServer) mails(e harness.Event) []receivedMail {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.received[e.ID])
}

// silence is the event for which a silent mailServer reports a point for each connection.
var silence = harness.Event{ID: "silence"}

func (m *mailServer) serve(conn net.Conn) {
	m.mu.Lock()
	state, changed := m.state, m.changed
	m.mu.Unlock()
	switch state {
	case mailDown:
		return
	case mailSilent:
		m.reach(point{Event: silence.ID, Name: "connected"})
		<-changed
	}
	client := textproto.NewConn(conn)
	recipients := 0
	for reply := "220 ready"; client.PrintfLine("%s", reply) == nil; {
		command, err := client.ReadLine()
		reply = "250 ok"
		switch verb, _, _ := strings.Cut(command, " "); {
		case err != nil:
			return
		case verb == "RCPT" && state == mailRefusing:
			reply = "550 no such user"
		case verb == "RCPT":
			recipients++
		case verb == "DATA":
			if m.receive(client, recipients) != nil {
				return
			}
			recipients = 0
		case verb == "QUIT":
			reply = "221 bye"
		}
	}
}

func (m *mailServer) receive(client *textproto.Conn, recipients int) error {
	client.PrintfLine("354 continue")
	text, err := client.ReadDotBytes()
	if err != nil {
		return err
	}
	message, err := mail.ReadMessage(bytes.NewReader(text))
	if err != nil {
		return err
	}
	event := message.Header.Get("Subject")
	m.mu.Lock()
	m.received[event] = append(m.received[event], receivedMail{message.Header, string(text), recipients})
	m.mu.Unlock()
	if pid, err := strconv.Atoi(message.Header.Get("X-Pid")); err == nil {
		m.reach(point{Event: event, Name: "mailed", PID: pid})
	}
	return nil
}
