package fleet

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// Signals are what the replicas have observed about one route, queue or job scope, such as
// signature failures and probe results. Package health derives the route's health from them.
// Their times come from the replicas' clocks.
type Signals struct {
	// SecretsID identifies the secrets and signature settings of the replica that wrote last, and
	// Evidence is about those. OtherSecrets has the recent evidence about any others, by their ID.
	SecretsID string `json:"secrets_id,omitempty"`
	Evidence
	OtherSecrets map[string]Evidence `json:"other_secrets,omitempty"`
	// Path is the path that the route had when the deliveries arrived.
	Path string `json:"path,omitempty"`
	// Unclaimed is the time of the last verified delivery with the result "unclaimed". Accepted is the
	// time of the last delivery or attempt that had an event key and was neither rejected nor unclaimed.
	Accepted  time.Time `json:"accepted,omitzero"`
	Unclaimed time.Time `json:"unclaimed,omitzero"`
	// Arrived is the time of the last request that was verified or accepted.
	Arrived time.Time `json:"arrived,omitzero"`
	// Tested is the time of the last delivery from `oncegate send` that succeeded. Such
	// deliveries affect no other field except Gateway and Agent.
	Tested time.Time `json:"tested,omitzero"`

	// Succeeded is when the app last handled an event successfully.
	Succeeded time.Time   `json:"succeeded,omitzero"`
	Types     []EventType `json:"types,omitempty"`

	// LastFailure is the latest persistent value of WrongSignatures. Like Missed, it outlasts a
	// valid signature and a change of the secrets.
	LastFailure Streak `json:"last_failure,omitzero"`
	Missed      Missed `json:"missed,omitzero"`
	// Unchecked is the time of the last of those that was rejected before it could be checked, for
	// example because the body was too large.
	Unchecked time.Time `json:"unchecked,omitzero"`

	Reruns     Tally `json:"reruns,omitzero"`     // attempts that followed an unknown outcome without anyone's approval
	Exceptions Tally `json:"exceptions,omitzero"` // successful responses from a handler that threw an exception
	Mismatches Tally `json:"mismatches,omitzero"` // accepted duplicates whose body differed unexpectedly
	Unlocked   Tally `json:"unlocked,omitzero"`   // attempts that ran while another request held their object lock
	// Swallowed counts the done events in which a call or a mail failed, by host or "mail".
	Swallowed map[string]Tally `json:"swallowed,omitempty"`

	// Reached is when a probe of the public URL last reached oncegate. SiteResponded is when one last
	// got no response although another path did, which shows that this server can reach the site.
	Reached       time.Time `json:"reached,omitzero"`
	SiteResponded time.Time `json:"site_responded,omitzero"`

	MissedTurns Tally `json:"missed_turns,omitzero"` // requests that only take turns, and ran without one
	OverQuota   Tally `json:"over_quota,omitzero"`   // events that only took turns because of max_daily_events
	TooLarge    Tally `json:"too_large,omitzero"`    // events that only took turns because of their size

	Gateway   Check `json:"gateway,omitzero"`    // fails if the upstream returned 502, 503 or 504
	Agent     Check `json:"agent,omitzero"`      // fails if the PHP agent did not work
	Bypass    Check `json:"bypass,omitzero"`     // fails if a probe bypassed oncegate
	PublicURL Check `json:"public_url,omitzero"` // fails if a probe reached neither oncegate nor the app
	Headers   Check `json:"headers,omitzero"`    // fails if a probe lost its signature headers; the error lists them

	// Trials shows whether an observed route is ready to be enforced, and whether browsers visit a route.
	Trials Trials `json:"trials,omitempty"`

	// Stranger is the latest replica that responded to a probe but was not in this store.
	Stranger Sighting `json:"stranger,omitzero"`

	Rejected []RejectedDelivery `json:"rejected,omitempty"` // oldest first
}

// TallyPeriod is how long a [Tally] lasts after its latest occurrence.
const TallyPeriod = 24 * time.Hour

// MaxKeys limits the number of event keys in a [Tally].
const MaxKeys = 10

