package webhooks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestUpgradeKeepsStoredData lets one version store each kind of data, and checks that the other
// version acts on it.
func TestUpgradeKeepsStoredData(t *testing.T) {
	t.Parallel()
	type direction struct {
		name           string
		writer, reader *harness.Binary
	}
	directions, stores := []direction{{"restart", &binary, &binary}}, []string{"SQLite"}
	handovers := map[string]func(h *handover, t *testing.T, writer, reader *harness.Binary){"events": (*handover).testEvents}
	if *upgradeFrom != "" {
		old := earlierBinary(t)
		directions = []direction{{"upgrade", old, &binary}, {"downgrade", &binary, old}}
		stores = []string{"SQLite", "PostgreSQL", "MariaDB", "Redis"}
		handovers["app's credentials"] = (*handover).testAppCredentials
		handovers["large batch"] = (*handover).testLargeBatch
	}
	for _, store := range stores {
		for _, d := range directions {
			for name, test := range handovers {
				t.Run(store+"/"+d.name+"/"+name, func(t *testing.T) {
					t.Parallel()
					test(newHandover(t, store), t, d.writer, d.reader)
				})
			}
		}
	}
}

func (h *handover) testEvents(t *testing.T, writer, reader *harness.Binary) {
	h.serve(t, writer)
	h.writeEvents(t)
	decisions := h.decisions(t)
	h.gate.Stop(t)
	h.writeJournal(t, writer)

	h.serve(t, reader)
	t.Run("audit log", func(t *testing.T) { h.checkAuditLog(t, decisions) })
	t.Run("journal", h.checkJournal)
	t.Run("encrypted request", h.checkEncryptedRequest)
	t.Run("held event", h.checkHeldEvent)
	t.Run("failed event", h.checkFailedEvent)
	t.Run("erased events", h.checkErasedEvents)
	t.Run("request with a token", h.checkToken)
	t.Run("paused inbox", h.checkPausedInbox)
}

// The events of a handover are named for the state in which the writer leaves them.
var (
	doneEvent      = harness.NewEvent(1)
	heldEvent      = harness.NewEvent(2)
	failedEvent    = harness.NewEvent(3)
	erasedEvent    = harness.NewEvent(4)
	forgottenEvent = harness.NewEvent(5)
	pausedEvent    = harness.NewEvent(6)
	unsavedEvent   = harness.NewEvent(7)
	unknownPush    = gitLabPush("push-1", routeToken)
)

const (
	handoverKey    = "encryption_keys: [{id: k1, key: Zt1x0cQm3vJ8rW5yLk2HbN7dFs9uPa4EgT6oXiC1nRw=}]\n"
	handoverRoutes = `
  stripe: {path: ` + harness.WebhookPath + `, provider: stripe, secrets: ` + harness.Secret + `, on_unknown: hold, store_requests: full}
  paused: {path: /paused, provider: stripe, secrets: ` + harness.Secret + `, mode: inbox}
  gitlab: {path: /gitlab, provider: gitlab, secrets: ` + routeToken + `}
  open: {path: /open, provider: stripe, secrets: ` + harness.Secret + `, mode: inbox}
`
)

// A handover is a site whose store and state folder pass from one version of oncegate to another.
type handover struct {
	config harness.Config
	// stopStore makes the store refuse writes until restart is called.
	stopStore func(t *testing.T) (restart func())

	app      *harness.App
	repaired atomic.Bool   // the app no longer fails any event
	finish   chan struct{} // closed when the app may respond to unsavedEvent

	program string // the path of the version that gate runs
	gate    *harness.Gate
}

