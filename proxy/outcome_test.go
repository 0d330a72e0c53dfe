package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/queue/consume"
)

func TestOnlyTheAppsOwn503IsReleased(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, header string
		want         lock.State
	}{
		{"Retry-After", "Retry-After: 0", lock.StateReleased},
		{"Laravel", "Content-Type: application/json\r\nCache-Control: no-cache, private", lock.StateReleased},
		{"plain PHP", "Content-Type: text/html; charset=UTF-8", lock.StateReleased},
		{"PHP with expose_php", "X-Powered-By: PHP/8.4.1", lock.StateReleased},
		{"Apache", "Content-Type: text/html; charset=iso-8859-1", lock.StateUnknown},
		{"a static error page", "Content-Type: text/html; charset=UTF-8\r\nAccept-Ranges: bytes", lock.StateUnknown},
		{"a hosting panel", "X-Powered-By: PleskLin", lock.StateUnknown},
		{"HAProxy", "Content-Type: text/html\r\nCache-Control: no-cache", lock.StateUnknown},
		{"Envoy", "Content-Type: text/plain", lock.StateUnknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			app := newRawApp(t, always("HTTP/1.1 503 Service Unavailable\r\n"+c.header+"\r\nContent-Length: 0\r\n\r\n"))
			r := startFixture(t, app.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
			r.expect(r.acme(`{"id":"e"}`), 503, "failed")
			if got := r.claim("acme").State; got != c.want {
				t.Errorf("the claim is %s, want %s", got, c.want)
			}
		})
	}
}

func TestStatusesThatMayFollowAnEffect(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		settings          string
		unknown, released []int
	}{
		{"on_unknown: retry", []int{500}, []int{302, 404, 422}},
		{"on_unknown: hold", []int{301, 302, 400, 404, 409, 422, 500}, []int{401, 403, 405, 413, 419, 429, 431}},
		{"on_unknown: hold\nunknown_statuses: [-404]", []int{422, 500, 502, 503}, []int{404}},
		{"on_unknown: hold\nunknown_statuses: [502, 504, 403]", []int{403, 404, 503}, []int{500}},
	} {
		r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\n"+c.settings))
		for want, statuses := range map[lock.State][]int{lock.StateUnknown: c.unknown, lock.StateReleased: c.released} {
			for _, status := range statuses {
				r.app.reply(status, "")
				r.expect(r.acme(fmt.Sprintf(`{"id":"%d"}`, status)), status, "failed")
				if got := r.event(fmt.Sprint(status)).State; got != want {
					t.Errorf("%q: a %d left the claim %s, want %s", c.settings, status, got, want)
				}
			}
		}
	}
	t.Run("broker messages", func(t *testing.T) {
		r := newQueueFixture(t, newMem(), "20s", jsonID+", on_unknown: hold")
		for _, status := range []int{404, 503} {
			r.app.reply(status, "")
			r.consumes(fmt.Sprintf(`{"id":"%d"}`, status), consume.Unknown)
		}
	})
}

// event returns the claim of an event on acmeRoute.
func (r *fixture) event(key string) *lock.Record {
	r.t.Helper()
	records, err := r.store.Read(r.t.Context(), []lock.Key{lock.KeyOf("shop", "acme", key)})
	if err != nil {
		r.t.Fatal(err)
	}
	return &records[0]
}

func TestRepeatedUnknownOutcomesHoldTheEvent(t *testing.T) {
	t.Parallel()
	const body = `{"id":"e"}`
	t.Run("deliveries", func(t *testing.T) {
		onStores(t, func(t *testing.T, open func(*testing.T) store) {
			r := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nmax_unknown_attempts: 3"))
			r.app.reply(500, "")
			for range 3 {
				r.expect(r.acme(body), 500, "failed")
			}
			r.expect(r.acme(body), 503, "held")
		})
	})
	t.Run("the inbox", func(t *testing.T) {
		r := newInboxFixture(t, "schedule: 100ms")
		r.app.reply(500, "")
		r.inbox.Start()
		r.expect(r.acme(body), 200, "accepted")
		eventually(t, func() bool { return !r.event("e").Scheduled() || r.app.count() > 3 })
		r.wantHits(3)
	})
}

func TestProviderRetriesAreNotLimitedByDefault(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
	r.app.reply(500, "")
	for range 10 {
		r.expect(r.acme(`{"id":"e"}`), 500, "failed")
	}
	r.app.handle(nil)
	r.expect(r.acme(`{"id":"e"}`), 200, "fresh")
}

