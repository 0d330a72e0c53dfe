package recovery

import (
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
		if r.Header.Get("X-Warm") != "" {
			return harness.Reply{Body: []byte("warm")}
		}
		return harness.Reply{Raw: []byte{}, Close: true}
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: harness.BasicLimits, Routes: harness.StripeRouteWith("wait: 1s")})
	sender := harness.NewSender()
	defer sender.Close()
	warm := func() {
		// Leave an idle connection in the pool.
		if resp := harness.SendRaw(gate.Addr(), []string{"GET /warm HTTP/1.1", "Host: shop.example", "X-Warm: 1"}, nil); !resp.OK() {
			t.Fatal(resp)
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
			resp := sender.Send(t.Context(), gate.URL+harness.WebhookPath, d)
			if resp.Status != http.StatusBadGateway || resp.Result() != "unknown" {
				t.Errorf("%v, want 502 unknown", resp)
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
					resp := harness.SendRaw(gate.Addr(), lines, []byte(body))
					if resp.Status != http.StatusBadGateway {
						t.Errorf("%v, want 502", resp)
					}
					want := 1
					if body == "" && (method == "GET" || method == "HEAD") {
						want = 2 // on the idle connection, and then on a new one
					}
					wantRequests(t, app, target, want)
				})
			}
		}
	}

	t.Run("connections that the app closes when idle", testConnectionsThatAppClosesWhenIdle)
}

func wantRequests(t *testing.T, app *harness.App, target string, want int) {
	t.Helper()
	hits := 0
	for _, r := range app.Requests() {
		if r.Target == target {
			hits++
		}
	}
	if hits != want {
		t.Errorf("the app received the request %d times, want %d", hits, want)
	}
}

func testConnectionsThatAppClosesWhenIdle(t *testing.T) {
	const rounds = 40
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		return harness.Reply{Body: []byte("ok"), CloseAfter: 50 * time.Millisecond}
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: harness.BasicLimits, Routes: harness.StripeRouteWith("wait: 1s")})
	for i := range rounds {
		event := harness.NewEvent(i)
		if resp := harness.Deliver(t, gate, event); !resp.OK() || app.Hits(event.ID) != 1 {
			t.Errorf("the app got %s %d times: %v", event.ID, app.Hits(event.ID), resp)
		}
		time.Sleep(50*time.Millisecond - time.Duration(i%10)*100*time.Microsecond) // aim for the moment when the app closes
	}
}

func name(key string) string {
	if key == "" {
		return "no key"
	}
	return key
}
