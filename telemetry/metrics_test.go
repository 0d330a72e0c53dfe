package telemetry

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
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
		`oncegate_operator_decisions_total{action="discard"} 0`,
		`oncegate_build_info{version="1.2.3"} 1`,
	)
	tel.Record(ctx, &outcome.Outcome{Route: "stripe", Result: outcome.Fresh, Claim: time.Millisecond, Upstream: 200 * time.Millisecond, Settle: time.Millisecond})
	tel.Record(ctx, &outcome.Outcome{Route: "stripe", Result: outcome.Replay, Duplicate: true, Age: 2 * time.Hour, Differs: true, Claim: time.Millisecond})
	tel.Record(ctx, &outcome.Outcome{Route: "stripe", Result: outcome.Waited, Duplicate: true, Waited: 300 * time.Millisecond, SecondRun: true})
	has(t, scrape(t, tel),
		`oncegate_deliveries_total{result="fresh",route="stripe"} 1`,
		`oncegate_deliveries_total{result="replay",route="stripe"} 1`,
		`oncegate_deliveries_total{result="waited",route="stripe"} 1`,
		`oncegate_duplicates_total{route="stripe"} 2`,
		`oncegate_differing_payloads_total{route="stripe"} 1`,
		`oncegate_duplicate_age_seconds_bucket{route="stripe",le="3600"} 0`,
		`oncegate_duplicate_age_seconds_bucket{route="stripe",le="21600"} 1`,
		`oncegate_duplicate_age_seconds_count{route="stripe"} 1`,
		`oncegate_claim_duration_seconds_count{route="stripe"} 2`,
		`oncegate_upstream_duration_seconds_sum{route="stripe"} 0.2`,
		`oncegate_settle_duration_seconds_count{route="stripe"} 1`,
		`oncegate_wait_duration_seconds_count{result="waited",route="stripe"} 1`,
		`oncegate_possible_second_runs_total{scope="stripe"} 0`, // counted by Telemetry.Claim instead
	)
}

func TestClaimEvents(t *testing.T) {
	for kind, want := range map[lock.EventKind]string{
		lock.EventRenewed:        `oncegate_renewals_total{scope="code"} 1`,
		lock.EventFenced:         `oncegate_fenced_writes_total{scope="code"} 1`,
		lock.EventLeaseExpired:   `oncegate_expired_leases_total{scope="code"} 1`,
		lock.EventGrace:          `oncegate_grace_periods_total{scope="code"} 1`,
		lock.EventSecondRun:      `oncegate_possible_second_runs_total{scope="code"} 1`,
		lock.EventLate:           `oncegate_late_responses_total{scope="code"} 1`,
		lock.EventPending:        `oncegate_pending_writes_total 1`,
		lock.EventFlushed:        `oncegate_flushed_writes_total 1`,
		lock.EventCacheHit:       `oncegate_cache_hits_total 1`,
		lock.EventSwept:          `oncegate_swept_claims_total 7`,
		lock.EventPurged:         `oncegate_purged_total 7`,
		lock.EventBackgroundErr:  `oncegate_background_errors_total 1`,
		lock.EventRecordLost:     `oncegate_lost_records_total 1`,
		lock.EventBodyDropped:    `oncegate_truncated_claims_total{scope="code"} 1`,
		lock.EventJournalError:   `oncegate_journal_errors_total 7`,
		lock.EventWitness:        `oncegate_witness_results_total{result="inconclusive",scope="code"} 1`,
		lock.EventStoreError:     `oncegate_store_errors_total 1`,
		lock.EventWriteRoundTrip: `oncegate_store_round_trip_records_sum{op="write"} 7`,
		lock.EventReadRoundTrip:  `oncegate_store_round_trip_duration_seconds_sum{op="read"} 0.5`,
	} {
		tel, _ := start(t)
		tel.Claim(lock.Event{Kind: kind, Scope: "code", Took: 500 * time.Millisecond, N: 7})
		has(t, scrape(t, tel), want)
	}
}

