package proxy_test

import (
	"strings"
	"testing"
)

// eventHeaders returns the Oncegate-Event, Oncegate-Attempt and Oncegate-Events headers that
// the app last received.
func eventHeaders(t *testing.T, f *fixture) (names, numbers, count string) {
	t.Helper()
	h := f.app.last(t).header
	return strings.Join(h["Oncegate-Event"], "|"), strings.Join(h["Oncegate-Attempt"], "|"), strings.Join(h["Oncegate-Events"], "|")
}

// An event has the same name in every batch, so the app can deduplicate by name.
func TestEventHeaders(t *testing.T) {
	t.Parallel()
	const whole = "key: [{json: /id}]\neach: /events\nwait: 20s"
	expect := func(t *testing.T, f *fixture, names, numbers, count string) {
		t.Helper()
		n, a, c := eventHeaders(t, f)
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
			f := newFixture(t, newApp(t), open(t), acmeRoute(whole))
			f.app.reply(500, "")
			f.expect(f.acme(eventsOf("e1", "e2")), 500, "failed")
			expect(t, f, "acme:e1 acme:e2", "1 1", "2")
			f.expect(f.acme(eventsOf("e2", "e3")), 500, "failed")
			expect(t, f, "acme:e2 acme:e3", "2 1", "2")
			f.app.reply(200, "")
			f.expect(f.acme(eventsOf("e2")), 200, "fresh")
			expect(t, f, "acme:e2", "3", "1")
			f.expect(f.acme(eventsOf("e3", "e2", "e1", "e3")), 200, "fresh")
			expect(t, f, "acme:e3 acme:e2 acme:e1 acme:e3", "2 0 2 2", "4")
			f.expect(f.acme(eventsOf("e1", "e2", "e3")), 200, "replay")
			f.wantHits(4)
		})
		t.Run("split", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(splitRoute))
			f.expect(f.acme(eventsOf("e2")), 200, "fresh")
			f.app.reply(500, "")
			f.expect(f.acme(eventsOf("e3", "e2")), 500, "failed")
			expect(t, f, "acme:e3", "1", "1")
			f.app.reply(200, "")
			f.expect(f.acme(`{"events":[{"id":"e1"},{"id":"e3"},{"id":"e2"},{"id":"e1"},{"id":"e1","other":1}]}`), 200, "fresh")
			expect(t, f, "acme:e1 acme:e3 acme:e1", "1 2 1", "3")
			if got, want := f.app.last(t).body, `{"events":[{"id":"e1"},{"id":"e3"},{"id":"e1","other":1}]}`; got != want {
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
				f := newFixture(t, newApp(t), open(t), acmeRoute("key: [{json: /id}]\neach: /events\nwait: 20s\non_unknown: hold\nbatch: "+batch))
				want := func(whole, split, wholeNumbers, splitNumbers string) {
					t.Helper()
					names, numbers := whole, wholeNumbers
					if batch == "split" {
						names, numbers = split, splitNumbers
					}
					if n, a, _ := eventHeaders(t, f); n != names || a != numbers {
						t.Errorf("the app got event %q, attempts %q; want %q, %q", n, a, names, numbers)
					}
				}
				f.expect(f.acme(eventsOf("done")), 200, "fresh")
				arrived, release := f.app.hold(t)
				running := f.sendAsync(f.acme(eventsOf("running")))
				<-arrived
				mixed := f.sendAsync(f.acme(eventsOf("new", "done", "running")))
				f.inFlight(2)
				release()
				if resp := <-running; resp.result != "fresh" {
					t.Errorf("first batch: %d %q", resp.status, resp.result)
				}
				if resp := <-mixed; resp.result != "fresh" {
					t.Errorf("mixed batch: %d %q", resp.status, resp.result)
				}
				want("acme:new acme:done acme:running", "acme:new", "1 0 0", "1")
				f.wantHits(3)

				f.app.reply(500, "")
				f.expect(f.acme(eventsOf("held")), 500, "failed")
				f.app.reply(200, "")
				f.expect(f.acme(eventsOf("other", "held", "done")), 503, "held")
				f.wantHits(4)
				f.expect(f.acme(eventsOf("done", "other", "other")), 200, "fresh")
				// The rejected batch used up attempt 1 of "other" without sending it.
				want("acme:done acme:other acme:other", "acme:other", "0 2 2", "2")
				f.expect(f.acme(eventsOf("other", "done")), 200, "replay")
				f.expect(f.acme(eventsOf("other", "held")), 503, "held")
				f.expect(f.acme(`{"events":[]}`), 422, "unkeyed")
				f.wantHits(5)
			})
		}
	})
}
