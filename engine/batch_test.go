package engine_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"oncegate/telemetry/outcome"
)

const batches = jsonID + "\neach: /events"

// eventsOf returns a batch of events with the given IDs.
func eventsOf(ids ...string) string {
	return `{"events":[{"id":"` + strings.Join(ids, `"},{"id":"`) + `"}]}`
}

// wantEventHeaders checks the headers that identify the events of the app's latest request.
func (f *fixture) wantEventHeaders(names, attempts, count string) {
	f.T.Helper()
	h := f.App.Last().Header
	wantHeader(f.T, h, "Oncegate-Event", names)
	wantHeader(f.T, h, "Oncegate-Attempt", attempts)
	wantHeader(f.T, h, "Oncegate-Events", count)
}

func TestSenderCannotForgeEventHeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID))
		f.send(`{"id":"a b,c"}`, "Oncegate-Events", "7", "Oncegate-Event", "x", "Oncegate-Attempt", "0").want(t, 200, outcome.Fresh)
		f.wantEventHeaders("acme:a%20b,c", "1", "")
	})
}

func TestLongKeyHasTheSameNameInABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		long := strings.Repeat("x", 300)
		single := newFixture(t, acmeRoute(jsonID))
		single.expect(`{"id":"`+long+`"}`, 200, outcome.Fresh)
		name := single.App.Last().Header.Get("Oncegate-Event")

		f := newFixture(t, acmeRoute(batches))
		f.expect(eventsOf("e1", long), 200, outcome.Fresh)
		f.wantEventHeaders("acme:e1 "+name, "1 1", "2")
	})
}

func TestHeadersOfALargeBatchAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			n, id  int
			listed bool
			number bool // every event has its own attempt number
		}{
			{120, 24, true, true}, {500, 3, false, true}, {500, 24, false, true}, {2500, 24, false, false},
		} {
			f := newFixture(t, acmeRoute(batches))
			ids := make([]string, c.n)
			for i := range ids {
				ids[i] = fmt.Sprintf("%0*d", c.id, i)
			}
			f.App.Reply(500, "")
			f.expect(eventsOf(ids[0]), 500, outcome.Failed)
			f.App.Reply(200, "")
			f.expect(eventsOf(ids...), 200, outcome.Fresh)
			got := f.App.Last()
			size := 0
			for name, lines := range got.Header {
				for _, line := range lines {
					size += len(name) + len(": \r\n") + len(line)
				}
			}
			names := got.Header.Get("Oncegate-Event")
			numbers := got.Header.Get("Oncegate-Attempt")
			count := got.Header.Get("Oncegate-Events")
			if size > 8000 || count != fmt.Sprint(c.n) {
				t.Errorf("%d events: got count %s and %d bytes of headers", c.n, count, size)
			}
			if got := strings.Fields(names); c.listed != (len(got) == c.n) || !c.listed && len(got) > 0 {
				t.Errorf("%d events: %d are named", c.n, len(got))
			}
			each := strings.Fields(numbers)
			if c.number != (len(each) == c.n) || each[0] != "2" {
				t.Errorf("%d events: attempts %.20s", c.n, numbers)
			}
		}
	})
}

func TestAppThatDeduplicatesByNameRunsEachEventOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 1))
		for _, route := range []string{batches, batches + "\nbatch: split"} {
			f := newFixture(t, acmeRoute(route))
			noted, ran := map[string]bool{}, map[string]int{}
			for range 60 {
				ids := make([]string, 1+random.IntN(5))
				for i := range ids {
					ids[i] = fmt.Sprint("e", random.IntN(12))
				}
				status := []int{200, 500, 503}[random.IntN(3)]
				f.App.Reply(status, "")
				before := f.App.Count()
				f.send(eventsOf(ids...))
				if f.App.Count() == before {
					continue
				}
				got := f.App.Last()
				var batch struct{ Events []struct{ ID string } }
				check(t, json.Unmarshal(got.Body, &batch))
				names, sent := strings.Fields(got.Header.Get("Oncegate-Event")), batch.Events
				if len(names) != len(sent) {
					t.Fatalf("got %d names for %d items", len(names), len(sent))
				}
				for i, name := range names {
					if !noted[name] && status != 503 { // 503 means that nothing took effect
						noted[name] = true
						ran[sent[i].ID]++
					}
				}
			}
			for id, n := range ran {
				if n != 1 {
					t.Errorf("%s ran %d times", id, n)
				}
			}
			if len(noted) != len(ran) {
				t.Errorf("got %d names for %d events, want one each", len(noted), len(ran))
			}
			if len(ran) < 6 {
				t.Errorf("%d events ran, want at least 6", len(ran))
			}
			if !slices.Contains([]bool{noted["acme:e1"], noted["acme:e2"], noted["acme:e3"]}, true) {
				t.Errorf("names = %v, want acme:e1, acme:e2 or acme:e3 among them", noted)
			}
		}
	})
}
