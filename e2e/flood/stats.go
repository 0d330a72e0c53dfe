package flood

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// stats contains the results of a flood test.
type stats struct {
	store             string
	limited           bool
	lasted            time.Duration
	events, delivered int
	failed            int
	took              []time.Duration
	peak, logSize     int64
	sockets           int64 // peak socket memory in bytes
	attacks           []*attack
}

// markdown formats the results as Markdown tables.
func (s *stats) markdown() string {
	var b strings.Builder
	slices.Sort(s.took)
	at := func(share float64) time.Duration {
		if len(s.took) == 0 {
			return 0
		}
		return s.took[min(int(share*float64(len(s.took))), len(s.took)-1)].Round(time.Millisecond)
	}
	how := "without an enforced limit"
	if s.limited {
		how = "in a control group"
	}
	fmt.Fprintf(&b, "%v on %s, %d MiB, %s.\n\n", s.lasted.Round(time.Second), s.store, memory>>20, how)
	b.WriteString("| legitimate events | deliveries | failed | p50 | p99 | max | peak memory | socket " +
		"memory | delivery log |\n|---|---|---|---|---|---|---|---|---|\n")
	fmt.Fprintf(&b, "| %d | %d | %d | %v | %v | %v | %d MiB | %d MiB | %.1f MB |\n\n", s.events, s.delivered, s.failed, at(0.5), at(0.99), at(1), s.peak>>20, s.sockets>>20, float64(s.logSize)/1e6)
	b.WriteString("| attack | started | rejected | closed without a response | succeeded |\n|---|---|---|---|---|\n")
	for _, a := range s.attacks {
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %d |\n", a.name, a.begun.Load(), a.rejected.Load(), a.ended.Load(), a.succeeded.Load())
	}
	return b.String()
}