func newHandover(t *testing.T, store string) *handover {
	h := &handover{finish: make(chan struct{})}
	h.app = harness.NewApp(t, testenv.Port(t), h.respond)
	h.config = harness.Config{Upstream: h.app.URL, Routes: handoverRoutes, StateDir: testenv.DataDir(t)}

	url := "sqlite"
	var server *testenv.Process
	switch store {
	case "PostgreSQL":
		p := testenv.Postgres(t)
		url, server = p.URL(p.Database(t)), p.Process
	case "MariaDB":
		m := testenv.MariaDB(t)
		url, server = m.URL(m.Database(t)), m.Process
	case "Redis":
		r := testenv.Redis(t)
		url, server = r.URL, r.Process
	}
	h.stopStore = h.lockSQLite
	if server != nil {
		h.stopStore = func(t *testing.T) func() {
			server.Stop(t)
			return func() { server.Start(t) }
		}
	}
	h.config.Top = fmt.Sprintf("namespace: shop\napp_limit: 0s\nstore: {url: %q}\n", url) + handoverKey
	return h
}

func (h *handover) lockSQLite(t *testing.T) (unlock func()) {
	db := harness.OnSQLite(filepath.Join(h.config.StateDir, "oncegate.db")).Open(t)
	db.SetMaxOpenConns(1)
	if _, err := db.Exec("BEGIN EXCLUSIVE"); err != nil {
		t.Fatal(err)
	}
	return func() {
		if _, err := db.Exec("ROLLBACK"); err != nil {
			t.Fatal(err)
		}
	}
}

// respond is the app's handler. Its successful response is the request's body.
func (h *handover) respond(r *harness.Request) harness.Reply {
	switch {
	case bytes.Equal(r.Body, heldEvent.Body) && !h.repaired.Load():
		return harness.Reply{Status: http.StatusInternalServerError}
	case bytes.Equal(r.Body, unknownPush.Body) && !h.repaired.Load():
		return harness.Reply{Status: http.StatusInternalServerError}
	case bytes.Equal(r.Body, failedEvent.Body) && !h.repaired.Load():
		return harness.Reply{Status: http.StatusTooManyRequests}
	case bytes.Equal(r.Body, unsavedEvent.Body):
		select {
		case <-h.finish:
		case <-r.Gone:
		}
	}
	return harness.Reply{Body: r.Body}
}

func (h *handover) serve(t *testing.T, version *harness.Binary) {
	h.program = version.Path(t)
	h.gate = version.Serve(t, h.config)
}

// run runs a command of the current version, and returns its standard output.
func (h *handover) run(t *testing.T, command string) []byte {
	t.Helper()
	cmd := exec.Command(h.program, append(strings.Fields(command), "--config", h.gate.File)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("oncegate %s: %v\n%s%s", command, err, out, &stderr)
	}
	return out
}

// A storedEvent has the fields that the handover checks in the output of `events show --json`.
type storedEvent struct {
	Key, Status   string
	RequestStored bool `json:"request_stored"`
}

func (h *handover) show(t *testing.T, e harness.Event) storedEvent {
	t.Helper()
	var shown struct{ Event storedEvent }
	if err := json.Unmarshal(h.run(t, "events show --json "+e.ID), &shown); err != nil {
		t.Fatal(err)
	}
	return shown.Event
}

func (h *handover) wantEvent(t *testing.T, e harness.Event, want storedEvent) {
	t.Helper()
	if got := h.show(t, e); got != want {
		t.Errorf("%s is %+v, want %+v", e.ID, got, want)
	}
}

// wantRuns checks how often the app has received exactly the event's body.
func (h *handover) wantRuns(t *testing.T, e harness.Event, want int) {
	t.Helper()
	if got := h.app.Hits(string(e.Body)); got != want {
		t.Errorf("the app received %s %d times, want %d", e.ID, got, want)
	}
}

// wantReplay checks that a duplicate receives the given body, and that the event has run once.
func (h *handover) wantReplay(t *testing.T, e harness.Event, body []byte) {
	t.Helper()
	resp := harness.Deliver(t, h.gate, e)
	harness.WantSuccess(t, resp, "replay")
	if !bytes.Equal(resp.Body, body) {
		t.Errorf("a duplicate of %s received %q, want %q", e.ID, resp.Body, body)
	}
	h.wantRuns(t, e, 1)
}

