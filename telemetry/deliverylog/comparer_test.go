package deliverylog_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
)

// A searchableStore is a fakeStore that finds entries by their events.
type searchableStore struct {
	fakeStore
	queries, read int
	unreadable    bool
}

func (s *searchableStore) Find(_ context.Context, q deliverylog.Query) (found []deliverylog.Entry, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unreadable {
		return nil, errOut
	}
	for _, e := range s.rows {
		if len(q.Digests) == 0 || slices.Contains(q.Digests, e.Key.Digest) {
			found = append(found, e)
		}
	}
	slices.SortFunc(found, func(a, b deliverylog.Entry) int { return a.First.Compare(b.First) })
	found = found[max(0, len(found)-q.Limit):]
	s.queries++
	s.read += len(found)
	return found, nil
}

func (s *searchableStore) setUnreadable(unreadable bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unreadable = unreadable
}

// A comparing is a Recorder that writes through a Comparer.
type comparing struct {
	t        *testing.T
	store    *searchableStore
	recorder *deliverylog.Recorder
	comparer *deliverylog.Comparer
	mu       sync.Mutex // guards found
	found    []string
}

func withComparer(t *testing.T, test func(*comparing)) {
	synctest.Test(t, func(t *testing.T) {
		c := &comparing{t: t, store: &searchableStore{}}
		c.store.rows = map[deliverylog.ID]deliverylog.Entry{}
		c.comparer = deliverylog.NewComparer(deliverylog.ComparerOptions{
			Store:    c.store,
			Compares: func(route string) bool { return route != "shared" },
			Found: func(s *deliverylog.Skip) {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.found = append(c.found, s.String())
			},
		})
		c.recorder = deliverylog.NewRecorder(deliverylog.Options{Namespace: "shop", Store: c.comparer, Retention: time.Hour, Log: slog.New(slog.DiscardHandler)})
		defer c.stop()
		test(c)
	})
}

func (c *comparing) stop() {
	c.recorder.Close(c.t.Context())
	c.comparer.Stop(c.t.Context())
}

// A step adds something to the history of evt_1.
type step func(*comparing)

// at records a delivery to a host. An empty host gives an entry without an address.
func at(host string, result outcome.Result, changes ...func(*outcome.Report)) step {
	return func(c *comparing) {
		time.Sleep(time.Millisecond)
		report := aReport("evt_1", result)
		report.Address = outcome.Address{Host: host, URLID: host}
		for _, change := range changes {
			change(&report)
		}
		c.recorder.Record(&report)
	}
}

func pause(d time.Duration) step { return func(*comparing) { time.Sleep(d) } }