func TestGauges(t *testing.T) {
	tel, _ := start(t)
	up := true
	stats := &lock.Stats{
		Claims:     map[lock.ScopeState]int{{Scope: "stripe", State: lock.StateUnknown}: 5, {Scope: "gone", State: lock.StateUnknown}: 9, {Scope: "renamed", State: lock.StateUnknown}: 1},
		Unfinished: map[string]int{"stripe": 2, "gone": 1},
		Unknown:    map[string]time.Duration{"stripe": 90 * time.Second},
	}
	if err := tel.Observe(Gauges{
		InFlight:      func() int64 { return 3 },
		InFlightBytes: func() int64 { return 4096 },
		Pending:       func() int64 { return 2 },
		StoreUp:       func() bool { return up },
		StoreUsable:   func() bool { return !up },
		StoreUnknown:  func() int64 { return 4 },
		StoreStats:    func() *lock.Stats { return stats },
		Dropped:       func() int64 { return 17 },

		DeliveryLogPurged: func() time.Time { return time.Unix(1_800_000_000, 0) },
	}); err != nil {
		t.Fatal(err)
	}
	lines := scrape(t, tel)
	has(t, lines,
		"oncegate_in_flight 3", "oncegate_in_flight_size_bytes 4096", "oncegate_journal_depth 2", "oncegate_store_up 1", "oncegate_store_usable 0", "oncegate_store_unknown_checks 4",
		`oncegate_claims{scope="stripe",state="unknown"} 5`, `oncegate_claims{scope="code",state="unknown"} 0`, `oncegate_claims{scope="_OTHER",state="unknown"} 10`,
		`oncegate_unfinished_claims{scope="stripe"} 2`, `oncegate_unfinished_claims{scope="code"} 0`,
		`oncegate_unknown_oldest_seconds{scope="stripe"} 90`, "oncegate_delivery_log_dropped_total 17",
	)
	if strings.Contains(strings.Join(lines, "\n"), "gone") {
		t.Error("a scope that is not configured has a series")
	}
	t.Run("some gauges appear only after a full count", func(t *testing.T) {
		for _, early := range []string{`state="done"`, "past_retention"} {
			if strings.Contains(strings.Join(lines, "\n"), early) {
				t.Errorf("%s was reported before the first full count", early)
			}
		}
		stats.Surveyed, stats.Expired = true, 12
		has(t, scrape(t, tel), `oncegate_claims{scope="code",state="done"} 0`, "oncegate_records_past_retention 12")
	})
	t.Run("last purge time", func(t *testing.T) { testWhenPurgeLastSucceeded(t, lines, tel) })
	t.Run("only the leader reports claim counts", func(t *testing.T) {
		stats = nil
		if strings.Contains(strings.Join(scrape(t, tel), "\n"), "oncegate_claims{") {
			t.Error("a replica that is not the leader reported claim counts")
		}
	})
	up = false
	t.Run("store outage", func(t *testing.T) {
		has(t, scrape(t, tel), "oncegate_store_up 0")
	})
}

func testWhenPurgeLastSucceeded(t *testing.T, lines []string, tel *Telemetry) {
	const name = "oncegate_purge_last_success_timestamp_seconds"
	has(t, lines, "oncegate_delivery_log_purge_last_success_timestamp_seconds 1.8e+09")
	tel.Claim(lock.Event{Kind: lock.EventPurged, N: 500, Err: errors.New("cut off")})
	if strings.Contains(strings.Join(scrape(t, tel), "\n"), name) {
		t.Error("a purge that failed counts as a success")
	}
	before := time.Now()
	tel.Claim(lock.Event{Kind: lock.EventPurged})
	var at float64
	for _, line := range scrape(t, tel) {
		if _, err := fmt.Sscanf(line, name+" %g", &at); err == nil {
			break
		}
	}
	if at < float64(before.Unix()) || at > float64(time.Now().Unix()+1) {
		t.Errorf("last purge time = %v, want now", at)
	}
	tel.Claim(lock.Event{Kind: lock.EventNotLeader})
	if strings.Contains(strings.Join(scrape(t, tel), "\n"), name) {
		t.Error("a former leader still reports its last purge time")
	}
}

