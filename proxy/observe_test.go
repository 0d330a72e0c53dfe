package proxy_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

func TestObserve(t *testing.T) {
	observed := func(more string) string { return acmeRoute(jsonID + "\nmode: observe\n" + more) }
	t.Run("every delivery is forwarded and classified", func(t *testing.T) { testEverythingIsForwarded(t, observed) })
	t.Run("reported rejections match enforce mode", testObserveMatchesEnforce)
	t.Run("a batch without new events is a duplicate", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), observed("each: /events"))
		for _, ids := range [][]string{{"e1", "e2"}, {"e1", "e3"}, {"e3", "e2"}} {
			f.expect(f.acme(eventsOf(ids...)), 200, "observed")
		}
		testenv.Eventually(t, "the deliveries are counted", func() bool { return f.metric(`oncegate_deliveries_total{result="observed",route="acme"}`) == "3" })
		if n := f.metric(`oncegate_duplicates_total{route="acme"}`); n != "1" {
			t.Errorf("%s duplicates, want 1", n)
		}
	})
	t.Run("only deliveries that would be claimed are logged", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), observed(""))
		for _, body := range []string{`{"id":"evt_1"}`, `{"id":"evt_1"}`, `{"id":"evt_2"}`, `{}`} {
			f.expect(f.acme(body, "X-Slack-Retry-Num", "1"), 200, "observed")
		}
		f.expect(f.post("/hooks/acme", `{"id":"evt_3"}`, "X-Sig", "forged"), 200, "observed")
		e := f.deliveryLog.find(t, 3)["observed"]
		if e.Status != 200 {
			t.Errorf("logged status = %v, want 200", e.Status)
		}
		if e.Remote != "127.0.0.1" {
			t.Errorf(`logged sender = %q, want "127.0.0.1"`, e.Remote)
		}
		if e.Retry != "x-slack-retry-num: 1" {
			t.Errorf(`logged retry headers = %q, want "x-slack-retry-num: 1"`, e.Retry)
		}
		if e.Payload == "" {
			t.Error("the payload's hash was not logged")
		}
		if e.Attempt != 0 {
			t.Errorf("logged attempt = %v, want 0", e.Attempt)
		}
		text := f.deliveryLog.text(t)
		if strings.Contains(text, "evt_3") {
			t.Errorf("the delivery log must not contain evt_3:\n%s", text)
		}
		if got := strings.Count(text, `"Duplicate":true`); got != 1 {
			t.Errorf("logged duplicates = %v, want 1", got)
		}
		if got := len(f.deliveryLog.r.Rejections()); got != 2 {
			t.Errorf("logged rejections = %v, want 2", got)
		}
		testenv.Eventually(t, "evt_1 and evt_2 are recorded", func() bool { return f.records() == 2 })
	})
	t.Run("streaming and failures behave like pass-through traffic", func(t *testing.T) { testAsIfThereWereNoRoute(t, observed) })
	t.Run("a large body is not buffered", func(t *testing.T) { testLargeBodyLeavesMemoryFlat(t, observed) })
	t.Run("slow senders leave capacity for others", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), "max_in_flight_bytes: 1MiB\nmax_stored_response: 1KiB\nmax_body: 900KiB\n"+observed("")+`
  stripe: {path: /stripe/webhook, provider: stripe, secrets: `+secret+`}
`)
		for range 10 {
			c := f.dial()
			c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nContent-Length: 900000\r\n\r\n" + strings.Repeat("x", 100<<10))
		}
		testenv.Eventually(t, "the body is in memory", func() bool { _, bytes := f.engine.InFlight(); return bytes > 64<<10 })
		if _, bytes := f.engine.InFlight(); bytes > 256<<10 {
			t.Errorf("observed bodies use %d bytes, want at most a quarter of 1 MiB", bytes)
		}
		f.expect(f.stripe(fmt.Sprintf(`{"id":"evt_1","x":%q}`, strings.Repeat("x", 200<<10))), 200, "fresh")
		f.expect(f.acme(`{"id":"evt_1"}`), 200, "observed")
	})
	t.Run("a route that is off passes through to its own upstream", testDisabledRoutePassesThrough)
}

func testEverythingIsForwarded(t *testing.T, observed func(more string) string) {
	f := newFixture(t, newApp(t), newMem(), observed(""))
	sends := []*http.Request{
		f.acme(`{"id":"evt_1"}`), f.acme(`{"id":"evt_1"}`), f.acme(`{"id":"evt_2"}`), f.acme(`{}`), f.acme(`{`),
		f.post("/hooks/acme", `{"id":"evt_1"}`), f.post("/hooks/acme", `{"id":"evt_1"}`, "X-Sig", mac("wrong", "x")), f.acme(""),
	}
	for i, req := range sends {
		if resp := f.expect(req, 200, "observed"); resp.body != fmt.Sprint("response ", i+1) {
			t.Errorf("delivery %d got %q", i, resp.body)
		}
	}
	put := f.acme("{}")
	put.Method = "PUT"
	f.expect(put, 200, "observed")
	testenv.Eventually(t, "evt_1 and evt_2 are recorded", func() bool { return f.records() == 2 })
	if got := f.app.last(t).header; got["Oncegate-Event"] != nil || got["Oncegate-Attempt"] != nil {
		t.Errorf("the app got %v", got)
	}
	testenv.Eventually(t, "the deliveries are reported", func() bool {
		return f.metric(`oncegate_deliveries_total{result="observed",route="acme"}`) == "9" && f.metric(`oncegate_duplicates_total{route="acme"}`) == "1"
	})
	for _, result := range []string{"unverified", "unkeyed", "malformed"} {
		f.wantLogged(fmt.Sprintf(`"would_reject":%q`, result), 2)
	}
	for _, want := range []string{`"key":"evt_1"`, `"key":"evt_2"`, `"duplicate":true`, `"would_reject":"unverified"`, "no usable value", "signature"} {
		if !strings.Contains(f.log.String(), want) {
			t.Errorf("the log lacks %s", want)
		}
	}
}

