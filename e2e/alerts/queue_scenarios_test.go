package alerts

import "time"

// queueScenarios covers the alerts for broker consumers.
var queueScenarios = map[string][]scenario{
	"OncegateQueueStalled": {
		{name: "the broker is disconnected", series: `
			oncegate_queue_state{queue="enrol",state="disconnected"} 0x5 1x30`, until: 25 * time.Minute, fires: `{queue="enrol"}`},
		{name: "a message is stuck", series: `
			oncegate_queue_oldest_seconds{queue="enrol"} 0+60x60`, until: 50 * time.Minute, fires: `{queue="enrol"}`},
		{name: "a pause was forgotten", series: `
			oncegate_queue_lag{queue="enrol"} 0x5 7x30
			oncegate_queue_messages_total{queue="enrol"} 9x40`, until: 25 * time.Minute, fires: `{queue="enrol"}`},
		{name: "the queue is empty", series: `
			oncegate_queue_lag{queue="enrol"} 0x40
			oncegate_queue_messages_total{queue="enrol"} 9x40`, until: 30 * time.Minute},
		{name: "a deploy", series: `
			oncegate_queue_state{queue="enrol",state="breaker_open"} 0x5 1x3 0x30
			oncegate_queue_lag{queue="enrol"} 7x40
			oncegate_queue_messages_total{queue="enrol"} 0+9x40`, until: 30 * time.Minute},
	},
	"OncegateQueueBehind": {
		{name: "the backlog grows", series: `
			oncegate_queue_lag{queue="enrol"} 0x5 1000+100x60
			oncegate_queue_messages_total{queue="enrol"} 0+10x70`, until: 50 * time.Minute, fires: `{queue="enrol"}`},
		{name: "a steady flow", series: `
			oncegate_queue_lag{queue="enrol"} 1000x70
			oncegate_queue_messages_total{queue="enrol"} 0+5000x70`, until: 60 * time.Minute},
	},
	"OncegateQueueDeadLetters": {
		{name: "one dead letter", series: `
			oncegate_queue_messages_total{queue="enrol",outcome="dead"} 0x5 1`, until: 6 * time.Minute, fires: `{queue="enrol"}`},
		{name: "only duplicates", series: `
			oncegate_queue_messages_total{queue="enrol",outcome="dead"} 0x20
			oncegate_queue_messages_total{queue="enrol",outcome="duplicate"} 0+1x20`, until: 20 * time.Minute},
	},
}
