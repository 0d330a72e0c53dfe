package lock_test

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/lock"
)

// The total size of the responses stored for a batch is limited.
func TestBatchResponse(t *testing.T) {
	ids := func(n int) (ids []string) {
		for i := range n {
			ids = append(ids, fmt.Sprint("evt_", n-i)) // not in digest order
		}
		return ids
	}
	response := func(body string) lock.Outcome {
		e := done(body)
		e.Response.Header = []lock.HeaderField{{Name: "Content-Type", Value: "text/html"}}
		return e
	}
	kept := func(r *fixture, ids []string) (whole int) {
		for _, id := range ids {
			rec := r.record(id)
			a, err := rec.StoredResponse()
			if err != nil || rec.State != lock.StateDone || a.Status != 200 || len(a.Header) != 1 || a.Stub != (len(a.Body) == 0) {
				t.Fatalf("%s is %s, %v, %+v", id, rec.State, err, a)
			}
			if !a.Stub {
				whole++
			}
		}
		return whole
	}
	large := strings.Repeat("y", 256<<10)
	for _, c := range []struct {
		name, body   string
		items, whole int
	}{
		{"every event stores a small response", "ok", 1000, 1000},
		{"every event of a small batch stores a large response", large, 64, 64},
		{"only the first event of a large batch stores a large response", large, 65, 1},
	} {
		runInFakeTime(t, c.name, func(t *testing.T, r *fixture) {
			g, all := r.gate(), ids(c.items)
			if got := r.run(g, request(all...)).Settle(response(c.body)); got != lock.SettleSaved {
				t.Fatalf("Settle = %d, want SettleSaved", got)
			}
			if n := kept(r, all); n != c.whole {
				t.Errorf("unexpected number of full responses: %d", n)
			}
			if d := r.begin(g, request(all...), lock.Replay); string(d.Response.Body) != c.body {
				t.Errorf("replayed %d bytes", len(d.Response.Body))
			}
		})
	}
}
