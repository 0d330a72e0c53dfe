package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
	"oncegate/telemetry/money"
)

// A choice is a verb, and how many of some claims it fits.
type choice struct {
	display.Verb
	Fits, Early int    // Early: only if one insists
	WhyNot      string // of one that it does not fit
}

func allInInbox(claims []admin.Claim) bool {
	return !slices.ContainsFunc(claims, func(c admin.Claim) bool { return !c.InInbox })
}

func choices(claims ...admin.Claim) (all []choice) {
	for _, verb := range display.Verbs(allInInbox(claims)) {
		ch := choice{Verb: verb}
		for i := range claims {
			switch c := &claims[i]; {
			case slices.Contains(c.Allowed, verb.Name):
				ch.Fits++
			case slices.Contains(c.AllowedNow, verb.Name):
				ch.Early++
				ch.WhyNot = "the app may be working on it for another " + display.Span(display.MayRunFor(c))
			default:
				ch.WhyNot = c.NotAllowed[verb.Name]
			}
		}
		all = append(all, ch)
	}
	return all
}

// refOf names a claim in a form, as it was shown. A running one has a new version with each
// renewal, faster than a reason is typed: it is the same for as long as its attempt is. So is
// an accepted one, which workers put off again and again, until the app has seen it anew.
func refOf(c *admin.Claim) string {
	if c.State == lock.StateRunning.String() {
		return fmt.Sprintf("%s running-%d %s", c.Digest, c.Attempt, c.Scope)
	}
	if c.State == lock.StateAccepted.String() {
		return fmt.Sprintf("%s accepted-%d-%t %s", c.Digest, c.Failures, c.MayHaveEffect, c.Scope)
	}
	return fmt.Sprintf("%s %x %s", c.Digest, c.Version[:], c.Scope)
}

// A proposal is the claims that are about to be decided on.
type proposal struct {
	Claims  []admin.Claim
	Changed []admin.Claim // since they were shown; these are left out
	More    bool          // than one decision takes
	Form    url.Values
	Problem string

	Choices              []choice
	Kinds, Answers       map[string]int
	Money                money.Sums
	Early, Done, GivenUp int
	InInbox              bool
}

// propose reads the claims that a form has ticked, or that its filters select.
func (h *handler) propose(ctx context.Context, form url.Values) (p *proposal, err error) {
	p = &proposal{Form: form, Kinds: map[string]int{}, Answers: map[string]int{}}
	if form.Has("matching") {
		err = p.find(ctx, h.Service, form.Get("matching"))
		if shown, err := time.Parse(time.RFC3339, form.Get("shown")); err == nil {
			p.leaveOutSince(shown)
		}
	} else {
		err = p.read(ctx, h.Service, form["claim"])
	}
	p.Choices, p.InInbox = choices(p.Claims...), allInInbox(p.Claims)
	for i := range p.Claims {
		c := &p.Claims[i]
		kind := strings.TrimSuffix(c.State+": "+display.Cause(c.State, c.Why), ": ")
		if doubt := display.Doubt(c); doubt != "" {
			kind += ", and " + doubt
		}
		if c.InInbox {
			kind += " (in the inbox)"
		}
		p.Kinds[kind]++
		if c.AppStatus != 0 {
			p.Answers[fmt.Sprint(c.AppStatus, " ", strings.TrimPrefix(c.AppAnswer, fmt.Sprint(c.AppStatus, " ")))]++
		}
		if amount, ok := money.Of(c.Tags); ok {
			p.Money.Add(amount.Code(), amount.Thousandths)
		}
		if len(c.AllowedNow) > 0 {
			p.Early++
		}
		if c.State == lock.StateDone.String() {
			p.Done++
		}
		if display.GivenUp(c) {
			p.GivenUp++
		}
	}
	return p, err
}

func (p *proposal) find(ctx context.Context, service *admin.Service, listURL string) error {
	u, err := url.Parse(listURL)
	if err != nil {
		return fmt.Errorf("the filter is %w", admin.ErrQuery)
	}
	q, err := queryOf(u.Path, u.Query())
	if err != nil {
		return err
	}
	q.Limit, q.After = admin.MostDecided, ""
	page, err := service.Find(ctx, q)
	p.Claims, p.More = page.Claims, page.More
	return err
}

