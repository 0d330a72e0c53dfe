package admin

import (
	"fmt"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/money"
	"oncegate/telemetry/outcome"
)

// A Ref names a claim as it was shown.
type Ref struct {
	Scope   string       `json:"scope"`   // the claim's scope
	Digest  lock.Digest  `json:"digest"`  // its digest
	Version lock.Version `json:"version"` // the version that was shown
}

// A Claim is a record as operators see it.
type Claim struct {
	Namespace string       `json:"namespace"` // which apps share it
	Scope     string       `json:"scope"`     // its route's name, unless that names a scope
	Key       string       `json:"key"`       // the event key; empty where it was forgotten
	Digest    lock.Digest  `json:"digest"`    // the SHA-256 of the event key
	Version   lock.Version `json:"version"`   // new with each change; a decision names it

	// Where it stands. Accepted is stored in the inbox, and not done; dead is given up there.
	// An alias is a second key of an event; absent says that there is no
	// claim; newer that a newer release has written it, and this one leaves it alone.
	State          string   `json:"state"`
	Why            string   `json:"why,omitempty"`             // the reason for its state, in a word
	Reason         string   `json:"reason,omitempty"`          // the same with all that an operator said beside it
	Operator       string   `json:"operator,omitempty"`        // who decided on its state
	OperatorReason string   `json:"operator_reason,omitempty"` // the reason that they gave
	Marks          []string `json:"marks,omitempty"`           // how it came to its state: late, operator, witness, acknowledged, doubt
	Attempt        int      `json:"attempt"`                   // the number of its last attempt
	Unanswered     int      `json:"unanswered,omitempty"`      // attempts that ended without an answer of the app's own
	Deliveries     int      `json:"deliveries"`                // how often it came; without evidence, how often that began an attempt
	Names          string   `json:"names,omitempty"`           // of an alias, the digest of the event that it names

	MayHaveEffect bool       `json:"may_have_effect"`     // it is not done, and one of its attempts may have taken effect
	Discarded     bool       `json:"discarded,omitempty"` // it is done since an operator said that it needs no effect
	InInbox       bool       `json:"in_inbox,omitempty"`  // its sender had its 2xx and won't come again, and it is not done: this is the only copy
	Failures      int        `json:"failures,omitempty"`  // in the inbox, how many of its tries it has spent
	DueAt         *time.Time `json:"due_at,omitempty"`    // when the inbox tries it next
	Object        string     `json:"object,omitempty"`    // under order: arrival, whose events it waits among, as kind:key

	FirstSeen time.Time `json:"first_seen"`            // its first delivery
	LastSeen  time.Time `json:"last_seen"`             // its last delivery that changed something
	Changed   time.Time `json:"changed"`               // its last change
	LeaseLeft *float64  `json:"lease_left,omitempty"`  // seconds until a running attempt's lease is over; negative: since
	MayRunFor *float64  `json:"may_run_for,omitempty"` // seconds that the app may still be working on it; negative: since it can't be
	KeptFor   *float64  `json:"kept_for,omitempty"`    // seconds until it is removed

	AnswerStatus int      `json:"answer_status,omitempty"` // of the stored answer
	AppStatus    int      `json:"app_status,omitempty"`    // what the app answered to the last attempt, by evidence
	AppAnswer    string   `json:"app_answer,omitempty"`    // the first 300 characters of that, where bodies were asked for
	Witness      string   `json:"witness,omitempty"`       // what the witness last answered, by evidence
	RequestKept  bool     `json:"request_kept"`            // its request is kept
	Payload      string   `json:"payload,omitempty"`       // the SHA-256 of the body that it began with
	Tags         []string `json:"tags,omitempty"`          // as name=value
	Order        string   `json:"order,omitempty"`         // the tag order
	Amount       string   `json:"amount,omitempty"`        // of the tags amount or amount_minor, and currency, as in 19.99 EUR
	DashboardURL string   `json:"dashboard_url,omitempty"` // where the provider shows the event

	Provider   string               `json:"provider,omitempty"`    // its route's preset
	OnUnknown  config.UnknownPolicy `json:"on_unknown,omitempty"`  // its scope's policy: retry, hold or witness; absent where no route has the scope
	WaitingFor string               `json:"waiting_for,omitempty"` // what moves it next; absent where it is at rest
	GivesUpAt  *time.Time           `json:"gives_up_at,omitempty"` // until when its sender tries, where it waits
	Taken      *fleet.Note          `json:"taken,omitempty"`       // who is looking into it
	Allowed    []string             `json:"allowed"`               // the verbs that fit it
	AllowedNow []string             `json:"allowed_now,omitempty"` // those that fit only if a decision insists, by `now`
	NotAllowed map[string]string    `json:"not_allowed,omitempty"` // why not, by verb, for all others
}

// Ref names the claim as it is here.
func (c *Claim) Ref() Ref { return Ref{c.Scope, c.Digest, c.Version} }

// claim returns the record as operators see it, with what its scope says of it.
func (svc *Service) claim(r *lock.Record, now time.Time) Claim {
	c, s := claimOf(r, now), svc.scope(r.Scope)
	c.OnUnknown, c.WaitingFor = s.policy(), s.waitingFor(r)
	if s.hasDeadline(r) {
		c.GivesUpAt = new(c.FirstSeen.Add(s.RetryWindow))
	}
	if c.WaitingFor == WaitsForWorker {
		c.DueAt = new(moment(now, -r.Due))
	}
	if routes := svc.routesOf(r.Scope); len(routes) > 0 {
		c.Provider, c.DashboardURL = routes[0].Provider, dashboardURL(routes[0].DashboardURL, &c)
	}
	for _, verb := range decision.Verbs() {
		switch err := verb.Fits(r, true); {
		case !r.Exists():
			c.NotAllowed[verb.String()] = "there is no claim"
		case err != nil:
			c.NotAllowed[verb.String()] = err.Error()
		case verb.Fits(r, false) != nil:
			c.AllowedNow = append(c.AllowedNow, verb.String())
		default:
			c.Allowed = append(c.Allowed, verb.String())
		}
	}
	return c
}

