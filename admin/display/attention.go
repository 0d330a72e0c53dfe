package display

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"oncegate/admin"
)

// Headline returns a title that gives the number of events that need attention.
func Headline(s *admin.Sum) string {
	if s.Count == 0 {
		return "No events need attention"
	}
	return Count(s.Count, "event needs", "events need") + " attention"
}

// ListHeadline is like Headline for the totals of a search.
func ListHeadline(t *admin.Totals) string {
	if t.AtLeast {
		return "At least " + Headline(&t.Sum)
	}
	return Headline(&t.Sum)
}

// Stakes returns a paragraph about the events that need attention, which s summarizes. It
// says when the oldest arrived, when the next sender stops retrying, and what happens if
// nobody acts. It returns "" if there are no events.
func Stakes(s *admin.Sum) string {
	if s.Count == 0 {
		return ""
	}
	text := "The oldest arrived " + relativeAndUTC(*s.Since) + ". "
	if s.GivenUp > 0 {
		text += Count(s.GivenUp, "is", "are") + " possibly no longer retried by the sender. "
	}
	if s.InInbox > 0 {
		text += Count(s.InInbox, "is", "are") + " stored in the inbox and will not be resent. "
	}
	if s.NextDeadline != nil {
		text += "The next sender may stop retrying " + relativeAndUTC(*s.NextDeadline) + ". "
	}
	return text + "Until you act, these events may never run again, so any that did not take effect remain unprocessed."
}

// Deadline describes how long the senders of a group of events will keep retrying.
func Deadline(s *admin.Sum) string {
	switch {
	case s.InInbox == s.Count:
		return "stored in the inbox"
	case s.NextDeadline == nil && s.GivenUp == 0:
		return "no retry is expected"
	case s.NextDeadline == nil:
		return "sender may have stopped retrying"
	case s.GivenUp > 0:
		return fmt.Sprintf("%d possibly no longer retried, next deadline %s", s.GivenUp, Relative(*s.NextDeadline))
	}
	return "sender may stop retrying " + Relative(*s.NextDeadline)
}

// Kind returns a label for a group of events, such as "the app did not respond in time". The
// label gives the cause of their status and, where needed, whether they may have taken
// effect.
func Kind(g *admin.Group) string {
	switch {
	case g.ID != "":
		return GroupName(g.Attempts)
	case g.Status == admin.StatusDead:
		return "dead; " + Cause(g.Status, g.Cause) + ", and " + effectPhrase(g.MayHaveEffect == "yes")
	case g.MayHaveEffect == "no":
		return Cause(g.Status, g.Cause) + ", and " + effectPhrase(false)
	}
	return Cause(g.Status, g.Cause)
}

// A GroupRow describes similar events, which need the same repair.
type GroupRow struct {
	Summary string `json:"summary"` // the number of events, and how they failed
	Command string `json:"command"` // the command that lists the events
	Page    string `json:"page"`    // the path and query at which the dashboard lists the events
}

// maxGroupRows limits the result of GroupRows.
const maxGroupRows = 8

// GroupRows returns the end of a sentence such as "3 events are held", and a row for each of the
// largest groups. If there is only one group, the sentence describes it instead.
func GroupRows(groups []admin.Group) (ending string, rows []GroupRow) {
	if len(groups) == 1 {
		return ": " + groupFailure(&groups[0]) + ".", nil
	}
	groups = slices.SortedStableFunc(slices.Values(groups), func(a, b admin.Group) int { return b.Count - a.Count })
	for _, g := range groups[:min(len(groups), maxGroupRows)] {
		query := url.Values{"scope": {g.Scope}, "status": {string(g.Status)}, "cause": {string(g.Cause)}, "may_have_effect": {g.MayHaveEffect}, "group": {g.ID}}
		rows = append(rows, GroupRow{
			Summary: Count(g.Count, "event", "events") + ": " + Shortened(groupFailure(&g), 100),
			Command: "oncegate events list " + GroupFlags(&g),
			Page:    "/waiting?" + query.Encode(),
		})
	}
	if len(rows) < len(groups) {
		return fmt.Sprintf(", in %d groups. These are the largest.", len(groups)), rows
	}
	return ".", rows
}

func groupFailure(g *admin.Group) string {
	if g.ID == "" {
		return Cause(g.Status, g.Cause)
	}
	return Failure(g.Attempts.Last())
}

// ByDeadline returns a copy of groups, sorted by when their senders stop retrying.
func ByDeadline(groups []admin.Group) []admin.Group {
	deadline := func(g admin.Group) int64 {
		if g.GivenUp > 0 || g.NextDeadline == nil {
			return 0
		}
		return g.NextDeadline.UnixMilli()
	}
	groups = slices.Clone(groups)
	slices.SortStableFunc(groups, func(a, b admin.Group) int { return cmp.Compare(deadline(a), deadline(b)) })
	return groups
}