// A Tally counts occurrences that no success undoes. The count starts again after TallyPeriod
// without one.
type Tally struct {
	Streak
	Keys []string `json:"keys,omitempty"` // the latest events, oldest first
}

// Active reports whether the latest occurrence is at most TallyPeriod old.
func (t *Tally) Active(now time.Time) bool { return now.Sub(t.Last) <= TallyPeriod }

func (t *Tally) merge(newer *Tally) {
	if t.Count > 0 && !t.Active(time.Now()) {
		*t = Tally{}
	}
	t.Streak.merge(newer.Streak, time.Time{})
	for _, key := range newer.Keys {
		if key != "" && !slices.Contains(t.Keys, key) {
			t.Keys = append(t.Keys, key)
		}
	}
	t.Keys = t.Keys[max(0, len(t.Keys)-MaxKeys):]
}

// A DailyCount counts the occurrences of the last 24 hours, to the hour.
type DailyCount struct {
	Hours  map[int64]int `json:"hours,omitempty"` // by the start of the hour, in Unix seconds
	Last   time.Time     `json:"last"`
	Detail string        `json:"detail,omitempty"` // the latest error message
}

// Count returns the number of occurrences in the hours that began at most TallyPeriod ago.
func (c *DailyCount) Count(now time.Time) (n int) {
	for hour, count := range c.Hours {
		if now.Sub(time.Unix(hour, 0)) <= TallyPeriod {
			n += count
		}
	}
	return n
}

func (c *DailyCount) merge(newer *DailyCount) {
	if newer.Hours == nil {
		return
	}
	if c.Hours == nil {
		c.Hours = map[int64]int{}
	}
	for hour, count := range newer.Hours {
		c.Hours[hour] += count
	}
	maps.DeleteFunc(c.Hours, func(hour int64, _ int) bool { return time.Since(time.Unix(hour, 0)) > TallyPeriod })
	if !newer.Last.Before(c.Last) {
		c.Last = newer.Last
		c.Detail = newer.Detail
	}
}

// A Sighting records that a replica responded to a probe.
type Sighting struct {
	Replica string    `json:"replica"` // the replica's ID
	At      time.Time `json:"at"`
}

