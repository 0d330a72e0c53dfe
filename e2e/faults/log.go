package faults

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"oncegate/internal/sleep"
)

// secondRunMessage is what oncegate logs before it repeats an event that may have taken
// effect.
const secondRunMessage = "starting a possible second run"

// A LogLine is a line about one attempt in oncegate's log.
type LogLine struct {
	Gate    int
	Time    time.Time
	Msg     string
	Event   string `json:"key"`
	Attempt int
	// Cause is the reason why oncegate repeats the event. It is set if Msg is
	// secondRunMessage.
	Cause string
	// Error and Micros are the error class and the duration of a delivery.
	Error  string
	Micros int64 `json:"total_us"`
	// Repeats is the number of done events in a whole batch. Event is the batch's first event.
	Repeats int
}

// collectLogs collects the replicas' log lines about attempts until ctx is done, and returns
// them in order of time. It reads the logs periodically, because heavy traffic can push old
// lines out of a process's output buffer.
func (sc *scenario) collectLogs(ctx context.Context) (lines []LogLine) {
	seen := map[string]bool{}
	for more := true; more; {
		more = sleep.For(ctx, 2*time.Second)
		for _, g := range sc.gates {
			for _, text := range g.Log(`"attempt":`) {
				line := LogLine{Gate: g.number}
				if !seen[text] && json.Unmarshal([]byte(text), &line) == nil {
					seen[text] = true
					line.Event = eventOf(line.Event)
					lines = append(lines, line)
				}
			}
		}
	}
	slices.SortFunc(lines, func(a, b LogLine) int { return a.Time.Compare(b.Time) })
	return lines
}
