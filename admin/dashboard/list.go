package dashboard

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/internal/strictyaml"
	"oncegate/lock"
)

const pageSize = 50

// A list is claims under the form that selected them.
type list struct {
	admin.Page
	Path                string
	Form                url.Values
	Menus               []menu
	Held, Narrow, Quick bool
}

// A menu is a filter with a few choices.
type menu struct {
	Name, Label string
	Options     []string
}

// queryOf reads the filters of /waiting or /search.
func queryOf(path string, form url.Values) (q admin.Query, err error) {
	q = admin.Query{
		Text: strings.TrimSpace(form.Get("q")), Scope: form.Get("scope"), Route: form.Get("route"), State: form.Get("state"),
		Why: form.Get("why"), Doubt: form.Get("doubt"), Result: form.Get("result"), Sort: form.Get("sort"), After: form.Get("after"),
		Held: path == "/waiting", Quick: true, ByTime: form.Has("by_time") || form.Get("result") != "", Body: true, Limit: pageSize,
	}
	if q.Scope == "_OTHER" { // what alerts call the scopes that no route has
		q.Scope = ""
	}
	if !q.Held {
		q.Sort = cmp.Or(q.Sort, admin.SortNewest)
	}
	if q.SeenWithin, err = ageOf(form.Get("from")); err == nil {
		q.NotSeenFor, err = ageOf(form.Get("to"))
	}
	return q, err
}

// ageOf reads a moment in UTC as a browser's date field writes it, or an age as links do.
func ageOf(text string) (time.Duration, error) {
	if at, err := time.Parse("2006-01-02T15:04", text); err == nil {
		return max(time.Since(at), time.Nanosecond), nil
	}
	age, err := strictyaml.ParseDuration(cmp.Or(text, "0s"))
	if err != nil {
		return 0, fmt.Errorf("a time is %w: it must be such as 2026-01-31T14:05, or 2h", admin.ErrQuery)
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
	for _, s := range h.Service.Scopes() {
		scopes.Options = append(scopes.Options, s.Name)
	}
	l := &list{
		Page: page, Path: v.URL.Path, Form: v.Form, Held: q.Held, Quick: !q.ByTime && page.Totals == nil && page.Next == "",
		Narrow: relink("", v.Form, "after", "", "sort", "", "by_time", "") != "",
		Menus:  []menu{scopes, {"why", "Why", lock.Reasons()}, {"doubt", "May have taken effect", []string{"yes", "no", "answered"}}, {"sort", "Sort by", admin.Sorts()}},
	}
	if !q.Held {
		l.Menus = append(l.Menus, menu{"state", "State", admin.States()})
	}
	return l, err
}

func (h *handler) waiting(ctx context.Context, v *visit) (*view, error) {
	l, err := h.list(ctx, v)
	if err != nil {
		return nil, err
	}
	if l.Totals == nil {
		return nil, fmt.Errorf("the filter is %w: what is done waits for nobody, and results are for Search", admin.ErrQuery)
	}
	title := display.Headline(&l.Totals.Sum)
	if l.Narrow && l.Totals.Count == 0 {
		title = "Nothing of this kind waits"
	}
	return &view{Template: "waiting", Title: title, Live: true, Revision: revision(l.Claims...), Data: l}, nil
}

func (h *handler) search(ctx context.Context, v *visit) (*view, error) {
	l, err := h.list(ctx, v)
	return &view{Template: "search", Title: "Search", Data: l}, err
}

// revision changes when other claims are shown, or the same ones stand otherwise.
func revision(claims ...admin.Claim) string {
	sum := sha256.New()
	for i := range claims {
		c := &claims[i]
		fmt.Fprintln(sum, c.Digest, c.State, c.Attempt, c.Reason, c.Allowed, c.Taken != nil)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}
