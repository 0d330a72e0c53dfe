package notify

import (
	"maps"
	"slices"
	"time"

	"oncegate/admin/health"
	"oncegate/telemetry/fleet"
)

// delays sets how long a failure or a recovery must last before a notification is sent.
// Waiting avoids notifications about brief failures, and lets failures that start close
// together share one message.
type delays struct {
	failure, recovery time.Duration
	// quiet is how long other news is withheld after a new failure has been reported. The symptoms
	// of an outage start and end at different times, and each would otherwise cause a message.
	quiet time.Duration
}

const (
	// A failure is flapping if it returns within flapWindow after it was reported as resolved.
	// To avoid a stream of messages, a flapping failure must stay away for flapRecovery before
	// it is reported as resolved again.
	flapWindow   = time.Hour
	flapRecovery = 15 * time.Minute
	// growthInterval is the minimum time between notifications that the number of held or dead
	// events has grown, or that another type of event keeps failing.
	growthInterval = 15 * time.Minute
	// reminderInterval is how often a continuing problem is reported again.
	reminderInterval = 24 * time.Hour
)

// An incident records when one kind of failure started and ended on one route, and when one
// channel was notified about it.
type incident struct {
	Problem  health.Problem `json:"problem"`            // as last reported
	Started  time.Time      `json:"started"`            // when the failure was first seen
	Ended    time.Time      `json:"ended,omitzero"`     // zero while the failure continues
	Reported time.Time      `json:"reported,omitzero"`  // when the failure was last reported
	Resolved time.Time      `json:"resolved,omitzero"`  // when the recovery was reported
	Flapping bool           `json:"flapping,omitempty"` // the failure returned soon after a recovery
	// Unfinished is when some of the failure's events were last seen unfinished after it had ended.
	Unfinished time.Time `json:"unfinished,omitzero"`
	// QuietUntil is the end of the quiet period (see [delays]) that the failure's first report
	// started. If the failure returns after a recovery, it is not reported before this time.
	QuietUntil time.Time `json:"quiet_until,omitzero"`
	// Due is true once the failure has been added to a message, even if the message was never
	// delivered. It keeps the incident in the history, so that a channel that was down for the
	// whole failure still receives the recovery message.
	Due bool `json:"due,omitempty"`
	// WarnedUntil prevents repeated warnings that a provider will soon stop retrying. Only a
	// retry deadline after this time causes another warning.
	WarnedUntil time.Time `json:"warned_until,omitzero"`
}

// A history records the failures that one channel has been or will be notified about. Its keys
// come from incidentKey.
type history map[string]*incident

func incidentKey(p *health.Problem) string {
	key := p.Route + " " + string(p.Kind)
	if p.Subject != "" {
		key += " of " + p.Subject
	}
	if p.Warning { // its daily limit must not delay a failure
		key += " warning"
	}
	return key
}

// outageKey is the key of a store outage.
const outageKey = " " + string(health.KindStore)

// observe updates h to match the current failures. It adds an entry for each new failure, and
// marks the entries of failures that have disappeared as ended. It deletes entries that are no
// longer needed. If outageOnly is true, it changes only the entry for a store outage.
func (h history) observe(now time.Time, failures []health.Problem, outageOnly bool) {
	current := map[string]bool{}
	for _, p := range failures {
		key := incidentKey(&p)
		current[key] = true
		switch before := h[key]; {
		case before == nil:
			h[key] = &incident{Problem: p, Started: now}
		case !before.Resolved.IsZero():
			h[key] = &incident{Problem: p, Started: now, Flapping: true, QuietUntil: before.QuietUntil}
		case !before.Ended.IsZero() && now.Sub(before.Ended) > flapRecovery:
			// The recovery was never reported, but the failure's return is news.
			h[key] = &incident{Problem: before.Problem, Started: now, Due: true}
		}
		h[key].Ended = time.Time{}
		// Problem.Count is the number of held or dead events that the channel knows about, and a
		// higher number causes another notification. Lower it when operators resolve events, so
		// that the next held or dead event is reported.
		h[key].Problem.Count = min(h[key].Problem.Count, p.Count)
	}
	for key, in := range h {
		switch {
		case current[key]:
		case outageOnly && key != outageKey:
		case in.Problem.Expires():
			// The problem has only expired, which is no recovery. Remember it until it may be sent again.
			in.Problem.Count = 0
			if now.Sub(in.Reported) >= reminderInterval {
				delete(h, key)
			}
		case in.Flapping && in.Reported.IsZero() && !in.Due && in.Resolved.IsZero():
			// The channel never heard that the failure returned. Keep the entry in case it does so again.
			in.Ended = now
			in.Resolved = now
		case in.Reported.IsZero() && !in.Due && !in.Flapping, !in.Resolved.IsZero() && now.Sub(in.Resolved) > flapWindow:
			delete(h, key)
		case in.Ended.IsZero():
			in.Ended = now
			in.Problem.Count = 0
		}
	}
}

// noteUnfinished postpones the recovery message of each failure that has ended, until its events
// have finished. all contains every current problem.
func (h history) noteUnfinished(now time.Time, all []health.Problem) {
	for key, in := range h {
		p := &in.Problem
		if in.Ended.IsZero() || !in.Resolved.IsZero() || !p.Unfinished() || p.Since == nil {
			continue
		}
		mayShareEvents := func(q health.Problem) bool {
			later := q.Since != nil && q.Since.After(in.Ended)
			earlier := !q.Until.IsZero() && q.Until.Before(*p.Since)
			return q.Route == p.Route && q.Unfinished() && !later && !earlier
		}
		switch {
		case now.Sub(*p.Since) > fleet.RejectedRetention:
			delete(h, key) // the events may have expired instead of finishing
		case slices.ContainsFunc(all, mayShareEvents):
			in.Unfinished = now
		}
	}
}

