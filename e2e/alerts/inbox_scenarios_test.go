package alerts

import "time"

// inboxScenarios covers the inbox and ordering alerts.
var inboxScenarios = map[string][]scenario{
	"OncegateInboxFilling": {
		{name: "event limit counts all states", series: `
			oncegate_inbox_events{scope="stripe",state="accepted"} 50x10
			oncegate_inbox_events{scope="stripe",state="dead"} 30x10
			oncegate_inbox_events_limit{scope="stripe"} 100x10`, until: 10 * time.Minute, fires: `{scope="stripe"}`},
		{name: "size limit", series: `
			oncegate_inbox_events{scope="stripe",state="accepted"} 1x10
			oncegate_inbox_events_limit{scope="stripe"} 100x10
			oncegate_inbox_size_bytes{scope="stripe"} 900x10
			oncegate_inbox_size_limit_bytes{scope="stripe"} 1000x10`, until: 10 * time.Minute, fires: `{scope="stripe"}`},
		{name: "two replicas report the same half-full inbox", series: `
			oncegate_inbox_events{scope="stripe",state="accepted",instance="a"} 50x10
			oncegate_inbox_events_limit{scope="stripe",instance="a"} 100x10
			oncegate_inbox_events{scope="stripe",state="accepted",instance="b"} 50x10
			oncegate_inbox_events_limit{scope="stripe",instance="b"} 100x10`, until: 10 * time.Minute},
	},
	"OncegateInboxMostlyDead": {
		{name: "over half of the capacity", series: `
			oncegate_inbox_events{scope="stripe",state="dead"} 51x10
			oncegate_inbox_events_limit{scope="stripe"} 100x10`, until: 10 * time.Minute, fires: `{scope="stripe"}`},
		{name: "mostly pending events", series: `
			oncegate_inbox_events{scope="stripe",state="dead"} 5x10
			oncegate_inbox_events{scope="stripe",state="accepted"} 70x10
			oncegate_inbox_events_limit{scope="stripe"} 100x10`, until: 10 * time.Minute},
	},
	"OncegateInboxDead": {
		{name: "one occurrence", series: `oncegate_inbox_events{scope="stripe",state="dead"} 0x5 1x10`, until: 15 * time.Minute, fires: `{scope="stripe"}`},
		{name: "only pending events", series: `
			oncegate_inbox_events{scope="stripe",state="dead"} 0x15
			oncegate_inbox_events{scope="stripe",state="accepted"} 9x15`, until: 15 * time.Minute},
	},
	"OncegateInboxBehind": {
		{name: "the workers don't keep up", series: `
			oncegate_inbox_overdue_seconds{scope="stripe"} 0+60x30
			oncegate_inbox_paused{scope="stripe"} 0x30
			oncegate_inbox_breaker_open{scope="stripe"} 0x30`, until: 30 * time.Minute, fires: `{scope="stripe"}`},
		{name: "catches up after a pause", series: `
			oncegate_inbox_overdue_seconds{scope="stripe"} 0+60x45 0x5
			oncegate_inbox_paused{scope="stripe"} 1x40 0x10
			oncegate_inbox_breaker_open{scope="stripe"} 0x50`, until: 50 * time.Minute},
		{name: "an open circuit breaker has its own alert", series: `
			oncegate_inbox_overdue_seconds{scope="stripe"} 0+60x30
			oncegate_inbox_paused{scope="stripe"} 0x30
			oncegate_inbox_breaker_open{scope="stripe"} 1x30`, until: 30 * time.Minute},
	},
	"OncegateInboxBreakerOpen": {
		{name: "on one replica", series: `
			oncegate_inbox_breaker_open{scope="stripe",instance="a"} 1x15
			oncegate_inbox_breaker_open{scope="stripe",instance="b"} 0x15
			oncegate_inbox_events{scope="stripe",state="accepted"} 9x15
			oncegate_inbox_paused{scope="stripe"} 0x15`, until: 15 * time.Minute, fires: `{scope="stripe"}`},
		{name: "a deploy", series: `
			oncegate_inbox_breaker_open{scope="stripe"} 1x5 0x15
			oncegate_inbox_events{scope="stripe",state="accepted"} 9x20`, until: 20 * time.Minute},
		{name: "only dead events remain", series: `
			oncegate_inbox_breaker_open{scope="stripe"} 1x15
			oncegate_inbox_events{scope="stripe",state="accepted"} 0x15
			oncegate_inbox_events{scope="stripe",state="dead"} 5x15`, until: 15 * time.Minute},
		{name: "the inbox is paused", series: `
			oncegate_inbox_breaker_open{scope="stripe"} 1x15
			oncegate_inbox_events{scope="stripe",state="accepted"} 9x15
			oncegate_inbox_paused{scope="stripe"} 1x15`, until: 15 * time.Minute},
	},
	"OncegateInboxPaused": {
		{name: "a long pause across a replica change", series: `
			oncegate_inbox_paused{scope="stripe",instance="a"} 1x30
			oncegate_inbox_draining{scope="stripe",instance="a"} 0x30
			oncegate_inbox_paused{scope="stripe",instance="b"} _x30 1x35
			oncegate_inbox_draining{scope="stripe",instance="b"} _x30 0x35`, until: 65 * time.Minute, fires: `{scope="stripe"}`},
		{name: "a drain is forgotten", series: `
			oncegate_inbox_paused{scope="stripe"} 0x65
			oncegate_inbox_draining{scope="stripe"} 1x65`, until: 65 * time.Minute, fires: `{scope="stripe"}`},
		{name: "a 30-minute pause", series: `
			oncegate_inbox_paused{scope="stripe"} 1x30 0x40
			oncegate_inbox_draining{scope="stripe"} 0x70`, until: 70 * time.Minute},
	},
	"OncegateInboxUnrouted": {
		{name: "a route was renamed", series: `oncegate_inbox_unrouted{job="shop"} 3x15`, until: 15 * time.Minute, fires: `{job="shop"}`},
		{name: "a new route is on one replica so far", series: `
			oncegate_inbox_unrouted{instance="a"} 3x15
			oncegate_inbox_unrouted{instance="b"} 0x15`, until: 15 * time.Minute},
	},
	"OncegateOutOfOrder": {
		{name: "a stuck event is overtaken", series: `oncegate_inbox_out_of_order_total{scope="stripe"} 0x5 1x5`, until: 10 * time.Minute, fires: `{scope="stripe"}`},
		{name: "an object lock is lost", series: `oncegate_object_locks_total{object="order",holder="delivery",result="lost"} 0x5 1x5`, until: 10 * time.Minute, fires: `{object="order"}`},
		{name: "only page requests bypass the lock", series: `
			oncegate_object_locks_total{object="order",holder="delivery",result="waited"} 0+9x10
			oncegate_object_locks_total{object="order",holder="page",result="bypassed"} 0+9x10`, until: 10 * time.Minute},
	},
	"OncegateOrderUnreadable": {
		{name: "the timestamp field was renamed", series: `oncegate_order_exceptions_total{route="stripe",result="unstamped"} 0+1x10`, until: 10 * time.Minute, fires: `{result="unstamped", route="stripe"}`},
		{name: "some types have no object", series: `oncegate_order_exceptions_total{route="stripe",result="unnamed"} 0+9x10`, until: 10 * time.Minute},
	},
}
