package dashboard

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/internal/strictyaml"
	"oncegate/lock"
)

const pageSize = 50

// A list is a page of events with the filter form that selected them.
type list struct {
	admin.Page
	Path                 string
	Form                 url.Values
	Menus                []menu
	Held, Narrow, Recent bool
}

// An eventTable is the template data for a table of events.
type eventTable struct {
	Events     []admin.Event
	Selectable bool // each row has a checkbox
	Deadlines  bool // each row shows how long the sender will keep retrying
}

// Table returns the template data for a table of l's events. If selectable is true, each row
// has a checkbox.
func (l *list) Table(selectable bool) eventTable { return eventTable{l.Events, selectable, l.Held} }

// Kept returns the filters of the page's link that have no control in the filter form. The form
// must submit them too, or Apply would widen the list.
func (l *list) Kept() url.Values {
	kept := maps.Clone(l.Form)
	for _, m := range l.Menus {
		kept.Del(m.Name)
	}
	for _, name := range []string{"from", "to", "after"} {
		kept.Del(name)
	}
	if !l.Held {
		kept.Del("q") // the search box
	}
	return kept
}

// TimeInput returns the type of the input for a time filter. A link may give an age such as 25h,
// which a date picker would discard.
func (l *list) TimeInput(name string) string {
	if _, err := strictyaml.ParseDuration(l.Form.Get(name)); err == nil {
		return "text"
	}
	return "datetime-local"
}

// A menu is a drop-down filter.
type menu struct {
	Name, Label string
	Options     []string
}

// Text returns the text of one of the menu's options.
func (m menu) Text(option string) string {
	switch {
	case m.Name == "cause":
		return option + ": " + display.CauseChoice(lock.Cause(option))
	case m.Name == "status" && statusMeanings[option] != "": // a link may combine several
		return option + ": " + statusMeanings[option]
	}
	return option
}

// statusMeanings explains the values of [admin.StatusFilters].
var statusMeanings = map[string]string{
	string(admin.StatusPending):   "waiting in the inbox",
	string(admin.StatusRunning):   "an attempt is in progress",
	string(admin.StatusDone):      "took effect",
	string(admin.StatusFailed):    "the last attempt had no effect; see also unknown",
	string(admin.StatusUnknown):   "failed, but may have taken effect, as after a 5xx",
	string(admin.StatusHeld):      "failed or unknown, and waiting for an operator",
	string(admin.StatusDead):      "no tries are left",
	string(admin.StatusDiscarded): "an operator removed it from the inbox",
	string(admin.StatusForgotten): "an operator deleted its data",
	string(admin.StatusNewer):     "written by a newer release of oncegate",
	admin.SelectRetrying:          "any failure that is retried without an operator",
	admin.SelectUnfinished:        "retrying, held, dead or in the inbox",
}

// Chips describes the filters that are in use.
func (l *list) Chips() (chips []string) {
	for _, filter := range []struct{ name, label string }{
		{"q", "Search"}, {"route", "Route"}, {"scope", "Route"}, {"status", "Status"}, {"in_inbox", "In the inbox"}, {"cause", "Cause"},
		{"group", "Group"}, {"may_have_effect", "May have taken effect"}, {"result", "Result"}, {"from", "From"}, {"to", "Until"},
	} {
		if value := l.Form.Get(filter.name); value != "" {
			chips = append(chips, filter.label+": "+value)
		}
	}
	return chips
}

// queryOf builds an event query from the filter form of the page at path, which is /waiting
// or /events.
func queryOf(path string, form url.Values) (q admin.Query, err error) {
	q = admin.Query{
		Text: strings.TrimSpace(form.Get("q")), Scope: form.Get("scope"), Route: form.Get("route"), Status: form.Get("status"),
		Group: form.Get("group"), Cause: lock.Cause(form.Get("cause")), MayHaveEffect: form.Get("may_have_effect"),
		Result: form.Get("result"), After: form.Get("after"), NeedsAttention: path == "/waiting", InInbox: form.Get("in_inbox") != "",
		Sorted: true, Body: true, Limit: pageSize,
	}
	// Scanning finished events is slow in a large store, so it happens only on request, or to find
	// the events that may have run twice, of which none may be missed.
	scan := q.OnlyUnfinished() || form.Has("stored") || q.MayHaveEffect == admin.EffectTwice
	q.Recent = !scan
	if q.Scope == "_OTHER" { // alerts use this label for all scopes that are not configured
		q.Scope = ""
	}
	if q.SeenWithin, err = ageOf(form.Get("from"), 0); err == nil {
		q.NotSeenFor, err = ageOf(form.Get("to"), time.Minute) // the whole last minute is included
	}
	return q, err
}

// ageOf parses a time filter and returns how far in the past it lies. text is a duration
// such as "2h" or a UTC time such as "2026-01-31T14:05". Empty text gives 0. offset is added to a time.
func ageOf(text string, offset time.Duration) (time.Duration, error) {
	if at, err := time.Parse("2006-01-02T15:04", text); err == nil {
		return max(time.Since(at.Add(offset)), time.Nanosecond), nil
	}
	age, err := strictyaml.ParseDuration(cmp.Or(text, "0s"))
	if err != nil {
		return 0, fmt.Errorf("the time is %w: use a time such as 2026-01-31T14:05 or a duration such as 2h", admin.ErrQuery)
	}
	return age, nil
}

func (h *handler) list(ctx context.Context, v *visit) (*list, error) {
	q, err := queryOf(v.URL.Path, v.Form)
	if err != nil {
		return nil, err
	}
	page, err := h.Service.Find(ctx, q)
	scopes := menu{Name: "scope", Label: "Route"}
	if q.Route != "" { // as in the link of an alert
		scopes.Name = "route"
	}
	for _, s := range h.Service.Scopes() {
		scopes.Options = append(scopes.Options, s.Name)
	}
	l := &list{
		Page: page, Path: v.URL.Path, Form: v.Form, Held: q.NeedsAttention, Recent: q.Recent,
		Narrow: relink("", v.Form, "after", "", "stored", "") != "",
		Menus:  []menu{scopes, {"cause", "Cause", admin.Causes()}, {"may_have_effect", "May have taken effect", admin.EffectFilters()}},
	}
	if !q.NeedsAttention {
		l.Menus = append(l.Menus, menu{"status", "Status", admin.StatusFilters()})
	}
	return l, err
}

func (h *handler) waiting(ctx context.Context, v *visit) (*view, error) {
	l, err := h.list(ctx, v)
	if err != nil {
		return nil, err
	}
	title := display.ListHeadline(l.Totals)
	if l.Narrow && l.Totals.Count == 0 {
		title = "No matching events need attention"
	}
	return &view{Template: "waiting", Title: title, Live: true, Revision: revision(l.Events...), Data: l}, nil
}

func (h *handler) events(ctx context.Context, v *visit) (*view, error) {
	l, err := h.list(ctx, v)
	return &view{Template: "events", Title: "Events", Data: l}, err
}

// revision returns a hash that changes when the set of events or their status changes.
func revision(events ...admin.Event) string {
	sum := sha256.New()
	for i := range events {
		e := &events[i]
		fmt.Fprintln(sum, e.Digest, e.Status, e.Attempt, e.Cause, e.Allowed)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}
