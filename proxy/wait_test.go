package proxy_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

func TestWaiting(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("duplicates wait and share the response", func(t *testing.T) { testDuplicatesWaitAndGetOneResponse(t, open) })
		t.Run("a concurrent Idempotency-Key gets 409, and the key is optional", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), "\nroutes:\n  orders: {path: /api/orders, provider: idempotency-key, caller: {header: Authorization}, wait: 100ms}\n")
			arrived, release := f.app.hold(t)
			order := func() *http.Request {
				return f.post("/api/orders", "{}", "Idempotency-Key", `"k"`, "Authorization", "Bearer a")
			}
			first := f.sendAsync(order())
			<-arrived
			f.expect(order(), 409, "busy")
			release()
			if resp := <-first; resp.result != "fresh" {
				t.Errorf("the first got %d %q", resp.status, resp.result)
			}
			f.expect(order(), 200, "replay")
			f.expect(f.post("/api/orders", "{}", "Authorization", "Bearer a"), 200, "unclaimed")
		})
		t.Run("a duplicate gets Retry-After when its wait ends", func(t *testing.T) { testBusyHasRetryAfter(t, open) })
		t.Run("one waiting duplicate retries after a failure", func(t *testing.T) { testOneDuplicateRetriesAfterFailure(t, open) })
		t.Run("held until an operator decides", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\non_unknown: hold"))
			f.app.reply(500, "")
			f.expect(f.acme(`{"id":"evt_1"}`), 500, "failed")
			if resp := f.expect(f.acme(`{"id":"evt_1"}`), 503, "held"); resp.header.Get("Retry-After") != "300" {
				t.Errorf("Retry-After is %q", resp.header["Retry-After"])
			}
			f.wantHits(1)
			whole, err := f.store.Read(context.Background(), []lock.Key{f.claim("acme").Key})
			if err != nil || len(whole[0].Request) == 0 {
				t.Errorf("the request was not kept: %v", err)
			}
		})
		t.Run("with none, the request is kept only while the outcome is unknown", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nstore_requests: none"))
			for _, step := range []struct {
				status int
				stored bool
			}{{422, false}, {500, true}, {200, false}} {
				f.app.reply(step.status, "")
				f.send(f.acme(`{"id":"evt_1"}`))
				records, err := f.store.Read(context.Background(), []lock.Key{f.claim("acme").Key})
				if err != nil || (records[0].Request != nil) != step.stored {
					t.Errorf("after %d, %d bytes are kept (%v)", step.status, len(records[0].Request), err)
				}
			}
		})
	})
}

func testDuplicatesWaitAndGetOneResponse(t *testing.T, open func(*testing.T) store) {
	one := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nwait: 50s"))
	other := newFixture(t, one.app, one.store, acmeRoute(jsonID+"\nwait: 50s"))
	arrived, release := one.app.hold(t)
	first := one.sendAsync(one.acme(`{"id":"evt_1"}`))
	<-arrived
	var waiting []<-chan clientResponse
	for i := range 20 {
		f := []*fixture{one, other}[i%2]
		waiting = append(waiting, f.sendAsync(f.acme(`{"id":"evt_1"}`)))
	}
	one.inFlight(11)
	other.inFlight(10)
	other.awaitPolling() // at least one duplicate is now waiting
	release()
	ended := time.Now()
	original := <-first
	original.want(t, 200, "fresh")
	original.wantBody(t, "held")
	waited := false
	for _, c := range waiting {
		resp := <-c
		waited = waited || resp.result == "waited"
		resp.want(t, 200, "replay")
		resp.wantBody(t, "held")
		wantHeader(t, resp.header, "Idempotent-Replayed", "true")
	}
	if !waited {
		t.Error(`no duplicate got the result "waited"`)
	}
	if took := time.Since(ended); took > 25*time.Second { // well below the 50 s wait
		t.Errorf("the duplicates got their responses after %v", took)
	}
	one.wantHits(1)
}