// due returns the notification to send now, or nil if no failure, reminder or recovery is due.
// The caller must first pass the same failures to [history.observe].
func (h history) due(now time.Time, failures []health.Problem, wait delays) *message {
	quiet := h.quiet(now)
	if quiet && h.unsettled(now, wait) {
		return nil
	}
	// List the failures that the channel has not heard about first, so that the subject names one.
	failures = slices.Clone(failures)
	slices.SortStableFunc(failures, func(a, b health.Problem) int {
		return h[incidentKey(&a)].Reported.Compare(h[incidentKey(&b)].Reported)
	})
	m, news := &message{}, false
	for _, p := range failures {
		due := h[incidentKey(&p)].failureDue(now, &p, wait) && !h.explains(now, &p)
		if due || !p.Warning {
			m.Problems = append(m.Problems, p)
		}
		m.deadlineNear = m.deadlineNear || deadlineNear(now, &p)
		news = news || due
	}
	for _, key := range slices.Sorted(maps.Keys(h)) {
		if h[key].recoveryDue(now, wait) {
			m.Resolved = append(m.Resolved, h[key].Problem)
		}
	}
	announce := news && !quiet
	if !announce && m.Resolved == nil {
		return nil
	}
	return m
}

// explains reports whether p only follows from a failure that the channel has already heard of.
func (h history) explains(now time.Time, p *health.Problem) bool {
	if p.Kind != health.KindErrors || deadlineNear(now, p) {
		return false
	}
	return slices.ContainsFunc([]health.Kind{health.KindApp, health.KindAgent, health.KindRefused, health.KindQueue}, func(kind health.Kind) bool {
		cause := h[incidentKey(&health.Problem{Route: p.Route, Kind: kind})]
		return cause != nil && !cause.Reported.IsZero() && cause.Resolved.IsZero()
	})
}

// quiet reports whether the channel has recently heard of a new failure, but not yet of its end.
func (h history) quiet(now time.Time) bool {
	for _, in := range h {
		if !in.Reported.IsZero() && in.Resolved.IsZero() && now.Before(in.QuietUntil) {
			return true
		}
	}
	return false
}

// unsettled reports whether a recent failure that may end by itself has yet to do so.
func (h history) unsettled(now time.Time, wait delays) bool {
	for _, in := range h {
		recent := in.Reported.IsZero() || now.Before(in.QuietUntil)
		over := !in.Ended.IsZero() && now.Sub(in.Ended) >= wait.recovery
		if recent && !over && !in.Problem.CountsEvents() && !in.Problem.Warning {
			return true
		}
	}
	return false
}

func (in *incident) failureDue(now time.Time, p *health.Problem, wait delays) bool {
	unreported := func(eventType string) bool { return !slices.Contains(in.Problem.Types, eventType) }
	switch {
	case in.Reported.IsZero() && p.Warning:
		return now.Sub(in.Started) >= wait.recovery // it may share a message with the end of a failure
	case in.Reported.IsZero():
		return now.Sub(in.Started) >= wait.failure && !now.Before(in.QuietUntil)
	case p.Kind == health.KindSwallowed:
		return p.Since.After(in.Reported) // the count has started again, after a day without a failure
	case deadlineNear(now, p) && p.Deadline.After(in.WarnedUntil):
		return true
	case p.CountsEvents() && p.Count > in.Problem.Count, slices.ContainsFunc(p.Types, unreported):
		return now.Sub(in.Reported) >= growthInterval
	}
	return now.Sub(in.Reported) >= reminderInterval
}

func (in *incident) recoveryDue(now time.Time, wait delays) bool {
	switch {
	case in.Ended.IsZero(), !in.Resolved.IsZero(), now.Sub(in.Unfinished) < wait.recovery:
		return false
	case in.Flapping:
		return now.Sub(in.Ended) >= flapRecovery
	}
	return now.Sub(in.Ended) >= wait.recovery
}

func deadlineNear(now time.Time, p *health.Problem) bool {
	return p.Deadline != nil && p.Deadline.After(now) && p.Deadline.Sub(now) <= health.DeadlineNotice(p.RetryWindow)
}

// markDue sets Due on the incidents in m that have not been reported yet. If one of those failures
// ends before m can be sent, the channel still receives a recovery message.
func (h history) markDue(m *message) {
	for _, p := range m.Problems {
		if in := h[incidentKey(&p)]; in.Reported.IsZero() && !in.Due {
			in.Problem = p
			in.Due = true
		}
	}
}

// sent records that the channel has received m.
func (h history) sent(now time.Time, m *message, wait delays) {
	for _, p := range m.Problems {
		in := h[incidentKey(&p)]
		in.Problem = p
		if !p.Warning && in.Reported.IsZero() {
			in.QuietUntil = now.Add(wait.quiet)
		}
		in.Reported = now
		if deadlineNear(now, &p) {
			// m warned that the provider will soon stop retrying an event. Do not warn again
			// for other events whose retries end shortly afterwards.
			in.WarnedUntil = p.Deadline.Add(max(health.DeadlineNotice(p.RetryWindow), growthInterval))
		}
	}
	for _, p := range m.Resolved {
		h[incidentKey(&p)].Resolved = now
	}
}
