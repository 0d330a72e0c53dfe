package fleet

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

const (
	// TrialPeriod is how long a [TrialCount] is reported after its latest delivery.
	TrialPeriod = 7 * 24 * time.Hour
	maxExamples = 3
)

// Trials counts the observed deliveries that the app accepted, by what enforce mode would have done.
// It also counts visits from browsers, in any mode, and the copies that an enforced route skipped in
// favour of another address. One delivery's success never resets the count of others.
type Trials map[outcome.Trial]TrialCount

// A TrialCount counts the deliveries with one [outcome.Trial].
type TrialCount struct {
	// SettingsID identifies the settings on which the result depends. A new ID resets the count.
	SettingsID string `json:"settings_id,omitempty"`
	Count      int    `json:"count,omitempty"`
	// Examples are the latest few deliveries, newest first.
	Examples []TrialExample `json:"examples,omitempty"`
}

// A TrialExample has what an operator needs to find a delivery in the web server's log.
type TrialExample struct {
	At     time.Time  `json:"at"`
	Remote netip.Addr `json:"remote,omitzero"`
	Status int        `json:"status"`           // the response's HTTP status
	Detail string     `json:"detail,omitempty"` // oncegate's error message
	Key    string     `json:"key,omitempty"`    // the event key, only for [outcome.TrialSkipped]
}

// Last returns the time of the latest delivery, or the zero time.
func (c TrialCount) Last() time.Time {
	if len(c.Examples) == 0 {
		return time.Time{}
	}
	return c.Examples[0].At
}

func trialsOf(report *outcome.Report, now time.Time) Trials {
	if report.Trial == "" {
		return nil
	}
	example := TrialExample{At: now, Remote: report.Remote, Status: report.Status, Detail: outcome.CutDetail(report.Detail)}
	return Trials{report.Trial: {Count: 1, Examples: []TrialExample{example}}}
}

// AddSkip notes that a route skipped a copy of an event in favour of another address. It does no I/O.
func (t *Tracker) AddSkip(skip *deliverylog.Skip) {
	e := &skip.Copy
	example := TrialExample{At: e.Last.UTC(), Status: e.Status, Detail: skip.String(), Key: outcome.Cut(e.Text)}
	t.Add(e.Route, &Signals{Trials: Trials{outcome.TrialSkipped: {Count: e.Count, Examples: []TrialExample{example}}}})
}

// merge adds newer counts to t.
func (t *Trials) merge(newer Trials) {
	if *t == nil && len(newer) > 0 {
		*t = Trials{}
	}
	for trial, added := range newer {
		sum := (*t)[trial]
		id := cmp.Or(added.SettingsID, sum.SettingsID)
		if id != sum.SettingsID || added.Last().Sub(sum.Last()) > TrialPeriod {
			sum = TrialCount{SettingsID: id}
		}
		sum.Count += added.Count
		examples := slices.Concat(added.Examples, sum.Examples)
		slices.SortStableFunc(examples, func(a, b TrialExample) int { return b.At.Compare(a.At) })
		limit := maxExamples
		if trial == outcome.TrialSkipped {
			limit = MaxKeys // each is an event to resend
		}
		sum.Examples = examples[:min(len(examples), limit)]
		(*t)[trial] = sum
	}
	if c := (*t)[outcome.TrialSkipped]; c.Count > 0 && time.Since(c.Last()) > TrialPeriod {
		(*t)[outcome.TrialSkipped] = TrialCount{SettingsID: c.SettingsID} // do not keep event keys forever
	}
}

// emptied returns counts of zero for the same settings.
func (t Trials) emptied() Trials {
	empty := Trials{}
	for trial, c := range t {
		empty[trial] = TrialCount{SettingsID: c.SettingsID}
	}
	return empty
}
