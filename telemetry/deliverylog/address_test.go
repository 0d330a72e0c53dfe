package deliverylog_test

import (
	"fmt"
	"maps"
	"testing"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

func TestDuplicatesAtSeveralAddresses(t *testing.T) {
	replayAt := func(r *deliverylog.Recorder, host string) {
		report := aReport("evt_1", outcome.Replay)
		report.Address = outcome.Address{Host: host, URLID: "id of " + host}
		r.Record(&report)
	}
	bubble(t, "each address has its own entry", func(t *testing.T, r *deliverylog.Recorder, s *fakeStore) {
		for _, host := range []string{"books", "games", "books", "games", "games"} {
			replayAt(r, host)
		}
		r.Close(t.Context())
		got := map[string]int{}
		for _, e := range s.all() {
			got[e.Host+", "+e.URLID] = e.Count
		}
		if want := map[string]int{"books, id of books": 2, "games, id of games": 3}; !maps.Equal(got, want) {
			t.Errorf("counts by address = %v, want %v", got, want)
		}
	})
	bubble(t, "invented hosts do not fill the log", func(t *testing.T, r *deliverylog.Recorder, s *fakeStore) {
		for i := range 1000 {
			replayAt(r, fmt.Sprint("host", i))
		}
		r.Close(t.Context())
		s.wantLogged(t, 33, 1000)
		for _, e := range s.all() {
			if e.Count > 1 && e.URLID != "" {
				t.Errorf("an entry for %d addresses names %s", e.Count, e.Host)
			}
		}
	})
}