func (h *handover) deliverToInbox(t *testing.T, path string, e harness.Event) {
	t.Helper()
	sender := harness.NewSender()
	defer sender.Close()
	harness.WantSuccess(t, sender.Send(t.Context(), h.gate.URL+path, e.Delivery()), "accepted")
}

// An auditEntry has the fields that the audit log of every version has.
type auditEntry struct{ At, Action, Who, Reason, Route, Digest, Key string }

// decisions returns the audit log, newest first.
func (h *handover) decisions(t *testing.T) []auditEntry {
	t.Helper()
	token, err := os.ReadFile(filepath.Join(h.config.StateDir, "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	var log struct{ Decisions []auditEntry }
	if err := json.Unmarshal(h.gate.AdminGet(t, strings.TrimSpace(string(token)), "/v1/decisions"), &log); err != nil {
		t.Fatal(err)
	}
	return log.Decisions
}

func (h *handover) writeEvents(t *testing.T) {
	for _, e := range []harness.Event{doneEvent, heldEvent, failedEvent, erasedEvent, forgottenEvent} {
		harness.Deliver(t, h.gate, e)
		h.wantRuns(t, e, 1)
	}
	sender := harness.NewSender()
	defer sender.Close()
	if resp := sender.Send(t.Context(), h.gate.URL+"/gitlab", unknownPush); resp.Status != http.StatusInternalServerError {
		t.Fatalf("the push received %v, want the app's 500", resp)
	}
	// A new site's log, which includes the audit log, is created by its first write.
	testenv.Eventually(t, "the deliveries to be logged", func() bool {
		return bytes.Contains(h.run(t, "events show "+forgottenEvent.ID), []byte("fresh"))
	})
	h.run(t, "events erase --yes --reason=asked "+erasedEvent.ID)
	h.run(t, "events erase --yes --reason=left --forget "+forgottenEvent.ID)
	h.run(t, "inbox pause paused --reason=maintenance")
	h.deliverToInbox(t, "/paused", pausedEvent)
}

// writeJournal kills the writer while the success of unsavedEvent is only in its journal.
func (h *handover) writeJournal(t *testing.T, writer *harness.Binary) {
	impatient := h.config
	impatient.Top += "store_timeout: 2s\n"
	gate := writer.Serve(t, impatient)
	sender := harness.NewSender()
	defer sender.Close()
	var responses []harness.Response
	var sending sync.WaitGroup
	sending.Go(func() {
		responses = sender.SendUntilOK(t.Context(), []string{gate.URL + harness.WebhookPath}, []harness.Event{unsavedEvent}, 1)
	})
	testenv.Eventually(t, "the event to reach the app", func() bool { return h.app.Hits(unsavedEvent.ID) > 0 })
	restart := h.stopStore(t)
	close(h.finish)
	sending.Wait()
	harness.WantSuccess(t, responses[0], "fresh")
	gate.Kill(t)
	restart()
	if status := h.show(t, unsavedEvent).Status; status == "done" {
		t.Fatal("the outcome reached the store, so the journal is not needed")
	}
}

func (h *handover) checkAuditLog(t *testing.T, written []auditEntry) {
	got := h.decisions(t)
	if !slices.Equal(got, written) {
		t.Errorf("got %+v, want %+v", got, written)
	}
	var reasons []string
	for _, entry := range got {
		reasons = append(reasons, entry.Reason)
	}
	if want := []string{"maintenance", "left", "asked"}; !slices.Equal(reasons, want) {
		t.Errorf("got the reasons %q, want %q", reasons, want)
	}
}

func (h *handover) checkJournal(t *testing.T) {
	testenv.Eventually(t, "the event to be done", func() bool { return h.show(t, unsavedEvent).Status == "done" })
	h.wantReplay(t, unsavedEvent, unsavedEvent.Body)
}

func (h *handover) checkEncryptedRequest(t *testing.T) {
	h.wantReplay(t, doneEvent, doneEvent.Body)
	var shown struct{ Request struct{ Body []byte } }
	if err := json.Unmarshal(h.run(t, "events show --request --json "+doneEvent.ID), &shown); err != nil || !bytes.Equal(shown.Request.Body, doneEvent.Body) {
		t.Errorf("got the request %q and error %v, want %q", shown.Request.Body, err, doneEvent.Body)
	}

	text, err := os.ReadFile(h.gate.File)
	if err != nil {
		t.Fatal(err)
	}
	withoutKey := filepath.Join(t.TempDir(), "oncegate.yaml")
	if err := os.WriteFile(withoutKey, bytes.Replace(text, []byte(handoverKey), nil, 1), 0o600); err != nil {
		t.Fatal(err)
	}
	// A done event would fail earlier, at its encrypted response.
	out, err := exec.Command(h.program, "events", "show", heldEvent.ID, "--request", "--config", withoutKey).CombinedOutput()
	if err == nil || !bytes.Contains(out, []byte("missing from encryption_keys")) {
		t.Errorf("without the key, got error %v, want the request to be unreadable:\n%s", err, out)
	}
}

func (h *handover) checkHeldEvent(t *testing.T) {
	h.repaired.Store(true)
	h.wantEvent(t, heldEvent, storedEvent{heldEvent.ID, "held", true})
	if resp := harness.Deliver(t, h.gate, heldEvent); resp.Result() != "held" {
		t.Errorf("a delivery received %v, want the result held", resp)
	}
	h.wantRuns(t, heldEvent, 1)
	h.run(t, "events retry --yes --reason=repaired "+heldEvent.ID)
	h.wantRuns(t, heldEvent, 2)
	h.wantEvent(t, heldEvent, storedEvent{heldEvent.ID, "done", true})
}

func (h *handover) checkFailedEvent(t *testing.T) {
	h.repaired.Store(true)
	h.wantEvent(t, failedEvent, storedEvent{failedEvent.ID, "failed", true})
	harness.WantSuccess(t, harness.Deliver(t, h.gate, failedEvent), "fresh")
	h.wantRuns(t, failedEvent, 2)
}

func (h *handover) checkToken(t *testing.T) {
	h.repaired.Store(true)
	before := len(h.app.Requests())
	h.run(t, "events retry --yes --reason=repaired Push%20Hook/push-1")
	sent := h.app.Requests()[before:]
	if len(sent) != 1 {
		t.Fatalf("the app received %d requests, want 1", len(sent))
	}
	wantDelivery(t, sent[0], unknownPush)
}

func (h *handover) checkErasedEvents(t *testing.T) {
	h.wantEvent(t, erasedEvent, storedEvent{erasedEvent.ID, "done", false})
	h.wantReplay(t, erasedEvent, nil)
	h.wantEvent(t, forgottenEvent, storedEvent{"", "forgotten", false})
	harness.WantSuccess(t, harness.Deliver(t, h.gate, forgottenEvent), "fresh")
	h.wantRuns(t, forgottenEvent, 2)
}

func (h *handover) checkPausedInbox(t *testing.T) {
	// Once this event has run, the workers have had their chance to run the paused one.
	later := harness.NewEvent(100)
	h.deliverToInbox(t, "/open", later)
	testenv.Eventually(t, "the open inbox to deliver", func() bool { return h.app.Hits(later.ID) > 0 })
	h.wantRuns(t, pausedEvent, 0)
	if status := h.run(t, "inbox status --json"); !bytes.Contains(status, []byte(`"maintenance"`)) {
		t.Errorf("the pause has lost its reason: %s", status)
	}

	h.run(t, "inbox resume paused")
	testenv.Eventually(t, "the event to be done", func() bool { return h.show(t, pausedEvent).Status == "done" })
	h.wantRuns(t, pausedEvent, 1)
}
