//go:build integration

package proxy_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// PHP keeps running after its client disconnects, so a disconnect must not release the
// page's object lock.
func TestPageKeepsItsLockWhenItsVisitorLeaves(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), stripeCheckout)
	arrived, release := f.app.hold(t)
	defer release()
	ctx, leave := context.WithCancel(t.Context())
	var handler sync.WaitGroup
	handler.Go(func() {
		f.handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/checkout/success?session_id=cs_1", nil))
	})
	<-arrived
	leave()
	handler.Wait()
	f.sendAsync(f.checkout("evt_1", "expired", "cs_1"))
	f.awaitPolling()
	f.sendAsync(f.visit("/checkout/success?session_id=cs_1"))
	f.awaitPolling()
	f.wantHits(1)
	if f.sum(skippedPages) != 0 {
		t.Error("the visitor's next request skipped the lock")
	}
}

// The body timeout must not apply to the response or to the next request.
func TestStalledUploadsLeaveNoDeadline(t *testing.T) {
	t.Parallel()
	const limit = 2 * time.Second
	a := newApp(t)
	f := newFixture(t, a, newMem(), acmeRoute(jsonID))
	f.handler.SetUploadTime(limit)
	a.handle(func(w http.ResponseWriter, req *http.Request) {
		for range 3 {
			time.Sleep(limit * 2 / 5)
			io.WriteString(w, "data\n")
			http.NewResponseController(w).Flush()
		}
	})
	c := f.dial()
	for _, framed := range []string{withLength(strings.Repeat("a", 20<<10)), withLength("abc"), chunked("abc")} {
		c.write(uploadHead + framed)
		if resp := c.readResponse(t); resp.status != 200 || resp.body != "data\ndata\ndata\n" {
			t.Errorf("%.20q: got %d %q %v", framed, resp.status, resp.body, resp.err)
		}
		time.Sleep(limit) // past the previous request's deadline
	}
}
