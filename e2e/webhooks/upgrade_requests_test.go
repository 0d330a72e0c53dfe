package webhooks

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// failEverything gives h an app that responds with 500 until it is repaired.
func (h *handover) failEverything(t *testing.T) {
	h.app = harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		if h.repaired.Load() {
			return harness.Reply{}
		}
		return harness.Reply{Status: http.StatusInternalServerError}
	})
	h.config.Upstream = h.app.URL
}

func (h *handover) send(t *testing.T, target string, d harness.Delivery) harness.Response {
	sender := harness.NewSender()
	defer sender.Close()
	return sender.Send(t.Context(), h.gate.URL+target, d)
}

// decryptsCredentials reports whether a version reads the field "tokens" of a stored request.
func decryptsCredentials(version *harness.Binary) bool {
	return version == &binary || exec.Command("git", "cat-file", "-e", *upgradeFrom+":engine/storedrequest/credentials.go").Run() == nil
}

// A version that cannot decrypt the app's credentials must neither send a request without them, nor
// drop it.
func (h *handover) testAppCredentials(t *testing.T, writer, reader *harness.Binary) {
	const query = "?token=of-the-app-0123"
	guarded := func(e harness.Event) harness.Delivery {
		d := e.Delivery()
		d.Header.Set("Authorization", "Basic c2hvcDpodW50ZXIy")
		return d
	}
	h.failEverything(t)
	h.config.Top = strings.Replace(h.config.Top, handoverKey, "", 1) // it would encrypt the whole request instead
	h.config.Routes = `
  direct: {path: /direct, accept_urls: "/direct?token=*", provider: stripe, secrets: ` + harness.Secret + `}
  paused: {path: /paused, accept_urls: "/paused?token=*", provider: stripe, secrets: ` + harness.Secret + `, mode: inbox}
`
	h.serve(t, writer)
	if resp := h.send(t, "/direct"+query, guarded(failedEvent)); resp.Status != http.StatusInternalServerError {
		t.Fatalf("the delivery received %v, want the app's 500", resp)
	}
	h.run(t, "inbox pause paused --reason=maintenance")
	h.gate.Stop(t)
	h.serve(t, writer) // with the pause in effect
	harness.WantSuccess(t, h.send(t, "/paused"+query, guarded(pausedEvent)), "accepted")
	h.gate.Stop(t)

	h.repaired.Store(true)
	h.serve(t, reader)
	h.run(t, "inbox resume paused")
	retry := "events retry --yes --reason=repaired "
	if writer == &binary && !decryptsCredentials(reader) {
		if out, err := exec.Command(h.program, strings.Fields(retry+failedEvent.ID+" --config "+h.gate.File)...).CombinedOutput(); err == nil {
			t.Errorf("the retry succeeded without the credentials: %s", out)
		}
		testenv.Eventually(t, "the inbox's event to be dead", func() bool { return h.show(t, pausedEvent).Status == "dead" })
		h.wantRuns(t, failedEvent, 1)
		h.wantRuns(t, pausedEvent, 0)
		h.gate.Stop(t)
		h.serve(t, writer)
		h.run(t, retry+pausedEvent.ID)
	}
	h.run(t, retry+failedEvent.ID)
	testenv.Eventually(t, "the inbox's event to be done", func() bool { return h.show(t, pausedEvent).Status == "done" })
	h.wantRuns(t, failedEvent, 2)
	h.wantRuns(t, pausedEvent, 1)
	for _, r := range h.app.Requests() {
		if got, want := r.Header.Get("Authorization"), guarded(failedEvent).Header.Get("Authorization"); got != want || !strings.HasSuffix(r.Target, query) {
			t.Errorf("the app received %s with %q, want %s with %q", r.Target, got, query, want)
		}
	}
}

// Only the last event of this batch stores the request, because 200 copies would be too large.
func (h *handover) testLargeBatch(t *testing.T, writer, reader *harness.Binary) {
	const size = 200
	var items []string
	for i := range size {
		items = append(items, fmt.Sprintf(`{"id":"item_%d","note":%q}`, i, strings.Repeat("x", 250)))
	}
	batch := harness.Event{ID: "the batch", Body: []byte(`{"items":[` + strings.Join(items, ",") + `]}`)}
	h.failEverything(t)
	h.config.Routes = `
  batch:
    path: /batch
    secrets: ` + harness.Secret + `
    verify: {hmac: sha256, header: Stripe-Signature, format: "t={time},v1={hex}", signed: "{time}.{body}", time: {tolerance: 5m, unit: s}}
    each: /items
    key: {json: /id}
    on_unknown: hold
`
	wantAll := func(status string) {
		t.Helper()
		if got := bytes.Count(h.run(t, "events list --limit 1000 --status "+status), []byte("item_")); got != size {
			t.Fatalf("%d events are %s, want %d", got, status, size)
		}
	}
	h.serve(t, writer)
	if resp := h.send(t, "/batch", batch.Delivery()); resp.Status != http.StatusInternalServerError {
		t.Fatalf("the batch received %v, want the app's 500", resp)
	}
	h.gate.Stop(t)

	h.repaired.Store(true)
	h.serve(t, reader)
	wantAll("held")
	harness.WantRetryLater(t, h.send(t, "/batch", batch.Delivery()), "held")
	time.Sleep(2 * time.Second) // longer than --until
	h.run(t, "events retry --yes --reason=repaired --scope batch --status held --until 1s")
	wantAll("done")
	harness.WantSuccess(t, h.send(t, "/batch", batch.Delivery()), "replay")
	h.wantRuns(t, batch, 2)
	if got := len(h.app.Requests()); got != 2 {
		t.Errorf("the app received %d requests, want 2", got)
	}
}
