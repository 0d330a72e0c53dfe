package proxy_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"oncegate/lock"
)

// never is a route whose sender never comes again, so that what fails is forwarded
// where it may be.
func never(more string) string { return acmeRoute(jsonID + "\nretry_window: 0s\n" + more) }

// stall begins deliveries that look right, have a wrong signature, and go no further
// than this.
func (r *rig) stall(n, announced int, sent string) (all []*wire) {
	r.t.Helper()
	for range n {
		c := r.dial()
		c.say(fmt.Sprintf("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: %s\r\nContent-Length: %d\r\n\r\n%s", mac("other", "x"), announced, sent))
		all = append(all, c)
	}
	return all
}

func (r *rig) unread(n int64) {
	r.t.Helper()
	eventually(r.t, func() bool { got, _ := r.engine.Unread(); return got == n })
}

func (r *rig) dropped(n int) {
	r.t.Helper()
	eventually(r.t, func() bool {
		return r.counts(`oncegate_deliveries_total{result="unread",route="acme"}`) == fmt.Sprint(n)
	})
}

// forged wants a delivery with a wrong signature to be refused.
func (r *rig) forged() {
	r.t.Helper()
	before := r.app.count()
	r.expect(r.post("/hooks/acme", `{"id":"evt_x"}`, "X-Sig", mac("other", `{"id":"evt_x"}`)), 401, "unverified")
	r.hits(before)
}

// TestUnverified: what nobody vouches for never reaches the app of an enforced
// route, and takes nothing of what verified deliveries need.
func TestUnverified(t *testing.T) {
	t.Run("S01 strangers hold all places of who is being read", testStrangersHoldAllPlacesOfWhoIsBeingRead)
	t.Run("S01 strangers hold all bytes of who is being read", testStrangersHoldAllBytesOfWhoIsBeingRead)
	t.Run("S01 what is verified and has no room is forwarded, so far as there is room for that", testWhatIsVerifiedAndHasNoRoomIsForwarded)
	t.Run("S01 where refuse is said, what is verified and has no room is refused", testOverloadRefuses)
	t.Run("S01 the store is out, the body too large, the Gate closed", testStoreIsOut)
	t.Run("S01 a step that crashes", testStepThatCrashes)
	t.Run("S01 what needs no signature leaves room for what does", testWhatNeedsNoSignatureLeavesRoomForWhatDoes)
	t.Run("S01 a verifier that takes its time can be given up", testVerifierThatTakesItsTimeCanBeGivenUp)
	t.Run("S01 who doesn't read its refusal holds nothing", testWhoDoesntReadItsRefusalHoldsNothing)
}

func testStrangersHoldAllPlacesOfWhoIsBeingRead(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), "max_in_flight: 1\n"+never(""))
	first := r.stall(1, 100, "x")[0]
	r.unread(1)
	r.stall(69, 100, "x")
	r.dropped(6) // all have come
	r.unread(64)
	for i := range 3 {
		r.forged()
		r.expect(r.acme(fmt.Sprintf(`{"id":"evt_%d"}`, i)), 200, "fresh")
	}
	r.hits(3)
	if a := first.record(t); a.status != 503 || a.result != "unread" || a.header.Get("Retry-After") == "" {
		t.Errorf("the one that came first: %d %q %v", a.status, a.result, a.err)
	}
	r.dropped(7)
}

func testStrangersHoldAllBytesOfWhoIsBeingRead(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), "max_in_flight_bytes: 128KiB\nmax_answer: 1KiB\n"+never("max_body: 60KiB"))
	for i := range 8 { // each takes the room of the one before
		r.stall(1, 60<<10, strings.Repeat("x", 20<<10))
		if i > 0 {
			r.dropped(i)
		}
		eventually(t, func() bool { _, bytes := r.engine.Unread(); return bytes > 16<<10 })
	}
	for i := range 3 {
		r.forged()
		body := fmt.Sprintf(`{"id":"evt_%d","x":"%s"}`, i, strings.Repeat("x", 20<<10))
		r.expect(r.acme(body), 200, "fresh")
	}
	if _, bytes := r.engine.Unread(); bytes > 32<<10 {
		t.Errorf("%d bytes are held of the unread, of 32 KiB", bytes)
	}
}

func testWhatIsVerifiedAndHasNoRoomIsForwarded(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), "max_in_flight: 1\n"+never(""))
	arrived, release := r.app.hold(t)
	first := r.later(r.acme(`{"id":"evt_1"}`))
	<-arrived
	second := r.later(r.acme(`{"id":"evt_2"}`))
	<-arrived
	r.forged()
	r.expect(r.acme(`{"id":"evt_3"}`), 503, "overload")
	r.hits(2)
	release()
	if a := <-first; a.result != "fresh" {
		t.Errorf("the first: %d %q", a.status, a.result)
	}
	if a := <-second; a.status != 200 || a.result != "unclaimed" {
		t.Errorf("the second: %d %q", a.status, a.result)
	}
	for series, want := range map[string]string{"true": "1", "false": "0"} {
		if n := r.counts(`oncegate_forwarded_unclaimed_total{result="unclaimed",route="acme",verified="` + series + `"}`); n != want {
			t.Errorf("verified %s: %s", series, n)
		}
	}
	if log := r.log.String(); !strings.Contains(log, `"verified":true`) || strings.Contains(log, `"verified":false`) {
		t.Errorf("the log:\n%s", log)
	}
}

