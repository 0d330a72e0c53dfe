package alerts

import "time"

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
		{name: "deliveries without a key under on_missing_key: forward", series: `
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
		{name: "pending for ten minutes", series: `oncegate_journal_depth{instance="a"} 0x5 3x15`, until: 20 * time.Minute, fires: `{instance="a"}`},
		{name: "written within five minutes", series: `oncegate_journal_depth{instance="a"} 0x5 3x5 0x20`, until: 30 * time.Minute},
	},
	"OncegateBypassed": {
		{name: "the failure continues", series: `oncegate_failing{route="stripe",kind="bypassed"} _x5 1x10`, until: 15 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateUnverified": {
		{name: "the failure continues", series: `oncegate_failing{route="stripe",kind="signatures"} _x5 1x10`, until: 15 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateRejected": {
		{name: "the failure rejected continues", series: `oncegate_failing{route="stripe",kind="rejected"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x20`, until: 20 * time.Minute},
		{name: "a changed key fires at once", series: `oncegate_failing{route="stripe",kind="refused"} _x5 1x1`, until: 6 * time.Minute, fires: `{route="stripe"}`},
		{name: "a replayed duplicate differed", series: `oncegate_payload_mismatches_total{route="orders"} 0x5 1x10`, until: 15 * time.Minute},
	},
	"OncegateWarning": {
		{name: "rejections beside valid deliveries", series: `oncegate_warning{route="stripe",kind="unverified"} _x5 1x10`, until: 15 * time.Minute, fires: `{kind="unverified", route="stripe"}`},
		{name: "reruns have their own alert", series: `oncegate_warning{route="stripe",kind="reruns"} 1x15`, until: 15 * time.Minute},
		{name: "missed requests have their own alert", series: `oncegate_warning{route="stripe",kind="not_ready"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateAppMissesRequests": {
		{name: "buyers return to the webhook's URL", series: `oncegate_warning{route="stripe",kind="not_ready"} _x5 1x10`, until: 15 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different warning", series: `oncegate_warning{route="stripe",kind="unverified"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateAppFailing": {
		{name: "the failure app continues", series: `oncegate_failing{route="stripe",kind="app"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "the failure agent continues", series: `oncegate_failing{route="stripe",kind="agent"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "the failure errors continues", series: `oncegate_failing{route="stripe",kind="errors"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "the failure retries continues", series: `oncegate_failing{route="stripe",kind="retries"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x20`, until: 20 * time.Minute},
		{name: "a short deploy on a quiet route", series: `oncegate_deliveries_total{route="stripe",result="failed"} 0x10 1 2 3 4x30`, until: 40 * time.Minute},
	},
	"OncegateEventsHeld": {
		{name: "the failure held continues", series: `oncegate_failing{route="stripe",kind="held"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "the failure dead continues", series: `oncegate_failing{route="stripe",kind="dead"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="app"} 1x20`, until: 20 * time.Minute},
		{name: "nothing is held", series: `oncegate_failing{route="stripe",kind="held"} 0x20`, until: 20 * time.Minute},
	},
	"OncegateBacklog": {
		{name: "the failure inbox continues", series: `oncegate_failing{route="stripe",kind="inbox"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "the failure inbox_full continues", series: `oncegate_failing{route="stripe",kind="inbox_full"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "the failure queue continues", series: `oncegate_failing{route="stripe",kind="queue"} _x5 1x15`, until: 20 * time.Minute, fires: `{route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="held"} 1x20`, until: 20 * time.Minute},
	},
	"OncegateNeedsAttention": {
		{name: "the failure public_url continues", series: `oncegate_failing{route="stripe",kind="public_url"} _x5 1x15`, until: 20 * time.Minute, fires: `{kind="public_url", route="stripe"}`},
		{name: "a different failure", series: `oncegate_failing{route="stripe",kind="bypassed"} 1x20`, until: 20 * time.Minute},
		{name: "the store responds, but the health check cannot read it", series: `
			oncegate_failing{kind="store"} 1x20
			oncegate_store_up{instance="a"} 1x20`, until: 20 * time.Minute, fires: `{kind="store"}`},
		{name: "a store outage has its own alert", series: `
			oncegate_failing{kind="store"} 1x20
			oncegate_store_up{instance="a"} 0x20`, until: 20 * time.Minute},
	},
	"OncegatePossibleDuplicate": {
		{name: "second run, counted before the first scrape", series: `
			process_start_time_seconds{job="shop",instance="b"} _x5 290x5
			oncegate_possible_second_runs_total{job="shop",scope="stripe",instance="b"} _x5 1x5`, until: 10 * time.Minute, fires: `{job="shop", scope="stripe"}`},
		{name: "second run, an old count after a gap in scraping", series: `
			process_start_time_seconds{job="shop",instance="b"} 0x5 _x60 0x30
			oncegate_possible_second_runs_total{job="shop",scope="stripe",instance="b"} 0x5 _x60 1x30`, until: 95 * time.Minute},
		{name: "second run, one occurrence", series: `oncegate_possible_second_runs_total{scope="stripe",instance="a"} 0x10 1x5`, until: 15 * time.Minute, fires: `{scope="stripe"}`},
		{name: "second run, an old count", series: `oncegate_possible_second_runs_total{scope="stripe",instance="a"} 3x40`, until: 40 * time.Minute},
		{name: "no claim, counted before the first scrape", series: `
			process_start_time_seconds{job="shop",instance="b"} _x5 290x5
			oncegate_deliveries_total{job="shop",route="github",result="unclaimed",instance="b"} _x5 1x5`, until: 10 * time.Minute, fires: `{job="shop", route="github"}`},
		{name: "no claim, an old count after a gap in scraping", series: `
			process_start_time_seconds{job="shop",instance="b"} 0x5 _x60 0x30
			oncegate_deliveries_total{job="shop",route="github",result="unclaimed",instance="b"} 0x5 _x60 1x30`, until: 95 * time.Minute},
		{name: "no claim, one occurrence", series: `oncegate_deliveries_total{route="github",result="unclaimed"} 0x5 1x5`, until: 10 * time.Minute, fires: `{route="github"}`},
		{name: "no claim, none", series: `oncegate_deliveries_total{route="github",result="unclaimed"} 0x10`, until: 10 * time.Minute},
		{name: "the store lost records", series: `oncegate_lost_records_total{instance="a"} 0x5 1x5`, until: 10 * time.Minute, fires: `{instance="a"}`},
	},
	"OncegateMaintenanceFailing": {
		{name: "each round fails", series: `oncegate_background_errors_total{instance="a"} 0+1x40`, until: 40 * time.Minute, fires: `{instance="a"}`},
		{name: "one round fails", series: `oncegate_background_errors_total{instance="a"} 0x5 1x40`, until: 45 * time.Minute},
		{name: "the store was down for three minutes", series: `oncegate_background_errors_total{instance="a"} 0x5 8 16 24x40`, until: 45 * time.Minute},
		{name: "a failed reload", series: `oncegate_config_reloads_total{instance="a",result="failed"} 0x5 1x20`, until: 25 * time.Minute, fires: `{instance="a"}`},
		{name: "a successful reload", series: `
			oncegate_config_reloads_total{instance="a",result="failed"} 0x25
			oncegate_config_reloads_total{instance="a",result="done"} 0x5 1x20`, until: 25 * time.Minute},
	},
}
