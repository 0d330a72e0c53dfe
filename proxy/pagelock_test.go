package proxy_test

import (
	"flag"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock/object"
)

func TestPagesThatTakeNoLock(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), stripeCheckout)
	const target = "/checkout/success?session_id=cs_1"
	head := f.visit(target)
	head.Method = http.MethodHead
	for _, req := range []*http.Request{
		head, f.post(target, ""), f.visit(target, "Sec-Purpose", "prefetch;prerender"),
		f.visit("/checkout/success"), f.visit(target + "&session_id=cs_2"), f.visit("/checkout?session_id=cs_1"),
	} {
		f.expect(req, 200, "")
	}
	if n := f.sum("oncegate_store_round_trip_duration_seconds_count"); n != 0 {
		t.Errorf("the store was asked %d times", n)
	}
}

func TestReloadedPageWaitsForTheLock(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), stripeCheckout)
	const target = "/checkout/success?session_id=cs_1"
	arrived, release := f.app.hold(t)
	webhook := f.sendAsync(f.checkout("evt_1", "expired", "cs_1"))
	<-arrived
	var pages []<-chan clientResponse
	for range 5 { // one more than may wait
		pages = append(pages, f.sendAsync(f.visit(target)))
	}
	<-arrived
	release()
	allOK(t, append(pages, webhook)...)
	if n := f.sum(skippedPages); n != 1 {
		t.Errorf("%d requests skipped the lock, want 1", n)
	}
}

func TestStreamReleasesLockAfterHeaders(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), stripeCheckout)
	f.app.handle(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		w.(http.Flusher).Flush()
		<-req.Context().Done()
	})
	// The responses keep streaming. If they kept their object locks, the last request would
	// exceed the limit for one visitor and skip the lock.
	for range 5 {
		resp, err := sender.RoundTrip(f.visit("/checkout/success?session_id=cs_1"))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
	}
	if f.sum(skippedPages) != 0 {
		t.Error("the stream did not release its lock")
	}
}

const skippedPages = `oncegate_object_locks_total{holder="page",object="checkout",result="skipped"`

// An attacker keeps pages open for the delivery's object and for many others.
func TestOpenPagesDoNotBlockDeliveries(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), strings.Replace(stripeCheckout, "wait: 1m, on_timeout: forward", "wait: 20ms, on_timeout: reject", 1))
	arrived, release := f.app.hold(t)
	began := time.Now()
	var pages []<-chan clientResponse
	for i := range 100 {
		pages = append(pages, f.sendAsync(f.visit(fmt.Sprint("/checkout/success?session_id=cs_", i*3/4))))
		<-arrived
	}
	// On a slow machine, the first locks expire and make room for later pages.
	limit := 64 * (1 + int(time.Since(began)/object.MaxPageLock))
	if locks := f.locks("checkout"); locks > limit {
		t.Errorf("%d pages hold a lock, want at most %d", locks, limit)
	}
	if asked := len(pages) - f.sum(skippedPages); asked > limit {
		t.Errorf("%d pages asked for a lock, want at most %d", asked, limit)
	}
	f.app.reply(200, "ok")
	f.expect(f.checkout("evt_1", "expired", "cs_0"), 200, "fresh")
	release()
	allOK(t, pages...)
	testenv.Eventually(t, "the locks are released", func() bool { return f.locks("checkout") == 0 })
}

var manyPages = flag.Int("pages", 300, "how many pages TestManyPages loads")

// At most 100 page loads per second take a lock. The rest are counted as skipped.
func TestManyPages(t *testing.T) {
	t.Parallel()
	f, began := newFixture(t, newApp(t), newMem(), stripeCheckout), time.Now()
	for i := range *manyPages {
		page := f.sendAsync(f.visit(fmt.Sprint("/checkout/success?session_id=cs_", i)))
		if i%100 == 0 {
			f.expect(f.checkout(fmt.Sprint("evt_", i), "expired", fmt.Sprint("cs_", i)), 200, "fresh")
		}
		allOK(t, page)
	}
	limit := 100 * (1 + int(time.Since(began).Seconds()))
	testenv.Eventually(t, "the skipped pages are counted and the locks are released", func() bool { return *manyPages-f.sum(skippedPages) <= limit && f.locks("checkout") == 0 })
}

func TestPageRunsWithoutItsLockWhileTheStoreIsDown(t *testing.T) {
	t.Parallel()
	s := &faultyStore{store: newMem()}
	f := newFixture(t, newApp(t), s, strings.Replace(stripeCheckout, longTimeouts, "store_timeout: 200ms\n", 1))
	s.fail(connRefused)
	f.expect(f.visit("/checkout/success?session_id=cs_1"), 200, "")
	f.wantHits(1)
}