func TestErrorsDoNotCountWhileEveryEventFails(t *testing.T) {
	t.Parallel()
	keys := []string{"a", "b", "c"}
	body := func(key string) string { return fmt.Sprintf(`{"id":%q}`, key) }
	t.Run("the inbox drains afterwards", func(t *testing.T) {
		r := newInboxFixture(t, "schedule: 100ms")
		r.app.reply(500, "")
		for _, key := range keys {
			r.expect(r.acme(body(key)), 200, "accepted")
		}
		r.inbox.Start()
		eventually(t, func() bool { return r.app.count() > 4*len(keys) || !r.event("a").Scheduled() })
		if !r.event("a").Scheduled() {
			t.Fatal("the event is held")
		}
		r.app.handle(nil)
		for _, key := range keys {
			r.becomes("acme", key, lock.StateDone)
		}
	})
	t.Run("several bad events are held if others succeed", func(t *testing.T) {
		r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmax_unknown_attempts: 2"))
		for round, failing := range [][]string{keys, keys, {"c"}} { // at first, c looks like an outage
			r.app.reply(500, "")
			for _, key := range failing {
				r.expect(r.acme(body(key)), 500, "failed")
			}
			r.app.handle(nil)
			r.expect(r.acme(body(fmt.Sprint(round))), 200, "fresh")
		}
		for _, key := range keys {
			r.expect(r.acme(body(key)), 503, "held")
		}
	})
}

func TestGatewayErrorsCountOnlyWhileOtherEventsSucceed(t *testing.T) {
	t.Parallel()
	const body = `{"id":"e"}`
	t.Run("the inbox drains after an outage", func(t *testing.T) {
		r := newInboxFixture(t, "schedule: 100ms\nmax_unknown_attempts: 1")
		r.inbox.Start()
		r.expect(r.acme(`{"id":"before"}`), 200, "accepted")
		r.becomes("acme", "before", lock.StateDone)
		r.app.reply(502, "")
		r.expect(r.acme(body), 200, "accepted")
		eventually(t, func() bool { return r.app.count() > 4 })
		r.app.handle(nil)
		r.becomes("acme", "e", lock.StateDone)
	})
	t.Run("an event that kills its worker is held", func(t *testing.T) {
		r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmax_unknown_attempts: 3"))
		for i := range 3 {
			r.app.reply(502, "")
			r.expect(r.acme(body), 502, "failed")
			r.app.handle(nil)
			r.expect(r.acme(fmt.Sprintf(`{"id":"other_%d"}`, i)), 200, "fresh")
		}
		r.expect(r.acme(body), 503, "held")
	})
}

func TestLargeResponseWithoutDiskSpace(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
	r.setMaxSpooled(1 << 20)
	r.app.handle(func(w http.ResponseWriter, req *http.Request) {
		io.CopyN(w, zeros{}, 3<<20)
		if strings.HasSuffix(req.Header.Get("Oncegate-Event"), "truncated") {
			panic(http.ErrAbortHandler)
		}
	})
	r.expect(r.acme(`{"id":"truncated"}`), 502, "unknown")
	for _, result := range []string{"fresh", "replay"} {
		if got := r.expect(r.acme(`{"id":"complete"}`), 200, result); got.body != "" || got.header.Get("Oncegate-Answer") != "stub" {
			t.Errorf("%s: got %d bytes and %v, want a stub", result, len(got.body), got.header)
		}
	}
	if n := r.engine.OnDisk(); n != 0 {
		t.Errorf("%d bytes are left on disk", n)
	}
}

func (r *fixture) getPage() *http.Request {
	req := r.post("/page", "")
	req.Method = http.MethodGet
	return req
}

// A web server that is reloading may close a connection just as its next request arrives.
func TestClosedIdleConnectionFailsNoRequest(t *testing.T) {
	t.Parallel()
	app := newRawApp(t, func(c *rawConn) {
		c.request()
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
		c.in.Peek(1)
	})
	r := startFixture(t, app.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	for req, result := range map[*http.Request]string{r.acme(`{"id":"e"}`): "fresh", r.post("/form", "{}"): "", r.getPage(): ""} {
		r.expect(r.getPage(), 200, "")
		r.expect(req, 200, result)
	}
}

func TestLateBytesAreNotTheNextResponse(t *testing.T) {
	t.Parallel()
	app := newRawApp(t, func(c *rawConn) {
		c.request()
		c.write("HTTP/1.1 304 Not Modified\r\n\r\n")
		c.in.Peek(1)
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlate")
	})
	r := startFixture(t, app.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	r.expect(r.getPage(), 304, "")
	r.expect(r.acme(`{"id":"e"}`), 304, "failed")
	r.expect(r.getPage(), 304, "")
	r.expect(r.getPage(), 304, "")
}