// leaveOutSince keeps of the claims those that a list of that moment showed as they are. A
// claim's times come from ages, and are late by up to a round trip to the store.
func (p *proposal) leaveOutSince(shown time.Time) {
	p.Claims = slices.DeleteFunc(p.Claims, func(c admin.Claim) bool {
		since := c.Changed
		if c.State == lock.StateRunning.String() || c.State == lock.StateAccepted.String() { // see refOf
			since = c.FirstSeen
		}
		if since.Sub(shown) <= time.Second {
			return false
		}
		p.Changed = append(p.Changed, c)
		return true
	})
}

func (p *proposal) read(ctx context.Context, service *admin.Service, shown []string) error {
	refs := make([]admin.Ref, len(shown))
	for i, text := range shown {
		fields := strings.Fields(text)
		if len(fields) != 3 || refs[i].Digest.UnmarshalText([]byte(fields[0])) != nil {
			return fmt.Errorf("a ticked event is %w", admin.ErrQuery)
		}
		refs[i].Scope = fields[2]
	}
	claims, err := service.Claims(ctx, refs)
	for i := range claims {
		if refOf(&claims[i]) == shown[i] {
			p.Claims = append(p.Claims, claims[i])
		} else {
			p.Changed = append(p.Changed, claims[i])
		}
	}
	return err
}

func (p *proposal) view() *view {
	shown := &view{Template: "preview", Title: "Decide on " + display.Count(len(p.Claims), "event", "events"), Data: p}
	switch {
	case len(p.Claims)+len(p.Changed) == 0:
		return notice(http.StatusBadRequest, "No event is selected", "Go back, and tick at least one.")
	case len(p.Claims) == 0:
		shown.Title, shown.Status = "Nothing was decided", http.StatusConflict
	case p.Problem != "":
		shown.Status = http.StatusUnprocessableEntity
	}
	return shown
}

func (h *handler) preview(ctx context.Context, v *visit) (*view, error) {
	p, err := h.propose(ctx, v.PostForm)
	return p.view(), err
}

// decision returns what the form says of the claims, or what is missing for that.
func (p *proposal) decision(who string) (d admin.Decision, problem string) {
	d = admin.Decision{Verb: p.Form.Get("verb"), Who: who, Reason: strings.TrimSpace(p.Form.Get("reason"))}
	runsAgain := d.Verb == "rerun" || d.Verb == "reopen"
	d.Now = runsAgain && p.Form.Has("now")
	rate, err := strconv.ParseFloat(cmp.Or(p.Form.Get("rate"), "1"), 64)
	switch {
	case d.Verb == "" || d.Reason == "" || err != nil:
		return d, "Choose what is to happen, and say why."
	case len(p.Kinds) > 1 && !p.Form.Has("mixed"):
		return d, "These events ended in different ways. Decide on one kind at a time, or confirm that one decision fits all."
	case runsAgain && p.Early > 0 && !d.Now:
		return d, "The app may still be working. Wait for that to pass, or confirm that it has ended."
	case d.Verb == "rerun":
		d.Rate = rate
	}
	for i := range p.Claims {
		d.Claims = append(d.Claims, p.Claims[i].Ref())
	}
	return d, ""
}

func (h *handler) decide(ctx context.Context, v *visit) (*view, error) {
	v.PostForm.Del("matching") // only what a preview has shown is decided on
	p, err := h.propose(ctx, v.PostForm)
	if err != nil || len(p.Claims) == 0 {
		return p.view(), err
	}
	var d admin.Decision
	d, p.Problem = p.decision(v.who())
	if p.Problem != "" {
		return p.view(), nil
	}
	outcomes, err := h.Service.Decide(ctx, d)
	if err != nil {
		return nil, err
	}
	var good, bad []admin.Outcome
	for i, o := range outcomes {
		o.Key = p.Claims[i].Key
		if o.Succeeded() {
			good = append(good, o)
		} else {
			bad = append(bad, o)
		}
	}
	all := len(outcomes) + len(p.Changed)
	return &view{Template: "decided", Title: fmt.Sprintf("%s: %d of %d succeeded", display.Capital(d.Verb), len(good), all), Data: struct {
		Outcomes []admin.Outcome
		Changed  []admin.Claim
		All      bool
	}{append(bad, good...), p.Changed, len(good) == all}}, nil
}
