package proxy_test

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestPagesThatTakeNoTurn(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), stripeCheckout)
	const target = "/checkout/success?session_id=cs_1"
	head := r.visit(target)
	head.Method = http.MethodHead
	for _, req := range []*http.Request{
		head, r.post(target, ""), r.visit(target, "Sec-Purpose", "prefetch;prerender"),
		r.visit("/checkout/success"), r.visit(target + "&session_id=cs_2"), r.visit("/checkout?session_id=cs_1"),
	} {
		r.expect(req, 200, "")
	}
	if n := r.sum("oncegate_store_round_trip_records_count"); n != 0 {
		t.Errorf("the store was asked %d times", n)
	}
}

func TestStreamEndsItsTurnWithItsHead(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), stripeCheckout)
	r.app.answer(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		w.(http.Flusher).Flush()
		<-req.Context().Done()
	})
	for range 2 { // the second would be skipped, as the same client's
		resp, err := sender.RoundTrip(r.visit("/checkout/success?session_id=cs_1"))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
	}
	if r.sum(skippedPages) != 0 {
		t.Error("the stream has kept its turn")
	}
}

// PHP goes on when its client has left.
func TestPageKeepsItsTurnWhenItsVisitorLeaves(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), stripeCheckout)
	arrived, release := r.app.hold(t)
	defer release()
	ctx, leave := context.WithCancel(t.Context())
	r.later(r.visit("/checkout/success?session_id=cs_1").WithContext(ctx))
	<-arrived
	leave()
	eventually(t, func() bool { return r.sum("http_server_request_duration_seconds_count") == 1 })
	r.later(r.checkout("evt_1", "expired", "cs_1"))
	r.polls()
	r.later(r.visit("/checkout/success?session_id=cs_1"))
	r.polls()
	r.hits(1)
	if r.sum(skippedPages) != 0 {
		t.Error("the visitor's next page is taken for a second one")
	}
}

const skippedPages = `oncegate_turns_total{holder="page",object="checkout",result="skipped"`

// A stranger keeps pages open, for the delivery's object and for many others.
func TestStrangersPagesHarmNoDelivery(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), "pages_in_flight: 8\n"+strings.Replace(stripeCheckout, "wait: 1m, after_wait: forward", "wait: 20ms, after_wait: refuse", 1))
	arrived, release := r.app.hold(t)
	var pages []<-chan clientAnswer
	for i := range 100 {
		pages = append(pages, r.later(r.visit(fmt.Sprint("/checkout/success?session_id=cs_", i/2))))
		<-arrived
	}
	if turns := r.turns("checkout"); turns > 8 || r.sum(skippedPages) < 50 {
		t.Errorf("%d pages have a turn, and %d were skipped", turns, r.sum(skippedPages))
	}
	r.app.say(200, "ok")
	r.expect(r.checkout("evt_1", "expired", "cs_0"), 200, "fresh")
	release()
	allOK(t, pages...)
	eventually(t, func() bool { return r.turns("checkout") == 0 })
}

var manyPages = flag.Int("pages", 300, "how many pages TestManyPages loads")

// However fast a stranger loads pages, a hundred a second reach the store; the others are counted.
func TestManyPages(t *testing.T) {
	t.Parallel()
	r, began := newRig(t, newApp(t), newMem(), stripeCheckout), time.Now()
	for i := range *manyPages {
		page := r.later(r.visit(fmt.Sprint("/checkout/success?session_id=cs_", i)))
		if i%100 == 0 {
			r.expect(r.checkout(fmt.Sprint("evt_", i), "expired", fmt.Sprint("cs_", i)), 200, "fresh")
		}
		allOK(t, page)
	}
	most := 100 * (1 + int(time.Since(began).Seconds()))
	eventually(t, func() bool { return *manyPages-r.sum(skippedPages) <= most && r.turns("checkout") == 0 })
}