// A Streak counts the failures since the last success. Last and Detail describe the latest
// failure, even after a success has reset Count.
type Streak struct {
	Count  int       `json:"count"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
	Detail string    `json:"detail,omitempty"` // the latest error message
}

// Anyone can send a request with a wrong signature, so it takes PersistentCount of them over
// persistentPeriod to suggest a wrong secret. A provider's retries do that.
const (
	PersistentCount  = 3
	persistentPeriod = time.Minute
)

// Persistent reports whether the failures are too many, over too long a time, to be a stranger's try.
func (s *Streak) Persistent() bool {
	return s.Count >= PersistentCount && s.Last.Sub(s.First) >= persistentPeriod
}

// merge adds the failures in other to s. success is the time of the latest success, and
// failures before that time are no longer counted.
func (s *Streak) merge(other Streak, success time.Time) {
	s.dropBefore(success)
	other.dropBefore(success)
	beganEarlier := s.Count == 0 || other.First.Before(s.First)
	if other.Count > 0 && beganEarlier {
		s.First = other.First
	}
	if other.Last.After(s.Last) {
		s.Last = other.Last
		s.Detail = other.Detail
	}
	s.Count += other.Count
}

func (s *Streak) dropBefore(success time.Time) {
	switch {
	case s.Count == 0 || !s.Last.After(success):
		s.Count = 0
	case s.First.Before(success):
		// Only failures after the latest success should count, but that success falls between
		// s.First and s.Last. The last failure is the only one known to have come after it.
		s.Count = 1
		s.First = s.Last
	}
}

// A Check is the latest result of a repeated test. The zero value means that the test has
// never run.
type Check struct {
	At    time.Time `json:"at"`              // when the test last ran
	Since time.Time `json:"since"`           // when the test last changed between passing and failing
	Error string    `json:"error,omitempty"` // why the test failed; omitted if it passed
}

// NewCheck returns the result of a test that has just run. failure is empty if it passed.
func NewCheck(failure string) Check {
	now := time.Now().UTC()
	return Check{At: now, Since: now, Error: failure}
}

// Failed reports whether the test failed when it last ran.
func (c Check) Failed() bool { return c.Error != "" }

// Merge returns the more recent of c and other. If both passed or both failed, the result
// keeps c.Since.
func (c Check) Merge(other Check) Check {
	if other.At.Before(c.At) {
		return c
	}
	if !c.At.IsZero() && c.Failed() == other.Failed() {
		other.Since = c.Since
	}
	return other
}

// merge adds newer observations to s.
func (s *Signals) merge(newer *Signals) {
	if path := cmp.Or(newer.Path, s.Path); path != s.Path { // the new path may lead to another handler
		s.Path = path
		s.Evidence = Evidence{}
		s.OtherSecrets = nil
		s.Accepted = time.Time{}
		s.Succeeded = time.Time{}
		s.Tested = time.Time{}
		s.Arrived = time.Time{}
		s.Reached = time.Time{}
	}
	s.mergeEvidence(newer)
	s.Accepted = later(s.Accepted, newer.Accepted)
	s.Unclaimed = later(s.Unclaimed, newer.Unclaimed)
	s.Arrived = later(s.Arrived, newer.Arrived)
	s.Reached = later(s.Reached, newer.Reached)
	s.SiteResponded = later(s.SiteResponded, newer.SiteResponded)
	s.Tested = later(s.Tested, newer.Tested)
	s.Succeeded = later(s.Succeeded, newer.Succeeded)
	for _, t := range newer.Types {
		s.addType(t)
	}
	for _, streak := range []Streak{newer.LastFailure, s.WrongSignatures} {
		if streak.Persistent() && !streak.Last.Before(s.LastFailure.Last) {
			s.LastFailure = streak
		}
	}
	s.Missed.merge(&newer.Missed)
	s.Unchecked = later(s.Unchecked, newer.Unchecked)
	s.Reruns.merge(&newer.Reruns)
	s.Exceptions.merge(&newer.Exceptions)
	s.Mismatches.merge(&newer.Mismatches)
	s.Unlocked.merge(&newer.Unlocked)
	s.addSwallowed(newer.Swallowed)
	s.MissedTurns.merge(&newer.MissedTurns)
	s.OverQuota.merge(&newer.OverQuota)
	s.TooLarge.merge(&newer.TooLarge)
	s.Trials.merge(newer.Trials)
	s.Gateway = s.Gateway.Merge(newer.Gateway)
	s.Agent = s.Agent.Merge(newer.Agent)
	s.Bypass = s.Bypass.Merge(newer.Bypass)
	s.PublicURL = s.PublicURL.Merge(newer.PublicURL)
	s.Headers = s.Headers.Merge(newer.Headers)
	if newer.Stranger.At.After(s.Stranger.At) {
		s.Stranger = newer.Stranger
	}
	for _, d := range newer.Rejected {
		s.addRejected(d)
	}
}

// prune removes the deliveries that are too old or have been accepted since, and reports whether
// there were any.
func (s *Signals) prune(accepted []acceptance) bool {
	rejected := s.pruneRejected(accepted)
	missed := s.Missed.prune(accepted)
	return rejected || missed
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

const signalsKind = "signals/"

// Signals returns the saved signals of the named routes, queues and job scopes.
func (r Registry) Signals(ctx context.Context, names []string) (map[string]Signals, error) {
	documents, err := read[Signals](ctx, r, signalsKind, names...)
	all := make(map[string]Signals, len(documents))
	for i := range documents {
		documents[i].Value.prune(nil)
		all[names[i]] = documents[i].Value
	}
	return all, err
}

// RecordProbe saves the result of a probe that a command sent to a route's public URL. Call it
// only if the probe got a response. bypass describes how the probe bypassed oncegate, and is
// empty if the probe reached oncegate.
func (r Registry) RecordProbe(ctx context.Context, route, bypass string) error {
	return update(ctx, r, signalsKind+route, Retention, func(s *Signals) bool {
		s.merge(&Signals{Bypass: NewCheck(bypass), PublicURL: NewCheck(""), Reached: time.Now().UTC()})
		return true
	})
}