func decide(c *comparing) {
	time.Sleep(time.Millisecond)
	e := deliverylog.NewDecision(deliverylog.Entry{Key: lock.KeyOf("shop", "stripe", "evt_1"), Result: "retry"})
	if err := c.store.Write(c.t.Context(), []deliverylog.Entry{e}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *comparing) want(want ...string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(c.found, want) {
		c.t.Errorf("found %q, want %q", c.found, want)
	}
}

const skippedAtB = "ran at a (URL a), and was skipped at b (URL b)"

func TestComparerFindsSkips(t *testing.T) {
	duplicate := func(r *outcome.Report) { r.Duplicate = true }
	second := func(r *outcome.Report) { r.Attempt = 2 }
	succeeded := func(r *outcome.Report) { r.Run = outcome.RunSucceeded }
	rejected := func(r *outcome.Report) { r.Run = outcome.RunNoEffect }
	marker := func(r *outcome.Report) { r.Agent = &agentproto.Outcome{Result: agentproto.Committed, Earlier: true} }
	otherScope := func(r *outcome.Report) { r.Scope = "other" }
	shared := func(r *outcome.Report) { r.Route = "shared" }
	ranAtA, replayAtB := at("a", outcome.Fresh), at("b", outcome.Replay)
	skipped := []string{skippedAtB}
	for name, c := range map[string]struct {
		steps []step
		want  []string
	}{
		"a replay":                      {[]step{ranAtA, replayAtB}, skipped},
		"a copy that waited":            {[]step{at("b", outcome.Waited), ranAtA}, skipped},
		"an entry that is written late": {[]step{replayAtB, pause(20 * time.Second), ranAtA}, skipped},
		"an entry that keeps growing":   {[]step{ranAtA, replayAtB, pause(9 * time.Second), replayAtB}, skipped},
		"a copy that had failed":        {[]step{at("b", outcome.Failed), at("a", outcome.Fresh, second), at("b", outcome.Replay, second)}, skipped},
		"an event that was marked done": {[]step{at("a", outcome.Unknown), decide, replayAtB}, skipped},
		"a marker":                      {[]step{at("a", outcome.Unknown), at("b", outcome.Fresh, second, marker)}, skipped},
		"an observed event":             {[]step{at("a", outcome.Observed, succeeded), at("b", outcome.Observed, rejected), replayAtB}, skipped},
		"an event in the inbox": {
			[]step{at("a", outcome.Accepted), at("b", outcome.Accepted, duplicate)}, []string{"was stored for a (URL a), and was skipped at b (URL b)"},
		},

		"the same address":               {[]step{ranAtA, at("a", outcome.Replay)}, nil},
		"the same address in the inbox":  {[]step{at("a", outcome.Accepted), at("a", outcome.Accepted, duplicate)}, nil},
		"a marker at the same address":   {[]step{at("a", outcome.Unknown), at("a", outcome.Fresh, second, marker)}, nil},
		"an original without an address": {[]step{at("", outcome.Fresh), replayAtB}, nil},
		"a copy without an address":      {[]step{ranAtA, at("", outcome.Replay)}, nil},
		"a missing original":             {[]step{at("a", outcome.Failed), at("b", outcome.Replay, second)}, nil},
		"an event that ran at both":      {[]step{ranAtA, decide, at("b", outcome.Fresh, second), at("b", outcome.Replay, second)}, nil},
		"an event observed at both":      {[]step{at("a", outcome.Observed, succeeded), at("b", outcome.Observed, succeeded), replayAtB}, nil},
		"a resend into a slow inbox":     {[]step{ranAtA, decide, at("b", outcome.Accepted, duplicate)}, nil},
		"a copy that must be retried":    {[]step{at("b", outcome.Busy, duplicate), ranAtA}, nil},
		"the same key in another scope":  {[]step{at("a", outcome.Fresh, otherScope), replayAtB}, nil},
		"a route that is not compared":   {[]step{ranAtA, at("b", outcome.Replay, shared)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withComparer(t, func(f *comparing) {
				for _, step := range c.steps {
					step(f)
				}
				time.Sleep(5 * time.Minute)
				f.want(c.want...)
			})
		})
	}
}

func TestComparisonWaitsUntilTheLogCanBeRead(t *testing.T) {
	withComparer(t, func(c *comparing) {
		c.store.setUnreadable(true)
		at("a", outcome.Fresh)(c)
		at("b", outcome.Replay)(c)
		time.Sleep(10 * time.Minute)
		c.store.setUnreadable(false)
		time.Sleep(time.Minute)
		c.want(skippedAtB)
	})
}

func TestStopComparesTheWaitingCopies(t *testing.T) {
	withComparer(t, func(c *comparing) {
		at("a", outcome.Fresh)(c)
		at("b", outcome.Replay)(c)
		c.stop()
		c.want(skippedAtB)
	})
}

func keyed(key string) func(*outcome.Report) { return func(r *outcome.Report) { r.Key = key } }

func TestComparerReadsOnlyTheEventsThatHadADuplicate(t *testing.T) {
	withComparer(t, func(c *comparing) {
		const events = 2000
		for i := range events {
			at("a", outcome.Fresh, keyed(fmt.Sprint("evt_", i)))(c)
		}
		at("b", outcome.Replay)(c)
		time.Sleep(5 * time.Minute)
		c.stop()
		if s := c.store; s.queries != 1 || s.read != 2 || s.written != events+1 {
			t.Errorf("%d queries read %d entries, and %d were written; want 1, 2 and %d", s.queries, s.read, s.written, events+1)
		}
	})
}

func TestLongHistoryNeitherHidesNorInventsASkip(t *testing.T) {
	withComparer(t, func(c *comparing) {
		flooded := keyed("evt_flooded")
		at("a", outcome.Fresh)(c)
		at("c", outcome.Fresh, flooded)(c)
		for i := range 1100 {
			at("c", outcome.Failed, flooded, func(r *outcome.Report) { r.Attempt = i })(c)
		}
		at("d", outcome.Fresh, flooded)(c)
		at("c", outcome.Replay, flooded)(c)
		at("b", outcome.Replay)(c)
		time.Sleep(time.Minute)
		c.want(skippedAtB)
	})
}

// burst records a delivery of each of n events to a host, all at once.
func (c *comparing) burst(n int, host string, result outcome.Result) {
	for i := range n {
		report := aReport(fmt.Sprint("evt_", i), result)
		report.Address = outcome.Address{Host: host, URLID: host}
		c.recorder.Record(&report)
	}
	time.Sleep(time.Minute)
}

func TestBurstOfDuplicatesAtTheOnlyAddressIsSampled(t *testing.T) {
	withComparer(t, func(c *comparing) {
		c.burst(2000, "a", outcome.Fresh)
		c.burst(2000, "a", outcome.Replay)
		c.stop()
		if got := c.store.read; got == 0 || got > 2*128 {
			t.Errorf("read %d entries, want the histories of up to 128 events", got)
		}
	})
}

func TestBurstOfCopiesAtASecondAddressIsComparedInFull(t *testing.T) {
	withComparer(t, func(c *comparing) {
		c.burst(2000, "a", outcome.Fresh)
		c.burst(2000, "b", outcome.Replay)
		c.stop()
		if got := len(c.found); got != 2000 {
			t.Errorf("found %d skips, want 2000", got)
		}
	})
}

func TestSkipInASampleEndsTheSampling(t *testing.T) {
	withComparer(t, func(c *comparing) {
		mine := c.recorder
		c.recorder = deliverylog.NewRecorder(deliverylog.Options{Namespace: "shop", Store: c.store, Retention: time.Hour, Log: slog.New(slog.DiscardHandler)})
		c.burst(2000, "a", outcome.Fresh) // on another replica
		c.recorder.Close(t.Context())
		c.recorder = mine
		at("b", outcome.Replay)(c)
		time.Sleep(time.Minute)
		c.burst(2000, "b", outcome.Replay)
		c.stop()
		if got := len(c.found); got < 2000 {
			t.Errorf("found %d skips, want one for each of 2000 events", got)
		}
	})
}