// Dashboards and alerts depend on these names.
func TestMetricNames(t *testing.T) {
	tel, _ := start(t)
	if err := tel.Observe(Gauges{
		InFlight: func() int64 { return 0 }, Unread: func() int64 { return 0 }, UnreadBytes: func() int64 { return 0 }, InFlightBytes: func() int64 { return 0 }, Pending: func() int64 { return 0 },
		StoreUp: func() bool { return true }, StoreUsable: func() bool { return true }, StoreUnknown: func() int64 { return 0 },
		StoreStats: func() *lock.Stats { return &lock.Stats{Surveyed: true} }, Dropped: func() int64 { return 0 },
		DeliveryLogPurged: time.Now,
	}); err != nil {
		t.Fatal(err)
	}
	hostile(tel, rand.New(rand.NewPCG(1, 1)))
	number := regexp.MustCompile(`"[^"]*"`)
	seen := map[string]bool{}
	for _, line := range scrape(t, tel) {
		name, _, _ := strings.Cut(number.ReplaceAllString(line, ""), " ")
		if strings.Contains(name, "_bucket{") || strings.Contains(name, "_sum") {
			continue
		}
		seen[name] = true
	}
	var got []string
	for name := range seen {
		if strings.HasPrefix(name, "oncegate_") {
			got = append(got, name)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, metricNames) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

var metricNames = strings.Fields(`
oncegate_background_errors_total
oncegate_batch_repeats_total{route=}
oncegate_build_info{version=}
oncegate_cache_hits_total
oncegate_claim_duration_seconds_count{route=}
oncegate_claims{scope=,state=}
oncegate_config_reloads_total{result=}
oncegate_deliveries_total{result=,route=}
oncegate_delivery_log_dropped_total
oncegate_delivery_log_purge_last_success_timestamp_seconds
oncegate_differing_payloads_total{route=}
oncegate_duplicate_age_seconds_count{route=}
oncegate_duplicates_total{route=}
oncegate_expired_leases_total{scope=}
oncegate_fenced_writes_total{scope=}
oncegate_flushed_writes_total
oncegate_forwarded_unclaimed_total{result=,route=,verified=}
oncegate_grace_periods_total{scope=}
oncegate_in_flight
oncegate_in_flight_size_bytes
oncegate_in_flight_unread
oncegate_in_flight_unread_size_bytes
oncegate_journal_depth
oncegate_journal_errors_total
oncegate_late_responses_total{scope=}
oncegate_lost_records_total
oncegate_observed_rejections_total{result=,route=}
oncegate_operator_decisions_total{action=}
oncegate_payload_mismatches_total{route=}
oncegate_pending_writes_total
oncegate_possible_second_runs_total{scope=}
oncegate_purge_last_success_timestamp_seconds
oncegate_purged_total
oncegate_records_past_retention
oncegate_renewals_total{scope=}
oncegate_settle_duration_seconds_count{route=}
oncegate_slow_responses_total{route=}
oncegate_store_errors_total
oncegate_store_round_trip_duration_seconds_count{op=}
oncegate_store_round_trip_records_count{op=}
oncegate_store_unknown_checks
oncegate_store_up
oncegate_store_usable
oncegate_swept_claims_total
oncegate_truncated_claims_total{scope=}
oncegate_unfinished_claims{scope=}
oncegate_unknown_oldest_seconds{scope=}
oncegate_upstream_duration_seconds_count{route=}
oncegate_wait_duration_seconds_count{result=,route=}
oncegate_witness_results_total{result=,scope=}
`)

// hostile records random label values, as an attacker or a buggy caller could supply them.
func hostile(tel *Telemetry, random *rand.Rand) {
	ctx := context.Background()
	junk := func() string { return fmt.Sprintf("x%d\xff\n\"%d", random.Uint64(), random.Uint64()) }
	tel.Record(ctx, &outcome.Outcome{
		Route: junk(), Scope: junk(), Key: junk(), Provider: junk(), Result: outcome.Result(junk()), Error: outcome.ErrorClass(junk()), Status: int(random.Int32()),
		Detail: junk(), Duplicate: true, Differs: true, Age: time.Second, Waited: time.Second, Claim: time.Second, Upstream: time.Second, Settle: time.Second,
	})
	for kind := range lock.EventKind(20) {
		tel.Claim(lock.Event{Kind: kind, Scope: junk(), N: random.IntN(1000)})
	}
	for _, route := range []string{"", "stripe", junk()} {
		r := &http.Request{Method: junk(), Header: http.Header{"Traceparent": {junk()}, "Host": {junk()}}, Proto: junk(), Host: junk()}
		sctx, server := tel.StartServer(ctx, r, route)
		_, client := tel.StartClient(sctx, route, junk(), random.IntN(1000))
		client.End(sctx, 600+random.IntN(400), outcome.ErrorClass(junk()))
		server.End(sctx, -random.IntN(400), outcome.ErrorClass(junk()))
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
	tel.Record(ctx, &outcome.Outcome{Route: "stripe", Result: outcome.Fresh})
	tel.SetRoutes(Upstream{}, []Route{{Name: "paddle", Path: "/paddle"}})
	tel.Record(ctx, &outcome.Outcome{Route: "stripe", Result: outcome.Fresh})
	tel.Record(ctx, &outcome.Outcome{Route: "paddle", Result: outcome.Fresh})
	has(t, scrape(t, tel),
		`oncegate_deliveries_total{result="fresh",route="stripe"} 1`,
		`oncegate_deliveries_total{result="fresh",route="_OTHER"} 1`,
		`oncegate_deliveries_total{result="fresh",route="paddle"} 1`,
	)
}