func testOverloadRefuses(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), "max_in_flight: 1\n"+never("on_overload: refuse"))
	arrived, release := r.app.hold(t)
	first := r.later(r.acme(`{"id":"evt_1"}`))
	<-arrived
	r.expect(r.acme(`{"id":"evt_2"}`), 503, "overload")
	release()
	<-first
	r.hits(1)
}

func testStoreIsOut(t *testing.T) {
	s := &faultyStore{store: newMem()}
	r := newRig(t, newApp(t), s, never("max_body: 1KiB"))
	s.fail(func(context.Context, []lock.Change) error { return lock.ErrUnavailable })
	r.forged()
	s.fail(nil)
	large := r.post("/hooks/acme", "", "X-Sig", mac("other", "x"))
	large.Body, large.ContentLength = io.NopCloser(io.LimitReader(zeros{}, 2<<10)), -1
	r.expect(large, 413, "malformed")
	if err := r.gate.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.forged()
	r.hits(0)
	r.expect(r.acme(`{"id":"evt_1"}`), 200, "unclaimed") // verified
}

func testStepThatCrashes(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), never(""))
	req := httptest.NewRequest(http.MethodPost, "/hooks/acme", crashingBody{})
	req.Header.Set("X-Sig", mac("other", "x"))
	func() {
		defer func() {
			if recover() == nil {
				t.Error("it did not crash")
			}
		}()
		r.handler.ServeHTTP(httptest.NewRecorder(), req)
	}()
	r.hits(0)
	r.inFlight(0)
	r.log.take()
}

func testWhatNeedsNoSignatureLeavesRoomForWhatDoes(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), "max_in_flight: 4\n"+acmeRoute(jsonID)+"  bare: {path: /bare, verify: none, key: [{json: /id}], retry_window: 0s, app_limit: 0s}\n")
	arrived, release := r.app.hold(t)
	var all []<-chan clientAnswer
	for i := range 2 {
		all = append(all, r.later(r.post("/bare", fmt.Sprintf(`{"id":"evt_%d"}`, i))))
		<-arrived
	}
	r.expect(r.post("/bare", `{"id":"evt_9"}`), 503, "overload")
	for i := range 4 {
		all = append(all, r.later(r.acme(fmt.Sprintf(`{"id":"evt_%d"}`, i))))
		<-arrived
	}
	release()
	for _, c := range all {
		if a := <-c; a.result != "fresh" {
			t.Errorf("got %d %q", a.status, a.result)
		}
	}
}

func testVerifierThatTakesItsTimeCanBeGivenUp(t *testing.T) {
	requested, never := make(chan bool), make(chan bool)
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Slow") == "" {
			return
		}
		requested <- true
		select {
		case <-never:
		case <-r.Context().Done():
		}
	}))
	defer slow.Close()
	defer close(never)
	r := newRig(t, newApp(t), newMem(), "max_in_flight: 1\nroutes:\n  acme: {path: /hooks/acme, verify: {http: "+slow.URL+"}, key: [{json: /id}], app_limit: 0s}\n")
	var all []<-chan clientAnswer
	for range 64 {
		all = append(all, r.later(r.post("/hooks/acme", "{}", "X-Slow", "1")))
		<-requested // so that they come one after the other
	}
	r.unread(64)
	r.expect(r.post("/hooks/acme", `{"id":"evt_1"}`), 200, "fresh")
	if a := <-all[0]; a.status != 503 || a.result != "unread" {
		t.Errorf("the one that came first: %d %q %v", a.status, a.result, a.err)
	}
	r.hits(1)
}

func testWhoDoesntReadItsRefusalHoldsNothing(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), never(""))
	c := r.stall(1, 5, "12345")[0]
	if a := c.record(t); a.status != 401 {
		t.Errorf("got %d", a.status)
	}
	r.inFlight(0)
}

// A crashingBody can't be read without a programming error.
type crashingBody struct{}

func (crashingBody) Read([]byte) (int, error) { panic("a fault") }

// TestSteadySender: beside strangers who come faster than they are dropped, a
// sender's deliveries get through, each at once.
func TestSteadySender(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), "max_in_flight: 8\nmax_in_flight_bytes: 2MiB\nmax_answer: 1KiB\n"+never("max_body: 1MiB"))
	stop, over := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(over)
		var ring [100]net.Conn
		for i := 0; ; i++ {
			at := &ring[i%len(ring)]
			if *at != nil {
				(*at).Close()
			}
			conn, err := net.Dial("tcp", r.front.Listener.Addr().String())
			if err != nil {
				t.Error(err)
				return
			}
			*at = conn
			defer conn.Close()
			// It may be dropped meanwhile.
			_, _ = fmt.Fprintf(conn, "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: %s\r\nContent-Length: %d\r\n\r\n%s",
				mac("other", "x"), 1<<20, strings.Repeat("x", []int{1, 100 << 10, 600 << 10}[i%3]))
			select {
			case <-stop:
				return
			default:
			}
		}
	}()
	for i := range 100 {
		began := time.Now()
		r.expect(r.acme(fmt.Sprintf(`{"id":"evt_%d"}`, i)), 200, "fresh")
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("S01 delivery %d took %v", i, took)
		}
	}
	close(stop)
	<-over
	r.hits(100)
}