func testAsIfThereWereNoRoute(t *testing.T, observed func(more string) string) {
	f := newFixture(t, newApp(t), newMem(), observed(""))
	req := f.acme(`{"id":"evt_1"}`)
	req.Body, req.ContentLength = io.NopCloser(io.MultiReader(req.Body)), -1
	f.expect(req, 200, "observed")
	if got := f.app.last(t); !got.chunked || got.body != `{"id":"evt_1"}` {
		t.Errorf("the app got %v", got)
	}
	f.expect(f.acme(`{"id":"evt_1"}`), 200, "observed")
	testenv.Eventually(t, "the duplicate is counted", func() bool { return f.metric(`oncegate_duplicates_total{route="acme"}`) == "1" })

	result := make(chan bool)
	f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		for range 3 {
			io.WriteString(w, "event")
			w.(http.Flusher).Flush()
			<-result
		}
	})
	resp, err := sender.RoundTrip(f.acme(`{"id":"evt_3"}`))
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if _, err := io.ReadFull(resp.Body, make([]byte, 5)); err != nil {
			t.Fatal(err)
		}
		result <- true
	}
	resp.Body.Close()
	f.app.reply(500, "no")
	if response := f.expect(f.acme(`{"id":"evt_3"}`), 500, "observed"); response.body != "no" {
		t.Errorf("got %q", response.body)
	}
	f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "part")
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	})
	if response := f.send(f.acme(`{"id":"evt_4"}`)); response.err == nil {
		t.Errorf("a truncated response looked complete: %d %q", response.status, response.body)
	}
	testenv.Eventually(t, "the broken response is logged", func() bool { return strings.Contains(f.log.String(), `"error":"broken"`) })
	f.app.Close()
	f.expect(f.acme(`{"id":"evt_5"}`), 502, "unreached")
}

func testLargeBodyLeavesMemoryFlat(t *testing.T, observed func(more string) string) {
	const size = 200 << 20
	read := make(chan int64, 1)
	raw := newRawApp(t, func(c *rawConn) {
		req, err := http.ReadRequest(c.in)
		if err != nil {
			return
		}
		n, _ := io.Copy(io.Discard, req.Body)
		read <- n
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
	})
	f := startFixture(t, raw.url, newMem(), "namespace: shop\n"+observed(""))
	req := f.acme("")
	req.Body, req.ContentLength = io.NopCloser(io.LimitReader(zeros{}, size)), size
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f.expect(req, 200, "observed")
	runtime.ReadMemStats(&after)
	if n := <-read; n != size {
		t.Errorf("%d bytes arrived", n)
	}
	if grown := int64(after.TotalAlloc) - int64(before.TotalAlloc); grown > 32<<20 {
		t.Errorf("%d MiB were allocated", grown>>20)
	}
}

func testObserveMatchesEnforce(t *testing.T) {
	const rules = "key: [{json: /id}]\nmax_body: 1KiB"
	const handshakes = "handshakes: [{name: ping, unsigned: true, when: {json: /type, in: [ping]}}]"
	watches, rejects := newFixture(t, newApp(t), newMem(), acmeRouteFrom(handshakes, rules+"\nmode: observe")), newFixture(t, newApp(t), newMem(), acmeRouteFrom(handshakes, rules))
	large := fmt.Sprintf(`{"id":"evt_1","x":%q}`, strings.Repeat("x", 1<<10))
	for name, make := range map[string]func(*fixture) *http.Request{
		"an event":                         func(f *fixture) *http.Request { return f.acme(`{"id":"evt_1"}`) },
		"an unsigned handshake":            func(f *fixture) *http.Request { return f.post("/hooks/acme", `{"type":"ping"}`) },
		"a signed handshake":               func(f *fixture) *http.Request { return f.acme(`{"type":"ping"}`) },
		"a large body":                     func(f *fixture) *http.Request { return f.acme(large) },
		"a signature listed in Connection": func(f *fixture) *http.Request { return f.acme(`{"id":"evt_1"}`, "Connection", "close, X-Sig") },
		"a large chunked body": func(f *fixture) *http.Request {
			req := f.acme(large)
			req.Body, req.ContentLength = io.NopCloser(io.MultiReader(req.Body)), -1
			return req
		},
		"another method": func(f *fixture) *http.Request {
			req := f.acme(`{"id":"evt_1"}`)
			req.Method = "PUT"
			return req
		},
	} {
		enforced := rejects.send(make(rejects))
		watches.log.Take()
		watches.expect(make(watches), 200, "observed")
		line := ""
		testenv.Eventually(t, "the delivery is logged", func() bool { line += watches.log.Take(); return strings.Contains(line, `"result":"observed"`) })
		want := ""
		if enforced.status != 200 {
			want = fmt.Sprintf(`"would_reject":%q`, enforced.result)
		}
		if (want == "") == strings.Contains(line, `"would_reject"`) || !strings.Contains(line, want) {
			t.Errorf("%s: enforce mode returned %d %q, but observe mode logged %s", name, enforced.status, enforced.result, line)
		}
	}
}

