package config

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"oncegate/internal/strictyaml"
	"oncegate/lock"
	"oncegate/provider"
)

// inboxMode is the mode's word for a route that is enforced, and answers once it has stored.
const inboxMode = "inbox"

// An Inbox says how a route's acknowledged events are kept and delivered. Every route has
// one, for it may have been an inbox before.
type Inbox struct {
	// On is mode: inbox. Mode is ModeEnforce then.
	On bool
	// Accept is what senders are answered.
	Accept *lock.Answer
	// Arrival is order: arrival.
	Arrival bool
	// Concurrency bounds one process's attempts, and Interval lies between their starts.
	Concurrency int
	Interval    time.Duration
	Schedule    lock.Schedule
	// GiveUpOn are the answers after which no attempt follows.
	GiveUpOn StatusSet
	// MaxEvents and MaxBytes bound the backlog.
	MaxEvents, MaxBytes int64
}

const maxPauses = 64

// compileInbox compiles each field by itself; checkInbox says what they mean together.
func (l *loader) compileInbox(field string, spec *inboxSpec, r *Route) {
	in := &r.Inbox
	if spec.Order != nil && *spec.Order != "arrival" {
		l.fault(field+".order", "must be arrival; docs/guides/ordering.md has the other kinds of order")
	}
	between(l, field+".stuck_for", spec.StuckFor, time.Millisecond, 300*day)
	between(l, field+".concurrency", spec.Concurrency, 1, 1024)
	between(l, field+".backlog.count", spec.Backlog.Count, 1, 1_000_000_000)
	between(l, field+".backlog.bytes", spec.Backlog.Bytes, 1, 1<<50)
	in.Accept = l.acknowledgement(field+".accept", cmp.Or(spec.Accept, value(r.Preset).Accept))
	in.Arrival, in.Concurrency, in.Interval = spec.Order != nil, or(spec.Concurrency, 4), l.interval(field+".rate", spec.Rate)
	in.MaxEvents, in.MaxBytes = int64(or(spec.Backlog.Count, 1_000_000)), int64(or(spec.Backlog.Bytes, 4<<30))
	in.Schedule = lock.Schedule{Backoff: l.backoff(field+".schedule", &spec.Schedule), StuckFor: or(spec.StuckFor, time.Hour)}

	var limit givesUpSpec
	l.either(field+".gives_up_after", &spec.GivesUpAfter, &limit, &limit.Time)
	between(l, field+".gives_up_after", limit.Time, time.Millisecond, 3650*day)
	between(l, field+".gives_up_after.tries", limit.Tries, 1, 1_000_000)
	in.Schedule.MaxAge, in.Schedule.MaxTries = or(limit.Time, 3*day), value(limit.Tries)

	l.unknownStatuses(field+".retry_on", spec.RetryOn)
	l.unknownStatuses(field+".give_up_on", spec.GiveUpOn)
	retried, _ := parseStatuses(spec.RetryOn)
	in.GiveUpOn, _ = parseStatuses(spec.GiveUpOn)
	for status := http.StatusOK; spec.RetryOn != nil && status < len(retried); status++ {
		in.GiveUpOn[status] = in.GiveUpOn[status] || !retried[status]
	}
}

// either decodes a field that is a mapping, or has a short form.
func (l *loader) either(field string, n *yaml.Node, mapping, short any) {
	if n.Kind == yaml.MappingNode {
		short = mapping
	}
	if !n.IsZero() {
		l.addFaults(l.file, strictyaml.Decode(n, short, strictyaml.Options{Field: field, Expand: l.vars.expand}))
	}
}

func (l *loader) backoff(field string, n *yaml.Node) (pauses []time.Duration) {
	if n.IsZero() {
		return []time.Duration{10 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour}
	}
	var e exponentialSpec
	l.either(field, n, &e, &pauses)
	if n.Kind == yaml.MappingNode {
		factor, most := or(e.Factor, 2), or(e.Max, time.Hour)
		if !(1 < factor && factor <= 100) {
			l.fault(field+".factor", "must be above 1, and at most 100")
		}
		for pause := or(e.First, 10*time.Second); pause < most && len(pauses) < maxPauses-1; pause = time.Duration(float64(pause) * factor) {
			pauses = append(pauses, pause)
		}
		pauses = append(pauses, most)
	}
	if len(pauses) == 0 || len(pauses) > maxPauses {
		l.fault(field, "must list 1 to %d pauses, as in [10s, 1m, 1h]", maxPauses)
	}
	for i := range pauses {
		between(l, field, &pauses[i], time.Millisecond, 7*day)
	}
	return pauses
}

// DrainLoses reports whether draining the route's inbox could lose events: a drain may refuse
// those that have a turn or a delay, and this sender never retries.
func (r *Route) DrainLoses() bool { return r.Inbox.On && r.NeverRetries && r.Ordering != nil }

// interval reads a rate.
func (l *loader) interval(field string, rate *string) time.Duration {
	if rate == nil {
		return 0
	}
	count, unit, _ := strings.Cut(*rate, "/")
	per := map[string]time.Duration{"": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour}[unit]
	n, err := strconv.Atoi(count)
	if err != nil || n < 1 || per == 0 {
		l.fault(field, "must be a number of events in a second, a minute or an hour, as in 10/s, 600/m or 100/h")
		return 0
	}
	return per / time.Duration(n)
}

func (l *loader) acknowledgement(field string, stated *provider.Acknowledgement) *lock.Answer {
	spec := value(stated)
	a := &lock.Answer{Status: cmp.Or(spec.Status, http.StatusOK), Body: []byte(spec.Body)}
	between(l, field+".status", &a.Status, 200, 299)
	if a.Status == http.StatusNoContent && spec.Body != "" {
		l.fault(field+".body", "can't go with status 204")
	}
	for _, name := range slices.Sorted(maps.Keys(spec.Header)) {
		if !headerName.MatchString(name) || neverReplayed(name) || strings.ContainsFunc(spec.Header[name], func(r rune) bool { return r < ' ' }) {
			l.fault(field+".header", "must hold names of headers, each with one line of text: no cookies, and nothing that belongs to the connection")
		}
		a.Header = append(a.Header, lock.Line{Name: http.CanonicalHeaderKey(name), Value: spec.Header[name]})
	}
	return a
}
