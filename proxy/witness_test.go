package proxy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
)

// TestWitness queries an HTTP witness after an attempt with an unknown outcome.
func TestWitness(t *testing.T) {
	const body = `{"id":"evt_1"}`
	newWitnessed := func(t *testing.T, reply *atomic.Value, more string) *fixture {
		witnessServer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/effects/evt_1" {
				t.Errorf("asked for %s", r.URL.Path)
			}
			fmt.Fprint(w, reply.Load())
		}))
		t.Cleanup(witnessServer.Close)
		r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+`
wait: 0s
on_unknown: witness
witness_response: {status: 202, body: "it is done"}
witness:
  - when: {json: /id, in: [evt_1]}
    with: {event: {json: /id}}
    http: `+witnessServer.URL+`/effects/{event}
`+more))
		r.app.reply(500, "an exception after the commit?")
		return r
	}

	t.Run("yes", func(t *testing.T) { testYes(t, newWitnessed, body) })
	t.Run("no", func(t *testing.T) {
		var reply atomic.Value
		reply.Store("no")
		r := newWitnessed(t, &reply, "")
		r.expect(r.acme(body), 500, "failed")
		r.app.reply(200, "done")
		eventually(t, func() bool { return r.send(r.acme(body)).status == 200 })
		r.wantHits(2)
	})
	t.Run("the witness fails and then recovers", func(t *testing.T) { testWitnessCantTell(t, newWitnessed, body) })
	t.Run("no rule matches the event", func(t *testing.T) {
		var reply atomic.Value
		r := newWitnessed(t, &reply, "")
		const other = `{"id":"evt_2"}`
		r.expect(r.acme(other), 500, "failed")
		eventually(t, func() bool { return r.send(r.acme(other)).result == "held" })
		r.wantHits(1)
	})
	t.Run("otherwise retry", func(t *testing.T) {
		var reply atomic.Value
		r := newWitnessed(t, &reply, "  - otherwise: retry\n")
		const other = `{"id":"evt_2"}`
		r.expect(r.acme(other), 500, "failed")
		r.app.reply(200, "done")
		eventually(t, func() bool { return r.send(r.acme(other)).status == 200 })
		r.wantHits(2)
	})
	t.Run("after a reload", func(t *testing.T) { testAfterReload(t, newWitnessed) })
}

func testYes(t *testing.T, newWitnessed func(t *testing.T, reply *atomic.Value, more string) *fixture, body string) {
	var reply atomic.Value
	reply.Store("yes")
	r := newWitnessed(t, &reply, "")
	r.expect(r.acme(body), 500, "failed")
	eventually(t, func() bool { return r.send(r.acme(body)).status == 202 })
	if a := r.expect(r.acme(body), 202, "replay"); a.body != "it is done" {
		t.Errorf("got body %q", a.body)
	}
	r.wantHits(1)
}

func testWitnessCantTell(t *testing.T, newWitnessed func(t *testing.T, reply *atomic.Value, more string) *fixture, body string) {
	var reply atomic.Value
	reply.Store("<html>")
	r := newWitnessed(t, &reply, "")
	r.expect(r.acme(body), 500, "failed")
	r.expect(r.acme(body), 503, "settling")
	reply.Store("yes")
	eventually(t, func() bool { return r.send(r.acme(body)).status == 202 })
	r.wantHits(1)
}

func testAfterReload(t *testing.T, newWitnessed func(t *testing.T, reply *atomic.Value, more string) *fixture) {
	var reply atomic.Value
	reply.Store("yes")
	r := newWitnessed(t, &reply, "")
	before := r.engine.Witnessed()["acme"]
	if err := r.engine.Reload(r.load("namespace: shop\n" + acmeRoute(jsonID+"\non_unknown: witness\nwitness: {with: {e: {json: /id}}, http: \"http://127.0.0.1:1/{e}\"}"))); err != nil {
		t.Fatal(err)
	}
	if after := r.engine.Witnessed()["acme"]; after == nil || after.Witness == before.Witness {
		t.Error("the witness was not replaced")
	}
	if err := r.engine.Reload(r.load("namespace: shop\n" + acmeRoute(jsonID))); err != nil {
		t.Fatal(err)
	}
	if len(r.engine.Witnessed()) != 0 {
		t.Error("the witness was not removed")
	}
}

// The app fails after the first event of a batch, so the witness must be asked about each
// event separately.
func TestWitnessOfBatch(t *testing.T) {
	for _, batch := range []string{"whole", "split"} {
		t.Run("only the first event took effect, "+batch, func(t *testing.T) {
			witnessServer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/effects/e1" {
					fmt.Fprint(w, "no")
					return
				}
				fmt.Fprint(w, "yes")
			}))
			t.Cleanup(witnessServer.Close)
			r := newFixture(t, newApp(t), newMem(), acmeRoute(`
key: [{json: /id}]
each: /events
wait: 0s
on_unknown: witness
witness: {with: {event: {json: /events/0/id}}, http: "`+witnessServer.URL+`/effects/{event}"}
batch: `+batch))
			r.app.reply(500, "an exception after the first")
			r.expect(r.acme(eventsOf("e1", "e2")), 500, "failed")
			r.app.reply(200, "done")
			eventually(t, func() bool { return r.send(r.acme(eventsOf("e2", "e1"))).status == 200 })
			r.wantHits(2)
			if got := idsIn(t, r.app.last(t).body); !slices.Contains(got, "e2") || batch == "split" && len(got) != 1 {
				t.Errorf("the app got %v after the failure", got)
			}
			r.expect(r.acme(eventsOf("e1", "e2")), 200, "replay")
		})
	}
}
