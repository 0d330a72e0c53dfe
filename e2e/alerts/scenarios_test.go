package alerts

import "time"

const hour = time.Hour

// scenarios maps alert names to test cases. Each alert needs one in which it fires and one
// in which it does not.
var scenarios = map[string][]scenario{
	"OncegateDown": {
		{name: "the last replica is gone", series: `oncegate_build_info{job="shop",instance="a"} 1x10`, until: 25 * time.Minute, fires: `{job="shop"}`},
		{name: "no replica was ever scraped", series: `up{job="shop",instance="a"} 1x10`, until: 10 * time.Minute, fires: `{}`},
		{name: "one of two apps is down", series: `
			oncegate_build_info{job="shop",namespace="web",instance="a"} 1x10
			oncegate_build_info{job="shop",namespace="staging",instance="b"} 1x40`, until: 40 * time.Minute, fires: `{job="shop", namespace="web"}`},
		{name: "a replica is replaced", series: `
			oncegate_build_info{job="shop",instance="a",version="1"} 1x10
			oncegate_build_info{job="shop",instance="b",version="2"} _x10 1x30`, until: 40 * time.Minute},
		{name: "one of two is gone", series: `
			oncegate_build_info{job="shop",instance="a"} 1x10
			oncegate_build_info{job="shop",instance="b"} 1x40`, until: 40 * time.Minute},
	},
	"OncegateNeedsAttention": {
		{name: "the failure continues", series: `oncegate_failing{route="stripe",kind="held"} _x5 1x10`, until: 15 * time.Minute, fires: `{kind="held", route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="bypassed"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateBypassed": {
		{name: "the failure continues", series: `oncegate_failing{route="stripe",kind="bypassed"} _x5 1x10`, until: 15 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateProbeFailing": {
		{name: "the certificate has expired", series: `oncegate_probes{route="stripe",responder="none"} 0x5 1x30`, until: 35 * time.Minute, fires: `{route="stripe"}`},
		{name: "one round fails during a restart", series: `oncegate_probes{route="stripe",responder="none"} 0x5 1x5 0x25`, until: 35 * time.Minute},
	},
	"OncegateStoreUnavailable": {
		{name: "unreachable", series: `
			oncegate_store_up{instance="a"} 1x5 0x10
			oncegate_store_usable{instance="a"} 1x15
			oncegate_store_up{instance="b"} 1x15`, until: 15 * time.Minute, fires: `{instance="a"}`},
		{name: "unusable", series: `
			oncegate_store_up{instance="a"} 1x15
			oncegate_store_usable{instance="a"} 1x5 0x10`, until: 15 * time.Minute, fires: `{instance="a"}`},
		{name: "a full disk accepts renewals but no new claims", series: `
			oncegate_store_up{instance="a"} 1x15
			oncegate_store_errors_total{instance="a"} 0x5 0+5x10
			oncegate_deliveries_total{instance="a",result="fresh"} 90x15
			oncegate_deliveries_total{instance="a",result="unavailable"} 0x5 0+5x10`, until: 15 * time.Minute, fires: `{instance="a"}`},
		{name: "a full disk with on_store_outage: forward", series: `
			oncegate_store_up{instance="a"} 1x15
			oncegate_store_errors_total{instance="a"} 0x5 0+5x10
			oncegate_deliveries_total{instance="a",result="fresh"} 90x15
			oncegate_deliveries_total{instance="a",result="unclaimed"} 0x5 0+5x10`, until: 15 * time.Minute, fires: `{instance="a"}`},
		{name: "unsigned requests in when-verified mode", series: `
			oncegate_store_errors_total{instance="a"} 3x15
			oncegate_deliveries_total{instance="a",result="fresh"} 90x15
			oncegate_deliveries_total{instance="a",result="unclaimed"} 0+5x15`, until: 15 * time.Minute},
		{name: "occasional errors", series: `
			oncegate_store_errors_total{instance="a"} 0+1x15
			oncegate_deliveries_total{instance="a",result="fresh"} 0+90x15
			oncegate_deliveries_total{instance="a",result="unavailable"} 0+1x15`, until: 15 * time.Minute},
		{name: "a minute's outage", series: `
			oncegate_store_errors_total{instance="a"} 0x5 5 9x9
			oncegate_deliveries_total{instance="a",result="fresh"} 90x15
			oncegate_deliveries_total{instance="a",result="unavailable"} 0x5 5 9x9
			oncegate_store_up{instance="a"} 1x5 0 1x10
			oncegate_store_usable{instance="a"} 1x16`, until: 15 * time.Minute},
	},
	"OncegateUnknownTooLong": {
		{name: "held for half an hour", series: `oncegate_unknown_oldest_seconds{scope="stripe",instance="a"} 0x5 0+60x40`, until: 45 * time.Minute, fires: `{scope="stripe"}`},
		{name: "held in a removed scope", series: `
			oncegate_unknown_oldest_seconds{scope="payments",instance="a"} 0x45
			oncegate_claims{scope="_OTHER",state="unknown",instance="a"} 0x5 2x40`, until: 45 * time.Minute, fires: `{scope="_OTHER"}`},
		{name: "resolved in a removed scope", series: `
			oncegate_claims{scope="_OTHER",state="unknown",instance="a"} 0x30 2x10 0x30
			oncegate_claims{scope="_OTHER",state="done",instance="a"} 90x70`, until: 70 * time.Minute},
		{name: "settled in time", series: `oncegate_unknown_oldest_seconds{scope="stripe",instance="a"} 0+60x29 0x30`, until: 55 * time.Minute},
	},
	"OncegateUnfinished": {
		{name: "a sender has given up", series: `oncegate_unfinished_claims{scope="stripe",instance="a"} 0x5 2x10`, until: 15 * time.Minute, fires: `{scope="stripe"}`},
		{name: "all are done", series: `oncegate_unfinished_claims{scope="stripe",instance="a"} 0x15`, until: 15 * time.Minute},
	},
	"OncegatePossibleSecondRun": {
		{name: "counted before the first scrape", series: `
			process_start_time_seconds{job="shop",instance="b"} _x5 290x5
			oncegate_possible_second_runs_total{job="shop",scope="stripe",instance="b"} _x5 1x5`, until: 10 * time.Minute, fires: `{job="shop", scope="stripe"}`},
		{name: "an old count after a gap in scraping", series: `
			process_start_time_seconds{job="shop",instance="b"} 0x5 _x60 0x30
			oncegate_possible_second_runs_total{job="shop",scope="stripe",instance="b"} 0x5 _x60 1x30`, until: 95 * time.Minute},
		{name: "one occurrence", series: `oncegate_possible_second_runs_total{scope="stripe",instance="a"} 0x10 1x5`, until: 15 * time.Minute, fires: `{scope="stripe"}`},
		{name: "an old count", series: `oncegate_possible_second_runs_total{scope="stripe",instance="a"} 3x40`, until: 40 * time.Minute},
	},
	"OncegateAppFailing": {
		{name: "a third fails", series: `
			oncegate_deliveries_total{route="stripe",result="failed"} 0+1x30
			oncegate_deliveries_total{route="stripe",result="fresh"} 0+2x30`, until: 30 * time.Minute, fires: `{route="stripe"}`},
		{name: "the app is down but replays succeed", series: `
			oncegate_deliveries_total{route="stripe",result="unreached"} 0+1x30
			oncegate_deliveries_total{route="stripe",result="replay"} 0+100x30`, until: 30 * time.Minute, fires: `{route="stripe"}`},
		{name: "a quiet app fails while a busy one works", series: `
			oncegate_deliveries_total{job="quiet",route="stripe",result="failed"} 0+1x30
			oncegate_deliveries_total{job="busy",route="stripe",result="fresh"} 0+100x30`, until: 30 * time.Minute, fires: `{job="quiet", route="stripe"}`},
		{name: "one event in an inbox, too few for its breaker", series: `oncegate_deliveries_total{route="stripe",result="unreached",by="inbox"} 0+6x30`, until: 30 * time.Minute, fires: `{route="stripe"}`},
		{name: "a tenth fails", series: `
			oncegate_deliveries_total{route="stripe",result="failed"} 0+1x30
			oncegate_deliveries_total{route="stripe",result="fresh"} 0+9x30`, until: 30 * time.Minute},
		{name: "a deploy of five minutes", series: `
			oncegate_deliveries_total{route="stripe",result="failed"} 0x10 1x30
			oncegate_deliveries_total{route="stripe",result="fresh"} 0+9x40`, until: 40 * time.Minute},
	},
	"OncegateUnverified": {
		{name: "the failure continues", series: `oncegate_failing{route="stripe",kind="signatures"} _x5 1x10`, until: 15 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateRejected": {
		{name: "the failure continues", series: `oncegate_failing{route="stripe",kind="rejected"} _x5 1x10`, until: 15 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateMismatch": {
		{name: "counted before the first scrape", series: `
			process_start_time_seconds{job="shop",instance="b"} _x5 290x5
			oncegate_payload_mismatches_total{job="shop",route="orders",instance="b"} _x5 1x5`, until: 10 * time.Minute, fires: `{job="shop", route="orders"}`},
		{name: "an old count after a gap in scraping", series: `
			process_start_time_seconds{job="shop",instance="b"} 0x5 _x60 0x30
			oncegate_payload_mismatches_total{job="shop",route="orders",instance="b"} 0x5 _x60 1x30`, until: 95 * time.Minute},
		{name: "one occurrence", series: `oncegate_payload_mismatches_total{route="orders"} 0x5 1x5`, until: 10 * time.Minute, fires: `{route="orders"}`},
		{name: "none", series: `oncegate_deliveries_total{route="orders",result="fresh"} 0+1x10`, until: 10 * time.Minute},
	},
	"OncegateOlderHeld": {
		{name: "one occurrence", series: `oncegate_order_exceptions_total{route="shopify",result="older_held"} 0x5 1x5`, until: 10 * time.Minute, fires: `{route="shopify"}`},
		{name: "discarded", series: `oncegate_order_exceptions_total{route="shopify",result="older_discarded"} 0+1x10`, until: 10 * time.Minute},
	},
	"OncegateOverload": {
		{name: "sustained overload", series: `oncegate_deliveries_total{route="stripe",result="overload"} 0x5 0+10x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "a short storm", series: `oncegate_deliveries_total{route="stripe",result="overload"} 0x5 50x20`, until: 25 * time.Minute},
		{name: "an unauthenticated flood does not page", series: `oncegate_deliveries_total{route="stripe",result="unread"} 0+10x20`, until: 20 * time.Minute},
	},
	"OncegateUnread": {
		{name: "a sustained flood", series: `oncegate_deliveries_total{route="stripe",result="unread"} 0x5 0+10x25`, until: 30 * time.Minute, fires: `{route="stripe"}`},
		{name: "a short flood", series: `oncegate_deliveries_total{route="stripe",result="unread"} 0x5 0+50x5 250x20`, until: 30 * time.Minute},
	},
	"OncegateUnclaimed": {
		{name: "counted before the first scrape", series: `
			process_start_time_seconds{job="shop",instance="b"} _x5 290x5
			oncegate_deliveries_total{job="shop",route="github",result="unclaimed",instance="b"} _x5 1x5`, until: 10 * time.Minute, fires: `{job="shop", route="github"}`},
		{name: "an old count after a gap in scraping", series: `
			process_start_time_seconds{job="shop",instance="b"} 0x5 _x60 0x30
			oncegate_deliveries_total{job="shop",route="github",result="unclaimed",instance="b"} 0x5 _x60 1x30`, until: 95 * time.Minute},
		{name: "one occurrence", series: `oncegate_deliveries_total{route="github",result="unclaimed"} 0x5 1x5`, until: 10 * time.Minute, fires: `{route="github"}`},
		{name: "none", series: `oncegate_deliveries_total{route="github",result="unclaimed"} 0x10`, until: 10 * time.Minute},
	},
	"OncegateNoDeliveries": {
		{name: "a busy route is silent for a day", every: hour, series: `oncegate_deliveries_total{route="stripe",result="fresh"} 0+10x200 2000x30`, until: 230 * hour, fires: `{route="stripe"}`},
		{name: "only forgeries for a day", every: hour, series: `
			oncegate_deliveries_total{route="stripe",result="fresh"} 0+10x200 2000x30
			oncegate_deliveries_total{route="stripe",result="unverified"} 0+1x230`, until: 230 * hour, fires: `{route="stripe"}`},
		{name: "only inbox attempts for a day", every: hour, series: `
			oncegate_deliveries_total{route="stripe",result="accepted"} 0+10x200 2000x30
			oncegate_deliveries_total{route="stripe",result="failed",by="inbox"} 0+1x230`, until: 230 * hour, fires: `{route="stripe"}`},
		{name: "a quiet route is silent for a day", every: hour, series: `oncegate_deliveries_total{route="stripe",result="fresh"} 0+0.25x200 50x30`, until: 230 * hour},
		{name: "a busy route stays busy", every: hour, series: `oncegate_deliveries_total{route="stripe",result="fresh"} 0+10x230`, until: 230 * hour},
	},
	"OncegateLateDuplicates": {
		{name: "resent a day later", every: hour, series: `
			oncegate_duplicate_age_seconds_count{route="stripe"} 0+2x48
			oncegate_duplicate_age_seconds_bucket{route="stripe",le="86400.0"} 0x48`, until: 48 * hour, fires: `{route="stripe"}`},
		{name: "resent within the day", every: hour, series: `
			oncegate_duplicate_age_seconds_count{route="stripe"} 0+2x48
			oncegate_duplicate_age_seconds_bucket{route="stripe",le="86400"} 0+2x48`, until: 48 * hour},
	},
	"OncegateSlowApp": {
		{name: "many", series: `oncegate_slow_responses_total{route="stripe"} 0+1x30`, until: 30 * time.Minute, fires: `{route="stripe"}`},
		{name: "one occurrence", series: `oncegate_slow_responses_total{route="stripe"} 0x5 1x25`, until: 30 * time.Minute},
	},
	"OncegatePendingWrites": {
		{name: "pending for ten minutes", series: `oncegate_journal_depth{instance="a"} 0x5 3x15`, until: 20 * time.Minute, fires: `{instance="a"}`},
		{name: "written within five minutes", series: `oncegate_journal_depth{instance="a"} 0x5 3x5 0x20`, until: 30 * time.Minute},
	},
	"OncegateJournalBroken": {
		{name: "counted before the first scrape", series: `
			process_start_time_seconds{job="shop",instance="b"} _x5 290x5
			oncegate_journal_errors_total{job="shop",instance="b"} _x5 1x5`, until: 10 * time.Minute, fires: `{instance="b", job="shop"}`},
		{name: "an old count after a gap in scraping", series: `
			process_start_time_seconds{job="shop",instance="b"} 0x5 _x60 0x30
			oncegate_journal_errors_total{job="shop",instance="b"} 0x5 _x60 1x30`, until: 95 * time.Minute},
		{name: "one write", series: `oncegate_journal_errors_total{instance="a"} 0x5 1x5`, until: 10 * time.Minute, fires: `{instance="a"}`},
		{name: "one write, which still waits after an hour", series: `
			oncegate_journal_errors_total{instance="a"} 0x5 1x60
			oncegate_journal_depth{instance="a"} 0x5 1x60`, until: 65 * time.Minute, fires: `{instance="a"}`},
		{name: "all pending writes are on disk", series: `
			oncegate_journal_errors_total{instance="a"} 0x30
			oncegate_journal_depth{instance="a"} 3x30`, until: 30 * time.Minute},
		{name: "none", series: `oncegate_journal_errors_total{instance="a"} 0x10`, until: 10 * time.Minute},
	},
	"OncegateLeasesExpired": {
		{name: "counted before the first scrape", series: `
			process_start_time_seconds{job="shop",instance="b"} _x5 290x5
			oncegate_expired_leases_total{job="shop",scope="stripe",instance="b"} _x5 1x5`, until: 10 * time.Minute, fires: `{job="shop", scope="stripe"}`},
		{name: "an old count after a gap in scraping", series: `
			process_start_time_seconds{job="shop",instance="b"} 0x5 _x60 0x30
			oncegate_expired_leases_total{job="shop",scope="stripe",instance="b"} 0x5 _x60 1x30`, until: 95 * time.Minute},
		{name: "a lease was lost", series: `
			oncegate_expired_leases_total{scope="stripe",instance="a"} 0x5 1x5
			oncegate_fenced_writes_total{scope="stripe",instance="a"} 0x10`, until: 10 * time.Minute, fires: `{scope="stripe"}`},
		{name: "a write was fenced", series: `
			oncegate_expired_leases_total{scope="stripe",instance="a"} 0x10
			oncegate_fenced_writes_total{scope="stripe",instance="a"} 0x5 1x5`, until: 10 * time.Minute, fires: `{scope="stripe"}`},
		{name: "an old count", series: `oncegate_expired_leases_total{scope="stripe",instance="a"} 7x60`, until: 60 * time.Minute},
	},
	"OncegateStoreSlow": {
		{name: "two in a hundred take a second", series: `
			oncegate_store_round_trip_duration_seconds_bucket{op="write",le="0.5"} 0+98x30
			oncegate_store_round_trip_duration_seconds_bucket{op="write",le="1"} 0+100x30
			oncegate_store_round_trip_duration_seconds_bucket{op="write",le="+Inf"} 0+100x30`, until: 30 * time.Minute, fires: `{op="write"}`},
		{name: "all take milliseconds", series: `
			oncegate_store_round_trip_duration_seconds_bucket{op="write",le="0.005"} 0+100x30
			oncegate_store_round_trip_duration_seconds_bucket{op="write",le="+Inf"} 0+100x30`, until: 30 * time.Minute},
	},
	"OncegateBackgroundFailing": {
		{name: "each round", series: `oncegate_background_errors_total{instance="a"} 0+1x40`, until: 40 * time.Minute, fires: `{instance="a"}`},
		{name: "once", series: `oncegate_background_errors_total{instance="a"} 0x5 1x40`, until: 45 * time.Minute},
	},
	"OncegatePurgeStalled": {
		{name: "nothing was removed for an hour", series: `
			oncegate_purge_last_success_timestamp_seconds{job="shop",instance="a"} 0+60x10 600x90
			oncegate_purge_last_success_timestamp_seconds{job="other",instance="c"} 0+60x100`, until: 100 * time.Minute, fires: `{job="shop"}`},
		{name: "the delivery log was not purged for an hour", series: `
			oncegate_delivery_log_purge_last_success_timestamp_seconds{job="shop",instance="a"} 0+60x10 600x90
			oncegate_delivery_log_purge_last_success_timestamp_seconds{job="shop",instance="b"} 0+60x100`, until: 100 * time.Minute, fires: `{instance="a", job="shop"}`},
		{name: "the leader belongs to another job", series: `
			oncegate_build_info{job="shop",instance="a"} 1x100
			process_start_time_seconds{job="shop",instance="a"} 0x100
			oncegate_purge_last_success_timestamp_seconds{job="worker",instance="b"} 0+60x100`, until: 100 * time.Minute},
		{name: "purging falls behind", series: `
			oncegate_records_past_retention{job="shop",instance="a"} 20000x40
			oncegate_claims{job="shop",instance="a",scope="stripe",state="done"} 30000x40
			oncegate_claims{job="shop",instance="a",scope="github",state="done"} 20000x40`, until: 40 * time.Minute, fires: `{job="shop"}`},
		{name: "another replica has taken over", series: `
			oncegate_purge_last_success_timestamp_seconds{job="shop",instance="a"} 0+60x10 600x90
			oncegate_purge_last_success_timestamp_seconds{job="shop",instance="b"} _x10 600+60x90`, until: 100 * time.Minute},
		{name: "a large store has relatively few expired records", series: `
			oncegate_records_past_retention{job="shop",instance="a"} 20000x40
			oncegate_claims{job="shop",instance="a",scope="stripe",state="done"} 1000000x40`, until: 40 * time.Minute},
	},
	"OncegateWitnessInconclusive": {
		{name: "queries fail", series: `oncegate_witness_results_total{scope="stripe",result="inconclusive"} 0+1x40`, until: 40 * time.Minute, fires: `{scope="stripe"}`},
		{name: "the witness reports no effect", series: `
			oncegate_witness_results_total{scope="stripe",result="inconclusive"} 0x40
			oncegate_witness_results_total{scope="stripe",result="no"} 0+5x40`, until: 40 * time.Minute},
	},
	"OncegateReloadFailed": {
		{name: "a failed reload", series: `oncegate_config_reloads_total{instance="a",result="failed"} 0x5 1x5`, until: 10 * time.Minute, fires: `{instance="a"}`},
		{name: "a successful reload", series: `
			oncegate_config_reloads_total{instance="a",result="failed"} 0x10
			oncegate_config_reloads_total{instance="a",result="done"} 0x5 1x5`, until: 10 * time.Minute},
	},
	"OncegateDeliveryLogDropped": {
		{name: "some", series: `oncegate_delivery_log_dropped_total{instance="a"} 0x5 40x5`, until: 10 * time.Minute, fires: `{instance="a"}`},
		{name: "none", series: `oncegate_delivery_log_dropped_total{instance="a"} 0x10`, until: 10 * time.Minute},
	},
}