func testDisabledRoutePassesThrough(t *testing.T) {
	own := newApp(t)
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: off\nupstream: "+own.URL))
	f.expect(f.post("/hooks/acme", "{}"), 200, "")
	f.wantHits(0)
	if own.count() != 1 {
		t.Error("the route's own app was not reached")
	}
}

func TestReload(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID))
		other := newApp(t)
		arrived, release := f.app.hold(t)
		first := f.sendAsync(f.acme(`{"id":"evt_1"}`))
		<-arrived
		f.url = other.URL
		if err := f.engine.Reload(f.load("namespace: shop\nmax_stored_response: 0\nroutes:\n  new: {path: /new, verify: none, key: [{json: /id}]}\n")); err != nil {
			t.Fatal(err)
		}
		f.expect(f.post("/hooks/acme", "{}"), 200, "")
		f.expect(f.post("/new", `{"id":"evt_1"}`), 200, "fresh")
		if other.count() != 2 {
			t.Errorf("%d requests reached the new app, want 2", other.count())
		}
		release()
		underWay := <-first
		underWay.want(t, 200, "fresh")
		underWay.wantBody(t, "held")
		f.url = f.app.URL
		if err := f.engine.Reload(f.load("namespace: shop\n" + acmeRoute(jsonID))); err != nil {
			t.Fatal(err)
		}
		if resp := f.expect(f.acme(`{"id":"evt_1"}`), 200, "replay"); resp.body != "held" {
			t.Errorf("want %q, stored under the old configuration; got %q", "held", resp.body)
		}
	})
}

func TestStopping(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("running attempts finish and new deliveries are rejected", func(t *testing.T) { testStoppingLetsAttemptsFinish(t, open) })
		t.Run("attempts become unknown at the deadline", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID))
			arrived, _ := f.app.hold(t)
			first := f.sendAsync(f.acme(`{"id":"evt_1"}`))
			inApp := <-arrived
			over, cancel := context.WithCancel(context.Background())
			cancel()
			if err := f.gate.Close(over); err != nil {
				t.Error(err)
			}
			if resp := <-first; resp.status != 502 || resp.result != "unknown" {
				t.Errorf("got %d %q", resp.status, resp.result)
			}
			<-inApp.Context().Done()
			if c := f.claim("acme"); c.State != lock.StateUnknown || c.Cause != lock.CauseShutdown {
				t.Errorf("the claim is %s (%s)", c.State, c.Cause)
			}
		})
	})
	t.Run("unclaimed deliveries are canceled", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\non_missing_key: forward"))
		arrived, _ := f.app.hold(t)
		first := f.sendAsync(f.acme(`{}`))
		inApp := <-arrived
		f.handler.Abort()
		<-inApp.Context().Done()
		if resp := <-first; resp.status != 502 || resp.result != "unknown" {
			t.Errorf("got %d %q", resp.status, resp.result)
		}
	})
}

func testStoppingLetsAttemptsFinish(t *testing.T, open func(*testing.T) store) {
	f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nwait: 10s"))
	arrived, release := f.app.hold(t)
	first := f.sendAsync(f.acme(`{"id":"evt_1"}`))
	<-arrived
	closed := make(chan error, 1)
	go func() { closed <- f.gate.Close(context.Background()) }()
	// Wait until the Gate has started to shut down. A delivery sent before that would be
	// forwarded and block in the test app.
	probe := &lock.Request{
		Items:  []lock.Item{{Key: lock.KeyOf("shop", "acme", "probe"), Text: "probe"}},
		Policy: &lock.Policy{Lease: time.Minute, Retention: time.Hour}, Follow: true,
	}
	testenv.Eventually(t, "the Gate is closing", func() bool { return f.gate.Begin(t.Context(), probe).Verdict == lock.Closing })
	f.expect(f.acme(`{"id":"evt_2"}`), 503, "overload")
	if resp := f.send(f.acme(`{"id":"evt_2"}`)); resp.header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	f.expect(f.post("/hooks/acme", "{}"), 401, "unverified")
	release()
	if resp := <-first; resp.status != 200 || resp.result != "fresh" {
		t.Errorf("running attempt: %d %q", resp.status, resp.result)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
	f.expect(f.post("/pass", "{}"), 200, "")
}
