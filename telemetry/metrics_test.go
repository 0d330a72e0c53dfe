package telemetry

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

func TestRecordCounts(t *testing.T) {
	tel, _ := start(t)
	ctx := context.Background()
	has(t, scrape(t, tel),
		// Counters start at zero, so that alerts see their first increase.
		`oncegate_deliveries_total{result="unknown",route="github"} 0`,
		`oncegate_possible_second_runs_total{scope="code"} 0`,
		`oncegate_store_errors_total 0`,
		`oncegate_build_info{version="1.2.3"} 1`,
	)
	tel.Record(ctx, &outcome.Report{Route: "stripe", Result: outcome.Fresh, Claim: time.Millisecond, Upstream: 200 * time.Millisecond, Settle: time.Millisecond})
	tel.Record(ctx, &outcome.Report{Route: "stripe", Result: outcome.Replay, Duplicate: true, Age: 2 * time.Hour, Differs: true, Claim: time.Millisecond})
	tel.Record(ctx, &outcome.Report{Route: "stripe", Result: outcome.Waited, Duplicate: true, Waited: 300 * time.Millisecond, SecondRun: true})
	has(t, scrape(t, tel),
		`oncegate_deliveries_total{result="fresh",route="stripe"} 1`,
		`oncegate_deliveries_total{result="replay",route="stripe"} 1`,
		`oncegate_deliveries_total{result="waited",route="stripe"} 1`,
		`oncegate_duplicates_total{route="stripe"} 2`,
		`oncegate_upstream_duration_seconds_sum{route="stripe"} 0.2`,
		`oncegate_possible_second_runs_total{scope="stripe"} 0`, // counted by Telemetry.Claim instead
	)
}

func TestClaimEvents(t *testing.T) {
	for kind, want := range map[lock.EventKind]string{
		lock.EventFenced:         `oncegate_fenced_writes_total{scope="code"} 1`,
		lock.EventLeaseExpired:   `oncegate_expired_leases_total{scope="code"} 1`,
		lock.EventSecondRun:      `oncegate_possible_second_runs_total{scope="code"} 1`,
		lock.EventRecordLost:     `oncegate_lost_records_total 1`,
		lock.EventJournalError:   `oncegate_journal_errors_total 7`,
		lock.EventStoreError:     `oncegate_store_errors_total 1`,
		lock.EventWriteRoundTrip: `oncegate_store_round_trip_duration_seconds_sum{op="write"} 0.5`,
		lock.EventReadRoundTrip:  `oncegate_store_round_trip_duration_seconds_sum{op="read"} 0.5`,
	} {
		tel, _ := start(t)
		tel.Claim(lock.Event{Kind: kind, Key: lock.Key{Scope: "code"}, Took: 500 * time.Millisecond, N: 7})
		has(t, scrape(t, tel), want)
	}
}

func TestMaintenanceIsCounted(t *testing.T) {
	tel, _ := start(t)
	tel.Purged(7)
	tel.MaintenanceFailed(lock.ErrUnavailable)
	has(t, scrape(t, tel), `oncegate_purged_total 7`, `oncegate_background_errors_total 1`)
}

func TestGauges(t *testing.T) {
	tel, _ := start(t)
	up := true
	if err := tel.Observe(Gauges{
		InFlight:    func() int64 { return 3 },
		Pending:     func() int64 { return 2 },
		StoreUp:     func() bool { return up },
		StoreUsable: func() bool { return !up },
		Dropped:     func() int64 { return 17 },
	}); err != nil {
		t.Fatal(err)
	}
	has(t, scrape(t, tel),
		"oncegate_in_flight 3", "oncegate_journal_depth 2", "oncegate_store_up 1", "oncegate_store_usable 0",
		"oncegate_delivery_log_dropped_total 17",
	)
	up = false
	has(t, scrape(t, tel), "oncegate_store_up 0")
}

func TestInboxEventsUseStatusNames(t *testing.T) {
	tel, _ := start(t)
	inboxes := map[string]Inbox{"stripe": {Routed: true, Backlog: lock.Backlog{Events: 10, Accepted: 4, Unknown: 2, Dead: 1}}}
	if err := tel.ObserveInbox(func() map[string]Inbox { return inboxes }); err != nil {
		t.Fatal(err)
	}
	has(t, scrape(t, tel),
		`oncegate_inbox_events{scope="stripe",status="pending"} 4`,
		`oncegate_inbox_events{scope="stripe",status="running"} 3`,
		`oncegate_inbox_events{scope="stripe",status="unknown"} 2`,
		`oncegate_inbox_events{scope="stripe",status="dead"} 1`,
	)
}

// hostile records random label values, as an attacker or a buggy caller could supply them.
func hostile(tel *Telemetry, random *rand.Rand) {
	ctx := context.Background()
	junk := func() string { return fmt.Sprintf("x%d\xff\n\"%d", random.Uint64(), random.Uint64()) }
	tel.Record(ctx, &outcome.Report{
		Route: junk(), Scope: junk(), Key: junk(), Provider: junk(), Result: outcome.Result(junk()), Error: outcome.ErrorClass(junk()), Status: int(random.Int32()),
		Detail: junk(), Duplicate: true, Differs: true, Age: time.Second, Waited: time.Second, Claim: time.Second, Upstream: time.Second, Settle: time.Second,
	})
	for kind := range lock.EventKind(math.MaxUint8) {
		tel.Claim(lock.Event{Kind: kind, Key: lock.Key{Scope: junk()}, N: random.IntN(1000)})
	}
}

func TestSeriesDoNotGrow(t *testing.T) {
	tel, _ := start(t)
	random := rand.New(rand.NewPCG(2, 2))
	hostile(tel, random)
	before := len(scrape(t, tel))
	for range 1000 {
		hostile(tel, random)
	}
	if after := len(scrape(t, tel)); after != before {
		t.Errorf("the number of series grew from %d to %d", before, after)
	}
	has(t, scrape(t, tel), `oncegate_deliveries_total{result="_OTHER",route="_OTHER"} 1001`)
}

func TestRoutesCanBeReplaced(t *testing.T) {
	tel, _ := start(t)
	ctx := context.Background()
	tel.Record(ctx, &outcome.Report{Route: "stripe", Result: outcome.Fresh})
	tel.SetRoutes(Upstream{}, []Route{{Name: "paddle", Path: "/paddle"}})
	tel.Record(ctx, &outcome.Report{Route: "stripe", Result: outcome.Fresh})
	tel.Record(ctx, &outcome.Report{Route: "paddle", Result: outcome.Fresh})
	has(t, scrape(t, tel),
		`oncegate_deliveries_total{result="fresh",route="stripe"} 1`,
		`oncegate_deliveries_total{result="fresh",route="_OTHER"} 1`,
		`oncegate_deliveries_total{result="fresh",route="paddle"} 1`,
	)
}
