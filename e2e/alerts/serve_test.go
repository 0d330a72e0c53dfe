package alerts

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// scrapeServe is like scrapeDemo, but adds the inbox, object lock and queue metrics, which the demo
// lacks. It sends events until the inbox has delivered one and another has taken an object lock.
func scrapeServe(t *testing.T, binary *harness.Binary) (shown map[string][]string) {
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(50 * time.Millisecond) }))
	t.Cleanup(app.Close)
	gate := binary.Serve(t, harness.Config{
		Upstream: app.URL,
		Top:      `queues: {enrol: {path: /enrol, kafka: {brokers: ["127.0.0.1:1"], topic: payments, group: enrol}}}`,
		Routes: `
  inbox: {path: /inbox, verify: none, key: {json: /id}, mode: inbox, app_checks_time: false}
  locks: {path: /locks, verify: none, key: {json: /id}, lock: {key: {json: /order}}}
`,
	})
	testenv.Eventually(t, "the inbox and the object locks have metrics", func() bool {
		sendAtOnce(t, gate.URL, "/inbox", "/locks")
		shown, _ = scrape(gate.Health + "/metrics") // an error is retried
		return slices.Contains(shown["oncegate_deliveries_total"], "by") && shown["oncegate_object_locks_total"] != nil
	})
	return shown
}

// sendAtOnce concurrently sends a new event for the same order to each path.
func sendAtOnce(t *testing.T, origin string, paths ...string) {
	var senders sync.WaitGroup
	defer senders.Wait()
	for _, path := range paths {
		senders.Go(func() {
			resp, err := http.Post(origin+path, "application/json", strings.NewReader(`{"order":"4471","id":"`+rand.Text()+`"}`))
			if err != nil {
				t.Log(err)
				return
			}
			resp.Body.Close()
		})
	}
}
