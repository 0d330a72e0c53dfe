package admin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/telemetry/outcome"
)

// A Query selects events. A field with its zero value does not filter. Limit is required.
type Query struct {
	// Scope selects one scope. Route selects the scope of the named route.
	Scope, Route string
	// Status is a comma-separated list of values from Statuses.
	Status string
	// Key matches a whole event key, and KeyContains matches a substring.
	Key, KeyContains string
	// Tag is name=value.
	Tag string
	// Text matches a substring of the key, a tag's whole value, or a tag as name=value.
	Text string
	// Result selects events that have a delivery with this result in the delivery log.
	Result string
	// Cause matches Event.Cause.
	Cause lock.Cause
	// Group matches Event.Group. It may be AnyGroup.
	Group string
	// MayHaveEffect is "yes" or "no" to match Event.MayHaveEffect. The value "responded"
	// selects events with an unknown outcome for which the app responded to every attempt.
	// Any report from a job worker counts as a response, even that the job was killed.
	// See also EffectTwice.
	MayHaveEffect string
	// Unfinished selects events that are not done and whose sender has stopped retrying.
	Unfinished bool
	// NeedsAttention selects held and dead events, which wait for an operator.
	NeedsAttention bool
	// SeenWithin and NotSeenFor limit the age of the last delivery that changed the claim.
	// With Result, SeenWithin applies to the matching delivery instead. ChangedWithin limits
	// the age of the last change of any kind.
	SeenWithin, NotSeenFor, ChangedWithin time.Duration
	// UnchangedFor is the minimum time since any change to the claim. It does not apply to pending
	// and running events, which change by themselves.
	UnchangedFor time.Duration
	// Quick avoids scanning the whole store, and so may miss older events. It finds running,
	// failed, unknown, held and dead events, events with recent deliveries, and events whose
	// whole key or tag value equals Text. If the query selects only unfinished events, it misses
	// none, but ignores Sort if there are too many; see Page.Unsorted.
	Quick bool
	// ByTime scans the delivery log backwards. Each page scans a limited number of entries,
	// so an empty page may still have a next page.
	ByTime bool
	// Sort is one of Sorts. The default is by scope and digest, or SortDeadline with
	// NeedsAttention.
	Sort string
	// Totals requests Page.Totals, even if that requires reading the whole store.
	Totals bool
	// Body allows Event.LastError to quote the error message from the body of the app's
	// response, which may contain personal data. If Body is false, LastError uses the standard
	// text of the HTTP status instead, such as "Internal Server Error".
	Body bool
	// Limit is the page size. After is the previous page's Next.
	Limit int
	After string
}

// EffectTwice is the value of Query.MayHaveEffect that selects events, including done ones,
// that have had both an unknown outcome and another attempt.
const EffectTwice = "twice"

// EffectFilters returns the values that Query.MayHaveEffect accepts.
func EffectFilters() []string { return []string{"yes", "no", "responded", EffectTwice} }

// AnyGroup is the value of Query.Group that selects all events with a Group.
const AnyGroup = "any"

// MaxLimit is the largest valid Query.Limit.
const MaxLimit = 10_000

// openStates are the states that every store indexes and that have few enough records to
// read in full. StateAccepted is indexed too, but may have millions of records.
var openStates = []lock.State{lock.StateUnknown, lock.StateReleased, lock.StateDead, lock.StateRunning}

func malformed(what, must string, args ...any) error {
	return fmt.Errorf("%s is %w: %s", what, ErrQuery, fmt.Sprintf(must, args...))
}

