package fleet

import (
	"maps"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// Missed describes the deliveries that were rejected because their signature did not pass, and that
// have not been accepted since. Anyone can send such deliveries, but they are genuine if the secret
// was wrong. Each is remembered for [RejectedRetention].
type Missed struct {
	// Bodies has the time of the latest rejection for up to MaxRejected bodies, by their shortDigest.
	Bodies map[string]time.Time `json:"bodies,omitempty"`
	// Others counts the deliveries that are not in Bodies, and whose redelivery cannot be recognized.
	Others Streak `json:"others,omitzero"`
}

func shortDigest(payload lock.Digest) string { return payload.String()[:16] }

func missedOf(report *outcome.Report, now time.Time) Missed {
	if report.Payload == (lock.Digest{}) {
		return Missed{Others: Streak{Count: 1, First: now, Last: now}}
	}
	return Missed{Bodies: map[string]time.Time{shortDigest(report.Payload): now}}
}

// Total returns the number of the deliveries, and the period in which they were rejected.
func (m *Missed) Total() Streak {
	total := m.Others
	for _, at := range m.Bodies {
		total.merge(Streak{Count: 1, First: at, Last: at}, time.Time{})
	}
	return total
}

func (m *Missed) merge(newer *Missed) {
	m.Others.merge(newer.Others, time.Time{})
	for body, at := range newer.Bodies {
		if m.Bodies == nil {
			m.Bodies = map[string]time.Time{}
		}
		if before, known := m.Bodies[body]; known || len(m.Bodies) < MaxRejected {
			m.Bodies[body] = later(before, at)
		} else {
			m.Others.merge(Streak{Count: 1, First: at, Last: at}, time.Time{})
		}
	}
}

// prune removes the deliveries that are too old, or that have a later delivery in accepted. It
// reports whether it removed any.
func (m *Missed) prune(accepted []acceptance) bool {
	before := len(m.Bodies) + m.Others.Count
	if len(m.Bodies) > 0 {
		for _, a := range accepted {
			if body := shortDigest(a.payload); a.at.After(m.Bodies[body]) {
				delete(m.Bodies, body)
			}
		}
	}
	maps.DeleteFunc(m.Bodies, func(_ string, at time.Time) bool { return time.Since(at) > RejectedRetention })
	if time.Since(m.Others.Last) > RejectedRetention {
		m.Others = Streak{}
	}
	return len(m.Bodies)+m.Others.Count < before
}
