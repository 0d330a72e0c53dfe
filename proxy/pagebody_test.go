package proxy_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

const postedCheckout = longTimeouts + `
objects: {stripe: {wait: 1m}}
pages:
  paid: {path: /paid, lock: [{object: stripe, key: {form: id}}, {object: stripe, key: {json: /id}}]}
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: ` + secret + `, lock: auto}
`

const (
	pageForm       = "application/x-www-form-urlencoded"
	pageLocksTaken = `oncegate_object_locks_total{holder="page",object="stripe",result="taken"`
)

func TestPageLockReadsTheBody(t *testing.T) {
	for _, c := range []struct {
		name, contentType, body string
		chunked                 bool
	}{
		{"form", pageForm, "card=private+text&id=cs%5F1", false},
		{"JSON", "application/json", `{"card": "private", "id": "cs_1"}`, false},
		{"chunked", pageForm, "id=cs_1", true},
		{"multipart", "multipart/form-data; boundary=b", "--b\r\nContent-Disposition: form-data; name=\"id\"\r\n\r\ncs_1\r\n--b--\r\n", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, s := newApp(t), newMem()
			one, other := newFixture(t, a, s, postedCheckout), newFixture(t, a, s, postedCheckout)
			page := other.post("/paid", c.body, "Content-Type", c.contentType, "Expect", "100-continue")
			if c.chunked {
				page.ContentLength = -1
			}
			wantSerialized(t, one, one.checkout("evt_1", "completed", "cs_1"), other, page)
			if got := a.last(t).body; got != c.body {
				t.Errorf("the app got %q, want %q", got, c.body)
			}
			if strings.Contains(other.log.String(), "private") {
				t.Error("the log contains the body")
			}
		})
	}
}

func TestUnsuitablePageBodyPassesWithoutALock(t *testing.T) {
	t.Parallel()
	large := `{"id":"cs_1"}` + strings.Repeat(" ", 1<<20)
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	io.WriteString(w, large)
	w.Close()
	for _, c := range []struct {
		name, body string
		chunked    bool
		header     []string
	}{
		{name: "large", body: large},
		{name: "large and chunked", body: large, chunked: true},
		{name: "compressed", body: compressed.String(), header: []string{"Content-Encoding", "gzip"}},
		{name: "malformed", body: `{"id":"cs_1"`},
		{name: "empty"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), postedCheckout)
			page := f.post("/paid", c.body, c.header...)
			if c.chunked {
				page.ContentLength = -1
			}
			f.expect(page, 200, "")
			if got := f.app.last(t).body; got != c.body {
				t.Errorf("the app got %d other bytes, want the %d that were sent", len(got), len(c.body))
			}
			if got := f.sum(pageLocksTaken); got != 0 {
				t.Errorf("got %d locks, want 0", got)
			}
		})
	}
}

// startPage sends the headers of a form for /paid, and waits until oncegate asks for the body.
func (f *fixture) startPage(t *testing.T, length int) *rawConn {
	c := f.dial()
	c.write(fmt.Sprintf("POST /paid HTTP/1.1\r\nHost: shop\r\nExpect: 100-continue\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n", pageForm, length))
	c.until(t, "\r\n\r\n")
	return c
}

func TestSlowPageBodyPassesWithoutALock(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), postedCheckout)
	const body = "id=cs_1&a=b"
	c := f.startPage(t, len(body))
	c.write(body[:8])
	time.Sleep(2100 * time.Millisecond) // past maxPageBodyTime
	c.write(body[8:])
	c.until(t, "response 1")
	if got := f.app.last(t).body; got != body {
		t.Errorf("the app got %q, want %q", got, body)
	}
	if got := f.sum(pageLocksTaken); got != 0 {
		t.Errorf("got %d locks, want 0", got)
	}
}

func TestOnlySoManyPageBodiesAreKeptInMemory(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), postedCheckout)
	var stalled []*rawConn
	for range 128 {
		stalled = append(stalled, f.startPage(t, 100))
	}
	f.expect(f.post("/paid", `{"id":"cs_1"}`), 200, "")
	if got := f.sum(pageLocksTaken); got != 0 {
		t.Errorf("got %d locks, want 0", got)
	}
	for _, c := range stalled {
		c.Close()
	}
	testenv.Eventually(t, "a page takes a lock again", func() bool {
		f.send(f.post("/paid", `{"id":"cs_1"}`))
		return f.sum(pageLocksTaken) > 0
	})
}

// The app alone would have received the form before the buyer left.
func TestFormReachesTheAppIfTheBuyerLeavesWhileItWaits(t *testing.T) {
	a, s := newApp(t), newMem()
	one, other := newFixture(t, a, s, postedCheckout), newFixture(t, a, s, postedCheckout)
	arrived, release := a.hold(t)
	webhook := one.sendAsync(one.checkout("evt_1", "completed", "cs_1"))
	<-arrived
	c := other.startPage(t, len("id=cs_1"))
	c.write("id=cs_1")
	other.awaitPolling()
	c.Close()
	other.awaitPolling()
	one.wantHits(1)
	release()
	allOK(t, webhook)
	testenv.Eventually(t, "the app has the form", func() bool { return a.count() == 2 })
}