func testBusyHasRetryAfter(t *testing.T, open func(*testing.T) store) {
	f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nwait: 200ms\nlease: 30s"))
	arrived, release := f.app.hold(t)
	first := f.sendAsync(f.acme(`{"id":"evt_1"}`))
	<-arrived
	start := time.Now()
	resp := f.expect(f.acme(`{"id":"evt_1"}`), 503, "busy")
	if took := time.Since(start); took < 200*time.Millisecond || took > 20*time.Second {
		t.Errorf("it waited %v, want 200ms", took)
	}
	after, err := strconv.Atoi(resp.header.Get("Retry-After"))
	if err != nil {
		t.Fatalf("parsing Retry-After: %v", err)
	}
	if after < 1 || after > 30 {
		t.Errorf("Retry-After = %d, want 1 to 30", after)
	}
	release()
	if resp := <-first; resp.result != "fresh" {
		t.Errorf("the first got %d %q", resp.status, resp.result)
	}
	f.expect(f.acme(`{"id":"evt_1"}`), 200, "replay")
	f.wantHits(1)
}

func testOneDuplicateRetriesAfterFailure(t *testing.T, open func(*testing.T) store) {
	f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nwait: 50s"))
	arrived, fail := f.app.hold(t)
	f.app.handle(func(h http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, req *http.Request) {
			if req.Header.Get("Oncegate-Attempt") == "1" {
				w = failingWriter{w}
			}
			h(w, req)
		}
	}(f.app.handler))
	first := f.sendAsync(f.acme(`{"id":"evt_1"}`))
	<-arrived
	var waiting []<-chan clientResponse
	for range 5 {
		waiting = append(waiting, f.sendAsync(f.acme(`{"id":"evt_1"}`)))
	}
	f.inFlight(6)
	fail()
	if resp := <-first; resp.status != 503 || resp.result != "failed" {
		t.Errorf("the first got %d %q", resp.status, resp.result)
	}
	results := map[string]int{}
	for _, c := range waiting {
		resp := <-c
		results[fmt.Sprint(resp.status, resp.result)]++
	}
	if results["200fresh"] != 1 || results["200waited"]+results["200replay"] != 4 {
		t.Errorf("results = %v", results)
	}
	f.wantHits(2)
}

// A failingWriter changes the response's status to 503.
type failingWriter struct{ http.ResponseWriter }

func (w failingWriter) Write(b []byte) (int, error) {
	w.WriteHeader(503)
	return w.ResponseWriter.Write(b)
}

func TestSenderLeaves(t *testing.T) {
	t.Parallel()
	const body = `{"id":"evt_1"}`
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("the attempt continues and the retry gets its response", func(t *testing.T) { testAttemptContinues(t, open, body) })
		t.Run("repeated disconnects leak nothing", func(t *testing.T) { testRepeatedDisconnects(t, open) })
		t.Run("one duplicate disconnects and the others keep waiting", func(t *testing.T) { testDuplicateDisconnects(t, open, body) })
	})
	t.Run("a sender that half-closes gets its response", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
		arrived, release := f.app.hold(t)
		c := f.dial()
		c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: " + strconv.Itoa(len(body)) + "\r\n\r\n" + body)
		<-arrived
		c.Conn.(*net.TCPConn).CloseWrite()
		release()
		resp := c.readResponse(t)
		resp.want(t, 200, "fresh")
		resp.wantBody(t, "held")
	})
	t.Run("a duplicate that half-closes does not get a 2xx", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nwait: 50s"))
		arrived, release := f.app.hold(t)
		first := f.sendAsync(f.acme(body))
		<-arrived
		c := f.dial()
		c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: " + strconv.Itoa(len(body)) + "\r\n\r\n" + body)
		f.inFlight(2)
		c.Conn.(*net.TCPConn).CloseWrite()
		if resp := c.readResponse(t); resp.err == nil && resp.status != 503 {
			t.Errorf("got %d %q", resp.status, resp.result)
		}
		release()
		<-first
	})
	t.Run("an unclaimed delivery continues", testUnclaimedDeliveryContinues)
	t.Run("a pass-through request is canceled", testPassThroughIsCanceled)
	for name, partial := range map[string]string{
		"within the headers":    "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Si",
		"before the body":       "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: 1000\r\n\r\n",
		"within the body":       "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: 1000\r\n\r\n" + body,
		"within a chunk":        "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nTransfer-Encoding: chunked\r\n\r\nff\r\n" + body,
		"before the last chunk": "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nTransfer-Encoding: chunked\r\n\r\ne\r\n" + body + "\r\n",
		"with an invalid chunk": "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nTransfer-Encoding: chunked\r\n\r\ne\r\n" + body + "\r\nzz\r\n",
	} {
		t.Run("a delivery that ends "+name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
			c := f.dial()
			c.write(partial)
			c.Conn.(*net.TCPConn).CloseWrite()
			if resp := c.readResponse(t); resp.err == nil && resp.status != 400 {
				t.Errorf("got %d %q", resp.status, resp.result)
			}
			f.wantHits(0)
			if f.records() != 0 {
				t.Error("something was stored")
			}
		})
	}
}