func (q *Query) check() error {
	switch {
	case q.Limit < 1 || q.Limit > MaxLimit:
		return malformed("limit", "it must be between 1 and %d", MaxLimit)
	case q.Tag != "" && !strings.Contains(q.Tag, "="):
		return malformed("tag", "it must be name=value, as in order=4471")
	case q.Key != "" && q.KeyContains != "":
		return malformed("key_contains", "it cannot be combined with key")
	case q.Route != "" && q.Scope != "":
		return malformed("route", "it cannot be combined with scope")
	case q.Result != "" && !slices.Contains(outcome.Results(), outcome.Result(q.Result)):
		return malformed("result", "it must be an Oncegate-Result value, such as fresh")
	case q.Cause != "" && !slices.Contains(lock.Causes(), q.Cause):
		return malformed("cause", "it must be one of %s", strings.Join(Causes(), ", "))
	case q.Sort != "" && !slices.Contains(Sorts(), q.Sort):
		return malformed("sort", "it must be one of %s", strings.Join(Sorts(), ", "))
	case q.MayHaveEffect != "" && !slices.Contains(EffectFilters(), q.MayHaveEffect):
		return malformed("may_have_effect", "it must be one of %s", strings.Join(EffectFilters(), ", "))
	case q.NeedsAttention && q.Unfinished:
		return malformed("needs_attention", "it cannot be combined with unfinished, which it already includes")
	case q.Unfinished && q.Status != "":
		return malformed("status", "it cannot be combined with unfinished")
	case q.SeenWithin < 0 || q.NotSeenFor < 0 || q.ChangedWithin < 0 || q.UnchangedFor < 0:
		return malformed("an age", "it must not be negative")
	case !plainText(strings.Join([]string{q.Scope, q.KeyContains, q.Tag, q.Text}, " ")):
		return malformed("a filter", "it must be UTF-8 text without NUL bytes")
	}
	return nil
}

// plainText reports whether s is valid UTF-8 without NUL bytes, which all databases accept.
func plainText(s string) bool {
	return !strings.ContainsAny(s, "\x00") && strings.ToValidUTF8(s, "") == s
}

// states returns the claim states that matching events can have, or nil for any state.
func (q *Query) states() (states []lock.State, err error) {
	if q.Status == "" {
		switch {
		case q.NeedsAttention:
			return []lock.State{lock.StateUnknown, lock.StateReleased, lock.StateDead}, nil
		case q.Unfinished, q.Group != "":
			return openStates, nil
		}
		return nil, nil
	}
	for word := range strings.SplitSeq(q.Status, ",") {
		i := slices.Index(Statuses(), word)
		if i < 0 {
			return nil, malformed("status", "it must be one or several of %s", strings.Join(Statuses(), ", "))
		}
		states = append(states, statusStates[i].states...)
	}
	slices.Sort(states)
	return slices.Compact(states), nil
}

// matches reports whether the record r, from scope s, passes the query's filters. The caller
// must apply the Text and Result filters separately.
func (q *Query) matches(r *lock.Record, s *Scope) bool {
	switch {
	case document.IsScope(r.Scope),
		q.Status != "" && !slices.Contains(strings.Split(q.Status, ","), string(s.status(r))),
		q.Scope != "" && r.Scope != q.Scope,
		q.Cause != "" && r.Cause != q.Cause,
		q.Group != "" && !hasGroup(r, q.Group),
		q.MayHaveEffect != "" && !matchesEffectFilter(r, q.MayHaveEffect),
		q.Key != "" && !hasKey(r, q.Key),
		!strings.Contains(r.Text, q.KeyContains),
		q.Tag != "" && !slices.Contains(r.Tags, q.Tag),
		q.SeenWithin > 0 && q.Result == "" && r.LastSeen > q.SeenWithin,
		q.NotSeenFor > 0 && r.LastSeen < q.NotSeenFor,
		r.Written < q.UnchangedFor && r.State != lock.StateAccepted && r.State != lock.StateRunning,
		q.ChangedWithin > 0 && r.Written > q.ChangedWithin,
		q.NeedsAttention && s.waitingFor(r) != WaitsForOperator,
		q.Unfinished && !s.retriesEnded(r):
		return false
	}
	return true
}

// selectsWholeGroups reports whether q selects events that need attention, and filters them only
// by the fields of a [Group].
func (q *Query) selectsWholeGroups() bool {
	byText := q.KeyContains != "" || q.Tag != "" || q.Text != ""
	byAge := q.SeenWithin != 0 || q.NotSeenFor != 0 || q.ChangedWithin != 0 || q.UnchangedFor != 0
	return q.NeedsAttention && !byText && !byAge
}

