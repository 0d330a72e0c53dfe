package traffic

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// The container's memory limit in deploy/k8s/sidecar, and the matching Go memory limit.
const (
	podMemory   = 256 << 20
	podMemLimit = "GOMEMLIMIT=170MiB" // two thirds of podMemory
)

// TestPodBeyondLimits overloads oncegate with large deliveries, incomplete requests and idle
// connections. The process must stay within its memory limit and complete the deliveries
// that it admits.
func TestPodBeyondLimits(t *testing.T) {
	open := make(chan struct{})
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if r.Method == http.MethodPost {
			<-open
		}
		return harness.Reply{Body: []byte("done")}
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute, Env: []string{podMemLimit}})

	idle(t, gate, 300, "")
	idle(t, gate, 300, "POST "+harness.WebhookPath+" HTTP/1.1\r\nHost: shop\r\nCookie: "+strings.Repeat("c", 60000))
	idle(t, gate, 100, slowBody())
	responses := flood(t, gate, 250)

	t.Run("excess deliveries are rejected", func(t *testing.T) {
		// The deliveries total 250 MiB, but oncegate buffers only 64 MiB at a time, so it
		// must reject most of them.
		for range 150 {
			harness.WantRetryLater(t, <-responses, "unread", "overload")
		}
	})
	wantProbesAndPages(t, gate)
	close(open)
	fresh := 0
	for resp := range responses {
		if resp.Result() == "fresh" {
			fresh++
		}
	}
	if fresh < 10 {
		t.Errorf("only %d deliveries got through", fresh)
	}
	harness.WantSuccess(t, harness.Deliver(t, gate, harness.NewEvent(1)), "fresh")
	withinMemory(t, gate)
}

// If the provider never retries, an overloaded oncegate forwards verified deliveries without
// a claim, as far as memory allows.
func TestPodBeyondLimitsForwards(t *testing.T) {
	t.Parallel()
	open := make(chan struct{})
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		<-open
		return harness.Reply{Body: []byte("done")}
	})
	const stripeWithoutRetries = `presets:
  stripe:
    verify: {hmac: sha256, header: Stripe-Signature, list: ",", format: "t={time},v1={hex}", signed: "{time}.{body}", time: {unit: s}}
    key: {json: /id}
    retries: {never: true}
`
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: stripeWithoutRetries, Routes: harness.StripeRouteWith(), Env: []string{podMemLimit}})
	const deliveries = 200
	responses := flood(t, gate, deliveries)
	testenv.Eventually(t, "the app has received 12 requests", func() bool { return len(app.Requests()) >= 12 })
	close(open)
	results := map[string]int{}
	for resp := range responses {
		results[resp.Result()]++
	}
	forwarded := results["fresh"] + results["unclaimed"]
	if n := len(app.Requests()); results["fresh"] < 10 || n != forwarded || forwarded+results["unread"]+results["overload"] != deliveries {
		t.Errorf("results are %v, and the app received %d requests", results, n)
	}
	withinMemory(t, gate)
}

// withinMemory checks that the process's peak memory is within the container's limit.
func withinMemory(t *testing.T, gate *harness.Gate) {
	t.Helper()
	peak := highWater(t, gate.Pid())
	t.Logf("peak memory: %d MiB", peak>>20)
	if peak > podMemory {
		t.Error("peak memory exceeds the container's limit")
	}
}

// idle opens n connections, writes begin to each, and leaves them open until the test ends.
func idle(t *testing.T, gate *harness.Gate, n int, begin string) {
	t.Helper()
	for range n {
		conn, err := net.Dial("tcp", gate.Addr())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		if _, err := io.WriteString(conn, begin); err != nil {
			t.Fatal(err)
		}
	}
}

// flood sends n events of 1 MiB concurrently. The channel receives the responses as they
// arrive.
func flood(t *testing.T, gate *harness.Gate, n int) <-chan harness.Response {
	t.Helper()
	responses := make(chan harness.Response, n)
	var sending sync.WaitGroup
	sender := harness.NewSender()
	for i := range n {
		sending.Go(func() {
			event := harness.NewEvent(1000 + i)
			event.Body = append(bytes.TrimSuffix(event.Body, []byte("}")), `, "padding": "`+strings.Repeat("x", 1<<20)+`"}`...)
			responses <- sender.Send(t.Context(), gate.URL+harness.WebhookPath, event.Delivery())
		})
	}
	go func() {
		sending.Wait()
		sender.Close()
		close(responses)
	}()
	return responses
}

// wantServing checks that probes, a page and the delivery of a new event succeed.
func wantServing(t *testing.T, gate *harness.Gate, event int) {
	t.Helper()
	wantProbesAndPages(t, gate)
	harness.WantSuccess(t, harness.Deliver(t, gate, harness.NewEvent(event)), "fresh")
}

func wantProbesAndPages(t *testing.T, gate *harness.Gate) {
	t.Helper()
	for _, url := range []string{gate.Health + "/livez", gate.Health + "/readyz", gate.URL + "/page"} {
		response, err := http.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Errorf("%s: status = %s, want 200", url, response.Status)
		}
	}
}

// highWater returns a process's peak resident memory in bytes. It excludes file-backed
// pages, which the kernel can reclaim.
func highWater(t *testing.T, pid int) int64 {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	kib := func(name string) int64 {
		_, rest, _ := strings.Cut(string(text), "\n"+name+":")
		var n int64
		if _, err := fmt.Sscan(rest, &n); err != nil {
			t.Fatalf("no %s: %v", name, err)
		}
		return n
	}
	return (kib("VmHWM") - kib("RssFile")) << 10
}