func testAttemptContinues(t *testing.T, open func(*testing.T) store, body string) {
	f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nwait: 50s"))
	arrived, release := f.app.hold(t)
	ctx, leave := context.WithCancel(t.Context())
	first := f.sendAsync(f.acme(body).WithContext(ctx))
	inApp := <-arrived
	leave()
	if resp := <-first; resp.err == nil {
		t.Fatalf("the sender did not leave: %v", resp)
	}
	testenv.Eventually(t, "the sender has left", f.front.Left)
	second := f.sendAsync(f.acme(body))
	f.inFlight(2)
	select {
	case <-inApp.Context().Done():
		t.Error("the app's request was canceled")
	default:
	}
	release()
	retry := <-second
	retry.want(t, 200, "replay")
	retry.wantBody(t, "held")
	f.expect(f.acme(body), 200, "replay")
	f.wantHits(1)
	// The first delivery is logged as fresh and canceled, without a response status.
	testenv.Eventually(t, "the delivery is counted", func() bool { return f.metric(`oncegate_deliveries_total{result="fresh",route="acme"}`) == "1" })
	for line := range strings.Lines(f.log.String()) {
		if strings.Contains(line, `"result":"fresh"`) && (strings.Contains(line, `"status"`) || !strings.Contains(line, `"error":"canceled"`)) {
			t.Errorf("unexpected log line: %s", line)
		}
	}
}

func testRepeatedDisconnects(t *testing.T, open func(*testing.T) store) {
	f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nwait: 50s"))
	for i := range 50 {
		id := fmt.Sprintf(`{"id":"evt_%d"}`, i)
		arrived, release := f.app.hold(t)
		ctx, leave := context.WithCancel(t.Context())
		first := f.sendAsync(f.acme(id).WithContext(ctx))
		<-arrived
		leave()
		<-first
		release()
		if resp := f.send(f.acme(id)); resp.status != 200 || resp.body != "held" {
			t.Fatalf("event %d: %d %q %v", i, resp.status, resp.body, resp.err)
		}
	}
	f.wantHits(50)
	f.inFlight(0)
}

func testDuplicateDisconnects(t *testing.T, open func(*testing.T) store, body string) {
	f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nwait: 50s"))
	arrived, release := f.app.hold(t)
	first := f.sendAsync(f.acme(body))
	<-arrived
	ctx, leave := context.WithCancel(t.Context())
	second, third := f.sendAsync(f.acme(body).WithContext(ctx)), f.sendAsync(f.acme(body))
	f.inFlight(3)
	leave()
	<-second
	f.inFlight(2)
	release()
	if resp := <-first; resp.result != "fresh" {
		t.Errorf("the first got %q", resp.result)
	}
	if resp := <-third; !sameResult(resp.result, "replay") {
		t.Errorf("the third got %q", resp.result)
	}
	f.wantHits(1)
}

