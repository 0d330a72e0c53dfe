package fleet

import (
	"slices"
	"time"
)

// AllTypes is the name of the [EventType] that covers all of a route's events, including those
// without a type.
const AllTypes = ""

// MaxTypes limits the number of event types that are tracked for one route.
const MaxTypes = 64

// StuckAfter is how long after its first failure an event must fail again to count as stuck.
const StuckAfter = time.Hour

// An EventType records when the events of one type succeeded and failed. An app responds with a
// success to the types that it ignores, so one type's success proves nothing about another.
type EventType struct {
	Name      string    `json:"name"`
	Succeeded time.Time `json:"succeeded,omitzero"` // the latest success
	Failed    time.Time `json:"failed,omitzero"`    // the latest failure, which may be a retry
	Stuck     time.Time `json:"stuck,omitzero"`     // the latest failure of a stuck event that has a claim
	// NewFailures counts the failed first attempts since Succeeded. An event that has been
	// failing since before then has a problem of its own.
	NewFailures Streak `json:"new_failures,omitzero"`
}

// addType merges newer into s.Types, and moves its type to the end. If the list is full, addType
// drops the type that was seen longest ago, preferring one that is not failing.
func (s *Signals) addType(newer EventType) {
	t := EventType{Name: newer.Name}
	if i := slices.IndexFunc(s.Types, func(t EventType) bool { return t.Name == newer.Name }); i >= 0 {
		t = s.Types[i]
		s.Types = slices.Delete(s.Types, i, i+1)
	}
	t.Succeeded = later(t.Succeeded, newer.Succeeded)
	t.Failed = later(t.Failed, newer.Failed)
	t.Stuck = later(t.Stuck, newer.Stuck)
	t.NewFailures.merge(newer.NewFailures, t.Succeeded)
	if len(s.Types) == MaxTypes {
		i := max(0, slices.IndexFunc(s.Types, func(t EventType) bool { return t.NewFailures.Count == 0 }))
		s.Types = slices.Delete(s.Types, i, i+1)
	}
	s.Types = append(s.Types, t)
}