func claimOf(r *lock.Record, now time.Time) Claim {
	c := Claim{
		Namespace: r.Namespace, Scope: r.Scope, Key: r.Text, Digest: r.Digest, Version: r.Version,
		State: stateOf(r), Reason: r.Reason, Why: r.Why(), Marks: marks(r.Mark),
		Attempt: r.Attempt, Unanswered: r.Unanswered, Deliveries: r.Deliveries,
		FirstSeen: moment(now, r.FirstSeen), LastSeen: moment(now, r.LastSeen), Changed: moment(now, r.Written),
		AnswerStatus: r.AnswerStatus, RequestKept: r.Request != nil, Tags: r.Tags, Order: outcome.Tag(r.Tags, outcome.TagOrder),
		Allowed: []string{}, NotAllowed: map[string]string{},
	}
	c.MayHaveEffect, c.Discarded = mayHaveEffect(r), decision.Discarded(r)
	c.InInbox = r.Acknowledged()
	if c.InInbox {
		c.Failures, c.Object = r.Tries, r.Group
	}
	c.Operator, c.OperatorReason = decision.Author(r)
	if amount, ok := money.Of(r.Tags); ok {
		c.Amount = amount.String()
	}
	if r.Role == lock.RoleAlias {
		c.Names = r.Names.String()
	}
	if r.Payload != (lock.Digest{}) {
		c.Payload = r.Payload.String()
	}
	switch r.State {
	case lock.StateRunning:
		c.LeaseLeft, c.MayRunFor = seconds(r.Lease), seconds(r.RunsUntil)
	case lock.StateUnknown, lock.StateDead:
		c.MayRunFor = seconds(r.RunsUntil)
	}
	if r.Expires() {
		c.KeptFor = seconds(r.Retain)
	}
	return c
}

func mayHaveEffect(r *lock.Record) bool {
	return r.State == lock.StateUnknown || r.State != lock.StateDone && r.Mark&lock.MarkDoubt != 0
}

// doubtOf is mayHaveEffect as Query.Doubt spells it.
func doubtOf(r *lock.Record) string {
	if mayHaveEffect(r) {
		return "yes"
	}
	return "no"
}

// States that operators see, and no record has.
const (
	Absent = "absent"
	Alias  = "alias"
)

func stateOf(r *lock.Record) string {
	switch {
	case !r.Exists():
		return Absent
	case r.Newer():
		return lock.StateNewer.String()
	case r.Role == lock.RoleAlias:
		return Alias
	}
	return r.State.String()
}

// absent is what evidence knows of an event that has no claim, as a record without a version.
func absent(key lock.Key, entries []deliverylog.Entry) lock.Record {
	r := lock.Record{Key: key}
	for i := range entries {
		e := &entries[i]
		r.FirstSeen = max(r.FirstSeen, time.Since(e.First))
		if age := time.Since(e.Last); i == 0 || age < r.LastSeen {
			r.LastSeen, r.Written = age, age
		}
		if e.Text != "" {
			r.Text = e.Text
		}
	}
	return r
}

func moment(now time.Time, age time.Duration) time.Time {
	return now.Add(-age).UTC().Truncate(time.Millisecond)
}

func seconds(d time.Duration) *float64 {
	s := d.Round(time.Millisecond).Seconds()
	return &s
}

// marks names the facts about how a record came to its state.
func marks(m lock.Mark) (names []string) {
	for _, mark := range []struct {
		bit  lock.Mark
		name string
	}{
		{lock.MarkLate, "late"}, {lock.MarkOperator, "operator"}, {lock.MarkWitness, "witness"},
		{lock.MarkInbox, "acknowledged"}, {lock.MarkDoubt, "doubt"},
	} {
		if m&mark.bit != 0 {
			names = append(names, mark.name)
		}
	}
	return names
}

// An Answer is a stored answer.
type Answer struct {
	Status int         `json:"status"`         // its status
	Header []HeaderRow `json:"header"`         // the header lines that are replayed
	Size   int         `json:"size"`           // bytes of its body
	Body   []byte      `json:"body,omitempty"` // its body, where bodies were asked for
	Stub   bool        `json:"stub,omitempty"` // the body was too large to be kept
}

// A HeaderRow is one header line.
type HeaderRow struct {
	Name  string `json:"name"`  // the header's name
	Value string `json:"value"` // its value
}

// answerOf returns the record's answer; nil where it has none.
func answerOf(r *lock.Record, body bool) (*Answer, error) {
	if r.AnswerStatus == 0 {
		return nil, nil
	}
	stored, err := r.StoredAnswer()
	if err != nil {
		return nil, fmt.Errorf("%w; with encryption_keys, the key that it was stored under may be missing", err)
	}
	a := &Answer{Status: stored.Status, Header: []HeaderRow{}, Size: len(stored.Body), Stub: stored.Stub}
	for _, l := range stored.Header {
		a.Header = append(a.Header, HeaderRow(l))
	}
	if body {
		a.Body = stored.Body
	}
	return a, nil
}