func testUnclaimedDeliveryContinues(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\non_missing_key: forward"))
	arrived, release := f.app.hold(t)
	ctx, leave := context.WithCancel(t.Context())
	first := f.sendAsync(f.acme("{}").WithContext(ctx))
	inApp := <-arrived
	leave()
	<-first
	testenv.Eventually(t, "the sender has left", f.front.Left)
	select {
	case <-inApp.Context().Done():
		t.Fatal("the app's request was canceled")
	case <-time.After(time.Second): // time for a wrong cancellation to reach the app
	}
	release()
	f.inFlight(0)
	testenv.Eventually(t, "the delivery is counted", func() bool { return f.metric(`oncegate_deliveries_total{result="unclaimed",route="acme"}`) == "1" })
}

func testPassThroughIsCanceled(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
	arrived, _ := f.app.hold(t)
	ctx, leave := context.WithCancel(t.Context())
	first := f.sendAsync(f.post("/pass", "{}").WithContext(ctx))
	inApp := <-arrived
	leave()
	<-first
	<-inApp.Context().Done()
}

func TestBodies(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmax_body: 1000B"))
	fill := func(id string, n int) string {
		start := `{"id":"` + id + `","x":"`
		return start + fmt.Sprintf("%0*d", n-len(start)-2, 0) + `"}`
	}
	chunked := func(req *http.Request) *http.Request {
		req.Body, req.ContentLength = io.NopCloser(io.MultiReader(req.Body)), -1
		return req
	}
	t.Run("the size limit is exact", func(t *testing.T) {
		f.expect(f.acme(fill("1", 1000)), 200, "fresh")
		f.expect(chunked(f.acme(fill("2", 1000))), 200, "fresh")
		f.expect(f.acme(fill("3", 1001)), 413, "malformed")
		f.expect(chunked(f.acme(fill("4", 1001))), 413, "malformed")
		f.expect(chunked(f.acme(`{"id":"5"}`+strings.Repeat(" ", 2<<20))), 413, "malformed")
		f.wantHits(2)
	})
	t.Run("data after the JSON value", func(t *testing.T) {
		f.expect(f.acme(`{"id":"6"}   `), 200, "fresh")
		f.expect(f.acme(`{"id":"7"}{}`), 400, "malformed")
		f.wantHits(3)
	})
	t.Run("a slow body is rejected", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
		f.handler.SetTimes(100*time.Millisecond, time.Minute)
		c := f.dial()
		c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, "x") + "\r\nContent-Length: 1000\r\n\r\n{")
		if resp := c.readResponse(t); resp.status != 400 || resp.result != "malformed" {
			t.Errorf("got %d %q %v", resp.status, resp.result, resp.err)
		}
		f.wantHits(0)
	})
	t.Run("a stalled unsigned request is rejected without using capacity", func(t *testing.T) {
		for _, head := range []string{"X-None: 1", "X-Sig: zz"} {
			c := f.dial()
			c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\n" + head + "\r\nContent-Length: 100\r\n\r\n")
			if resp := c.readResponse(t); resp.status != 401 || resp.result != "unverified" {
				t.Errorf("got %d %q %v", resp.status, resp.result, resp.err)
			}
		}
		f.inFlight(0)
	})
	t.Run("a sender that does not read the response times out", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
		f.handler.SetTimes(time.Minute, 100*time.Millisecond)
		f.app.handle(func(w http.ResponseWriter, _ *http.Request) { io.CopyN(w, zeros{}, 64<<20) })
		body := `{"id":"evt_1"}`
		c := f.dial()
		c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: 14\r\n\r\n" + body)
		testenv.Eventually(t, "the app has the request", func() bool { return f.app.count() == 1 })
		f.inFlight(0) // while it is still connected
		c.Close()
		f.expect(f.acme(body), 200, "replay")
	})
}
