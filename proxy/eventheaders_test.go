package proxy_test

import (
	"strings"
	"testing"
)

// eventHeaders returns the Oncegate-Event, Oncegate-Attempt and Oncegate-Events headers that
// the app last received.
func eventHeaders(t *testing.T, r *fixture) (names, numbers, count string) {
	t.Helper()
	h := r.app.last(t).header
	return strings.Join(h["Oncegate-Event"], "|"), strings.Join(h["Oncegate-Attempt"], "|"), strings.Join(h["Oncegate-Events"], "|")
}

// An event has the same name in every batch, so the app can deduplicate by name.
func TestEventHeaders(t *testing.T) {
	t.Parallel()
	const whole = "key: [{json: /id}]\neach: /events\nwait: 20s"
	expect := func(t *testing.T, r *fixture, names, numbers, count string) {
		t.Helper()
		n, a, c := eventHeaders(t, r)
		if n != names {
			t.Errorf("events = %q, want %q", n, names)
		}
		if a != numbers {
			t.Errorf("attempts = %q, want %q", a, numbers)
		}
		if c != count {
			t.Errorf("count = %q, want %q", c, count)
		}
	}
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("events regrouped into different batches", func(t *testing.T) {
			r := newFixture(t, newApp(t), open(t), acmeRoute(whole))
			r.app.reply(500, "")
			r.expect(r.acme(eventsOf("e1", "e2")), 500, "failed")
			expect(t, r, "acme:e1 acme:e2", "1 1", "2")
			r.expect(r.acme(eventsOf("e2", "e3")), 500, "failed")
			expect(t, r, "acme:e2 acme:e3", "2 1", "2")
			r.app.reply(200, "")
			r.expect(r.acme(eventsOf("e2")), 200, "fresh")
			expect(t, r, "acme:e2", "3", "1")
			r.expect(r.acme(eventsOf("e3", "e2", "e1", "e3")), 200, "fresh")
			expect(t, r, "acme:e3 acme:e2 acme:e1 acme:e3", "2 0 2 2", "4")
			r.expect(r.acme(eventsOf("e1", "e2", "e3")), 200, "replay")
			r.wantHits(4)
		})
		t.Run("split", func(t *testing.T) {
			r := newFixture(t, newApp(t), open(t), acmeRoute(splitRoute))
			r.expect(r.acme(eventsOf("e2")), 200, "fresh")
			r.app.reply(500, "")
			r.expect(r.acme(eventsOf("e3", "e2")), 500, "failed")
			expect(t, r, "acme:e3", "1", "1")
			r.app.reply(200, "")
			r.expect(r.acme(`{"events":[{"id":"e1"},{"id":"e3"},{"id":"e2"},{"id":"e1"},{"id":"e1","other":1}]}`), 200, "fresh")
			expect(t, r, "acme:e1 acme:e3 acme:e1", "1 2 1", "3")
			if got, want := r.app.last(t).body, `{"events":[{"id":"e1"},{"id":"e3"},{"id":"e1","other":1}]}`; got != want {
				t.Errorf("body = %q, want %q", got, want)
			}
		})
	})
}

// TestMixedBatches sends new events together with done, running and held ones.
func TestMixedBatches(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		for _, batch := range []string{"whole", "split"} {
			t.Run("done, running, held and new, "+batch, func(t *testing.T) {
				r := newFixture(t, newApp(t), open(t), acmeRoute("key: [{json: /id}]\neach: /events\nwait: 20s\non_unknown: hold\nbatch: "+batch))
				want := func(whole, split, wholeNumbers, splitNumbers string) {
					t.Helper()
					names, numbers := whole, wholeNumbers
					if batch == "split" {
						names, numbers = split, splitNumbers
					}
					if n, a, _ := eventHeaders(t, r); n != names || a != numbers {
						t.Errorf("the app got event %q, attempts %q; want %q, %q", n, a, names, numbers)
					}
				}
				r.expect(r.acme(eventsOf("done")), 200, "fresh")
				arrived, release := r.app.hold(t)
				running := r.sendAsync(r.acme(eventsOf("running")))
				<-arrived
				mixed := r.sendAsync(r.acme(eventsOf("new", "done", "running")))
				r.inFlight(2)
				release()
				if s := <-running; s.result != "fresh" {
					t.Errorf("first batch: %d %q", s.status, s.result)
				}
				if s := <-mixed; s.result != "fresh" {
					t.Errorf("mixed batch: %d %q", s.status, s.result)
				}
				want("acme:new acme:done acme:running", "acme:new", "1 0 0", "1")
				r.wantHits(3)

				r.app.reply(500, "")
				r.expect(r.acme(eventsOf("held")), 500, "failed")
				r.app.reply(200, "")
				r.expect(r.acme(eventsOf("other", "held", "done")), 503, "held")
				r.wantHits(4)
				r.expect(r.acme(eventsOf("done", "other", "other")), 200, "fresh")
				// The rejected batch used up attempt 1 of "other" without sending it.
				want("acme:done acme:other acme:other", "acme:other", "0 2 2", "2")
				r.expect(r.acme(eventsOf("other", "done")), 200, "replay")
				r.expect(r.acme(eventsOf("other", "held")), 503, "held")
				r.expect(r.acme(`{"events":[]}`), 422, "unkeyed")
				r.wantHits(5)
			})
		}
	})
}
