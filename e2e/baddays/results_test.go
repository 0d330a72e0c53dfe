package baddays

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A fate is what became of one event.
type fate struct {
	event                            string
	done, held                       bool
	payments, shipments, mails, jobs int
	// duplicated is true for the event that meets no failure, and is sent again after its 2xx.
	duplicated bool
}

func (f fate) effects() []int       { return []int{f.payments, f.shipments, f.mails, f.jobs} }
func (f fate) lost() bool           { return !f.held && slices.Min(f.effects()) == 0 }
func (f fate) repeated() bool       { return slices.Max(f.effects()) > 1 }
func (f fate) isHeld() bool         { return f.held }
func (f fate) heldForNothing() bool { return f.held && slices.Max(f.effects()) == 0 }

func (f fate) repeatedByDuplicate() bool { return f.repeated() && f.duplicated }
func (f fate) repeatedByFailure() bool   { return f.repeated() && !f.duplicated }

// results contains the events' fates by the name of the configuration, and then of the day.
type results map[string]map[string][]fate

// markdown returns a table of each configuration's totals, and a table of the days.
func (r results) markdown() string {
	var b strings.Builder
	var names []string
	b.WriteString("| Configuration | Events | Lost | Repeated by a duplicate | Repeated after a failure | Held | Held, but nothing had happened |\n")
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|\n")
	for _, c := range configurations {
		fates := slices.Concat(slices.Collect(maps.Values(r[c.name]))...)
		if len(fates) == 0 {
			continue
		}
		names = append(names, c.name)
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %d | %d | %d |\n", c.title(), len(fates), count(fates, fate.lost),
			count(fates, fate.repeatedByDuplicate), count(fates, fate.repeatedByFailure),
			count(fates, fate.isHeld), count(fates, fate.heldForNothing))
	}

	fmt.Fprintf(&b, "\nEach day has %d events. The last arrives after the repair, twice.\n\n", eventsPerDay)
	fmt.Fprintf(&b, "| Lost / repeated / held | %s |\n|---|%s\n", strings.Join(names, " | "), strings.Repeat("---|", len(names)))
	for _, d := range days {
		cells := make([]string, len(names))
		for i, name := range names {
			if fates := r[name][d.name]; fates != nil {
				cells[i] = fmt.Sprintf("%d / %d / %d", count(fates, fate.lost), count(fates, fate.repeated), count(fates, fate.isHeld))
			}
		}
		if strings.Join(cells, "") != "" {
			fmt.Fprintf(&b, "| %s | %s |\n", d.name, strings.Join(cells, " | "))
		}
	}
	return b.String()
}

func (c *configuration) title() string {
	switch {
	case c.name == alone:
		return "The app alone"
	case c.settings == nil:
		return "Defaults, no agent"
	}
	title := "`" + strings.Join(c.settings, "`, `") + "`"
	if c.databaseQueue {
		title += ", with the mail and the job on the `database` queue"
	}
	return title
}

func count(fates []fate, matches func(fate) bool) (n int) {
	for _, f := range fates {
		if matches(f) {
			n++
		}
	}
	return n
}
