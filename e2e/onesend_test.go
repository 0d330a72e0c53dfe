package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// Go's http.Transport resends a request with an Idempotency-Key if a reused connection
// closes without a response. oncegate must not, because the app may have processed it.
func TestExactlyOneSend(t *testing.T) {
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if r.Header.Get("X-Warm") != "" || bytes.Contains(r.Body, []byte("evt_000000")) {
			return harness.Reply{Body: []byte("warm")}
		}
		return harness.Reply{Raw: []byte{}, Close: true}
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: basicLimits, Routes: route("wait: 1s")})
	sender := harness.NewSender()
	defer sender.Close()
	warm := func() {
		// Open reusable connections for both pass-through requests and deliveries.
		if a := sender.Send(t.Context(), gate.URL+"/warm", harness.Delivery{Header: http.Header{"X-Warm": {"1"}}, Body: []byte("x")}); !a.OK() {
			t.Fatal(a)
		}
		if a := deliver(t, gate, harness.NewEvent(0)); !a.OK() {
			t.Fatal(a)
		}
	}

	number := 0
	for _, key := range []string{"", "Idempotency-Key", "X-Idempotency-Key"} {
		t.Run("a delivery with "+name(key), func(t *testing.T) {
			warm()
			number++
			event := harness.NewEvent(number)
			d := event.Delivery()
			if key != "" {
				d.Header.Set(key, "k")
			}
			a := sender.Send(t.Context(), gate.URL+harness.WebhookPath, d)
			if a.Status != http.StatusBadGateway || a.Result() != "unknown" {
				t.Errorf("%v, want 502 unknown", a)
			}
			if hits := app.Hits(event.ID); hits != 1 {
				t.Errorf("the app received the request %d times, want 1", hits)
			}
		})
		for _, method := range []string{"GET", "HEAD", "POST", "PUT", "DELETE"} {
			for _, body := range []string{"", "body"} {
				t.Run(fmt.Sprintf("pass-through: %s %q with %s", method, body, name(key)), func(t *testing.T) {
					warm()
					number++
					target := fmt.Sprintf("/elsewhere/%d", number)
					lines := []string{method + " " + target + " HTTP/1.1", "Host: shop.example"}
					if key != "" {
						lines = append(lines, key+": k")
					}
					a := harness.SendRaw(gate.Addr(), lines, []byte(body))
					if a.Status != http.StatusBadGateway {
						t.Errorf("%v, want 502", a)
					}
					wantOneRequest(t, app, target)
				})
			}
		}
	}

	t.Run("connections that the app closes when idle", testConnectionsThatAppClosesWhenIdle)
}

func wantOneRequest(t *testing.T, app *harness.App, target string) {
	t.Helper()
	hits := 0
	for _, r := range app.Requests() {
		if r.Target == target {
			hits++
		}
	}
	if hits != 1 {
		t.Errorf("the app received the request %d times, want 1", hits)
	}
}

func testConnectionsThatAppClosesWhenIdle(t *testing.T) {
	const rounds = 40
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		return harness.Reply{Body: []byte("ok"), CloseAfter: 50 * time.Millisecond}
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: basicLimits, Routes: route("wait: 1s")})
	succeeded := 0
	for i := range rounds {
		event := harness.NewEvent(i)
		// A request that races with the close may be lost, but must not be resent.
		a := deliver(t, gate, event)
		if a.OK() {
			succeeded++
		}
		if hits := app.Hits(event.ID); hits > 1 || a.OK() && hits != 1 || !a.OK() && a.Result() != "unknown" {
			t.Errorf("the app got %s %d times: %v", event.ID, hits, a)
		}
		time.Sleep(50*time.Millisecond - time.Duration(i%10)*100*time.Microsecond) // aim for the moment when the app closes
	}
	// Reusing closed connections would lose about half of the requests.
	if succeeded < rounds*2/3 {
		t.Errorf("only %d of %d deliveries succeeded", succeeded, rounds)
	}
}

func name(key string) string {
	if key == "" {
		return "no key"
	}
	return key
}
