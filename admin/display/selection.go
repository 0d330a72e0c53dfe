package display

import (
	"slices"
	"strings"

	"oncegate/admin"
)

// A Selection counts the kinds of event that an operator is about to act on. Different kinds may
// need different actions: one that is safe after a 500 may be unsafe after a timeout.
//
// A held event is of the same kind as a failed or unknown one that ended in the same way. They
// differ only in whether a retry is expected.
type Selection map[string]*selected

type selected struct {
	statuses []string
	detail   string
	count    int
}

// Add counts e. describe returns what sets an event apart, other than its status.
func (s Selection) Add(e admin.Event, describe func(*admin.Event) string) {
	status := string(e.Status)
	switch {
	case e.Status == admin.StatusHeld && e.OutcomeUnknown:
		e.Status = admin.StatusUnknown
	case e.Status == admin.StatusHeld:
		e.Status = admin.StatusFailed
	}
	detail := describe(&e)
	key := string(e.Status) + detail
	if s[key] == nil {
		s[key] = &selected{detail: detail}
	}
	kind := s[key]
	kind.count++
	if !slices.Contains(kind.statuses, status) {
		kind.statuses = append(kind.statuses, status)
		slices.Sort(kind.statuses)
	}
}

// Counts returns the number of events of each kind. A kind's name is its statuses, followed by the
// description.
func (s Selection) Counts() map[string]int {
	counts := map[string]int{}
	for _, kind := range s {
		counts[strings.Join(kind.statuses, " or ")+kind.detail] += kind.count
	}
	return counts
}