// matchesGroup reports whether a query that selects whole groups selects g.
func (q *Query) matchesGroup(g *Group) bool {
	switch {
	case g.Status != StatusHeld && g.Status != StatusDead,
		q.Status != "" && !slices.Contains(strings.Split(q.Status, ","), string(g.Status)),
		q.Scope != "" && g.Scope != q.Scope,
		q.Cause != "" && g.Cause != q.Cause,
		q.Group != "" && g.ID != q.Group,
		q.MayHaveEffect != "" && g.MayHaveEffect != q.MayHaveEffect:
		return false
	}
	return true
}

// retriesEnded reports whether the inbox, or else the sender, has stopped retrying r.
func (s *Scope) retriesEnded(r *lock.Record) bool {
	if r.Acknowledged() {
		return s.waitingFor(r) == WaitsForOperator
	}
	return s.RetryWindow != 0 && r.LastSeen >= s.RetryWindow
}

func hasGroup(r *lock.Record, id string) bool {
	if id == AnyGroup {
		return groupID(r) != ""
	}
	return groupID(r) == id
}

func matchesEffectFilter(r *lock.Record, value string) bool {
	switch value {
	case EffectTwice:
		return r.Mark.Has(lock.MarkUncertain) && r.Attempt > 1
	case "responded":
		return r.State == lock.StateUnknown && r.Cause == lock.CauseResponded && r.NoResponses == 0
	}
	return effectFilterValue(r) == value
}

// hasKey reports whether r has the given event key. It compares digests, because a forgotten
// event has no key text.
func hasKey(r *lock.Record, key string) bool {
	alone, _ := strings.CutPrefix(key, r.Scope+":")
	for _, text := range []string{key, alone, numericKey(key), numericKey(alone)} {
		if r.Digest == lock.KeyOf(r.Namespace, r.Scope, text).Digest {
			return true
		}
	}
	return false
}

// tagNames returns the names of a scope's tags, or of all tags if scope is empty.
func (svc *Service) tagNames(scope string) (names []string) {
	for _, s := range svc.Scopes() {
		if scope == "" || scope == s.Name {
			names = append(names, s.Tags...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// textTags returns the name=value tags that q.Text could refer to.
func (svc *Service) textTags(q *Query) (tags []string) {
	if strings.Contains(q.Text, "=") {
		return []string{q.Text, toggleHash(q.Text)}
	}
	for _, name := range svc.tagNames(q.Scope) {
		tags = append(tags, name+"="+q.Text)
		if name == outcome.TagOrder {
			tags = append(tags, toggleHash(name+"="+q.Text))
		}
	}
	return tags
}

// toggleHash adds or removes a leading "#" in a tag's value. Shops write order numbers both
// ways.
func toggleHash(tag string) string {
	name, value, _ := strings.Cut(tag, "=")
	if bare, marked := strings.CutPrefix(value, "#"); marked {
		return name + "=" + bare
	}
	return name + "=#" + value
}

// checkFilterNames returns an error if q names a scope or tag that is not configured, which
// is probably a typo. Call it only after a search has found nothing, because the store may
// have events whose scope or tag has since been removed from the configuration.
func (svc *Service) checkFilterNames(q *Query) error {
	var names []string
	for _, s := range svc.Scopes() {
		names = append(names, s.Name)
	}
	if q.Scope != "" && !slices.Contains(names, q.Scope) {
		return malformed("scope", "no route or matching event has this scope (known scopes: %s)", listNames(names))
	}
	tags := svc.tagNames(q.Scope)
	if name, _, _ := strings.Cut(q.Tag, "="); q.Tag != "" && !slices.Contains(tags, name) {
		return malformed("tag", "no route or matching event has this tag (known tags: %s); add it to the route's tags setting", listNames(tags))
	}
	return nil
}

// listNames formats names for an error message.
func listNames(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// Causes returns the values that Query.Cause accepts.
func Causes() (names []string) {
	for _, c := range lock.Causes() {
		names = append(names, string(c))
	}
	return names
}
