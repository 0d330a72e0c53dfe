package display

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"oncegate/admin"
)

// Headline says how many claims wait for a person, and what money.
func Headline(s *admin.Sum) string {
	if s.Count == 0 {
		return "Nothing waits for you"
	}
	return strings.TrimSuffix(Count(s.Count, "event waits", "events wait")+" for you: "+s.Money.String(), ": ")
}

// Stakes says since when they wait, the next deadline, and what happens if nobody acts.
func Stakes(s *admin.Sum) string {
	if s.Count == 0 {
		return ""
	}
	text := "The first came " + both(*s.Since) + ". "
	if s.GivenUp > 0 {
		text += Count(s.GivenUp, "is", "are") + " no longer sent. "
	}
	if s.InInbox > 0 {
		text += Count(s.InInbox, "is", "are") + " kept in the inbox, and not sent again. "
	}
	if s.NextDeadline != nil {
		text += "The next sender gives up " + both(*s.NextDeadline) + ". "
	}
	return text + "If nobody acts, nothing runs twice, and what has not taken effect never will."
}

// Deadline says how long the senders of a group go on.
func Deadline(s *admin.Sum) string {
	switch {
	case s.InInbox == s.Count:
		return "kept in the inbox"
	case s.NextDeadline == nil:
		return "no longer sent"
	case s.GivenUp > 0:
		return fmt.Sprintf("%d no longer sent, the next given up %s", s.GivenUp, Relative(*s.NextDeadline))
	}
	return "sender gives up " + Relative(*s.NextDeadline)
}

// Kind says what the claims of a group have in common.
func Kind(g *admin.Group) string {
	if g.Doubt != "" {
		return "dead; " + Cause(g.State, g.Why) + ", and " + deadDoubt(g.Doubt == "yes")
	}
	return Cause(g.State, g.Why)
}

// ByDeadline returns groups, first those whose senders give up first.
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

// Attention is the message that wakes somebody. Its first line will do for a subject. It
// names no event, so that it may go to any chat. It is empty where nobody is needed.
func Attention(t *admin.Totals, troubles []Trouble, pageURL string) string {
	var b strings.Builder
	if t.Count > 0 {
		b.WriteString(waiting(t, pageURL))
	}
	for _, trouble := range troubles {
		if trouble.Urgent {
			fmt.Fprintf(&b, "%s\n  %s. See %s%s\n", trouble.Text, trouble.Advice, pageURL, trouble.Screen)
		}
	}
	return b.String()
}

func waiting(t *admin.Totals, pageURL string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n\n", Headline(&t.Sum), Stakes(&t.Sum))
	for _, g := range ByDeadline(t.Groups) {
		count := strings.TrimSuffix(Count(g.Count, "event", "events")+", "+g.Money.String(), ", ")
		fmt.Fprintf(&b, "  %s: %s; %s; %s\n", g.Scope, count, Kind(&g), Deadline(&g.Sum))
	}
	fmt.Fprintf(&b, "\nDecide at %s/waiting, or begin with: oncegate claims ls --held\n", pageURL)
	return b.String()
}
