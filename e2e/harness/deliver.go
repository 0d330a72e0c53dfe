package harness

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// BasicLimits disables app_limit, so that a failed event can be retried without waiting for
// it.
const BasicLimits = "app_limit: 0s\nmax_body: 1MiB\n"

// With these settings, a duplicate waits long enough to take over a crashed attempt. The
// lease and the grace period add up to 11 s.
const (
	TakeoverLimits   = "lease: 3s\nstore_timeout: 2s\napp_limit: 0s\nmax_body: 1MiB\n"
	WaitsForTakeover = "wait: 30s"
)

// StripeRouteWith returns the shop's Stripe route with extra YAML lines.
func StripeRouteWith(lines ...string) string {
	text := strings.TrimRight(StripeRoute, "\n")
	for _, line := range lines {
		text += "\n    " + line
	}
	return text + "\n"
}

// Deliver sends one delivery of an event to oncegate.
func Deliver(t *testing.T, gate *Gate, e Event) Response {
	t.Helper()
	sender := NewSender()
	defer sender.Close()
	return sender.Send(t.Context(), gate.URL+WebhookPath, e.Delivery())
}

// DeliverAsync sends a delivery in the background and returns a channel for the response.
func DeliverAsync(t *testing.T, gate *Gate, e Event) <-chan Response {
	t.Helper()
	resp := make(chan Response, 1)
	go func() { resp <- Deliver(t, gate, e) }()
	return resp
}

// WantRetryLater checks for a 503 with Retry-After and one of the given Oncegate-Result
// values.
func WantRetryLater(t *testing.T, resp Response, results ...string) {
	t.Helper()
	if resp.Status != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") == "" {
		t.Errorf("%v, want 503 with Retry-After", resp)
	}
	for _, result := range results {
		if resp.Result() == result {
			return
		}
	}
	t.Errorf("%v, want the result %v", resp, results)
}

// WantSuccess checks for a 2xx with one of the given Oncegate-Result values.
func WantSuccess(t *testing.T, resp Response, results ...string) {
	t.Helper()
	if !resp.OK() {
		t.Errorf("%v, want 2xx", resp)
	}
	for _, result := range results {
		if resp.Result() == result {
			return
		}
	}
	t.Errorf("%v, want the result %v", resp, results)
}

// WantHealth checks the status of a path on the health listener.
func WantHealth(t *testing.T, gate *Gate, path string, want int) {
	t.Helper()
	if status, err := HealthStatus(gate, path); status != want {
		t.Errorf("%s returned %d (%v), want %d", path, status, err, want)
	}
}

// HealthStatus returns the status of a path on the health listener.
func HealthStatus(gate *Gate, path string) (status int, err error) {
	client := http.Client{Timeout: testenv.WaitLimit}
	response, err := client.Get(gate.Health + path)
	if err != nil {
		return 0, fmt.Errorf("health: %w", err)
	}
	return response.StatusCode, response.Body.Close()
}

// Deliveries returns n events, each repeated copies times. The copies are adjacent so that
// they are sent concurrently.
func Deliveries(n, copies int) []Event {
	var all []Event
	for i := range n {
		for range copies {
			all = append(all, NewEvent(i))
		}
	}
	return all
}
