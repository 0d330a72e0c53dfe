package config

import (
	"slices"
	"strings"
	"time"

	"oncegate/keyextract"
	"oncegate/provider"
)

// DoubleSubmit is what a route for one of the app's own forms has beside other routes.
// Its window is the route's Retention.
type DoubleSubmit struct {
	// Success are the statuses that say that the form was taken.
	Success StatusSet
	// Caller reads the caller from a request's head, as a key. Nil: it may stand in the body.
	Caller *keyextract.Rules
	// ByCookie: the caller is a cookie.
	ByCookie bool
}

// Succeeds reports whether a status of the app's says that the effect exists.
func (r *Route) Succeeds(status int) bool {
	if r.DoubleSubmit != nil {
		return r.DoubleSubmit.Success.Has(status)
	}
	return status >= 200 && status < 300
}

// defaultSuccess leaves out the redirects that ask for the same request again.
var defaultSuccess = []string{"2xx", "3xx", "-307", "-308"}

// withSubmission returns a key whose digests of the submission follow the route.
func withSubmission(key []keyextract.Part, spec routeSpec) []keyextract.Part {
	key = slices.Clone(key)
	for i := range key {
		if isSubmission(key[i]) {
			key[i].Submission = &keyextract.Submission{Caller: spec.Caller, Fields: value(spec.Fields)}
		}
	}
	return key
}

func isSubmission(p keyextract.Part) bool { return p.Digest == keyextract.DigestSubmission }

// compileDoubleSubmit completes a route whose preset has a window.
func (l *loader) compileDoubleSubmit(field string, spec routeSpec, preset *provider.Preset, rules keyextract.Spec, r *Route) {
	if l.faulty(field + ".provider") {
		return
	}
	refuse := func(name string, stated bool, why string) {
		if stated {
			l.fault(field+"."+name, "%s", why)
		}
	}
	refuse("fields", spec.Fields != nil && !slices.ContainsFunc(rules.Key, isSubmission), "is about the key of provider: double-submit, and this route has another; remove it")
	if value(preset).Window == 0 {
		refuse("window", spec.Window != nil, "is for provider: double-submit; how long an event is remembered is retention")
		refuse("success", spec.Success != nil, "is for provider: double-submit; to a webhook's sender only 2xx is success")
		return
	}
	refuse("retention", spec.Retention != nil, "is for webhooks; say how long a form counts as the same one in window")
	refuse("each", spec.Each != nil, "is for webhooks: a form is no batch")
	refuse("caller.optional", value(spec.Caller).Optional, "would give all who come without it one answer; remove it: they pass through")
	between(l, field+".window", spec.Window, time.Second, day)
	r.Retention = or(spec.Window, preset.Window)
	if spec.UnknownStatuses == nil && r.OnUnknown == UnknownRetry {
		// After a 500 the next click runs either way. But an unknown claim is kept for ever, and
		// anybody can submit forms.
		r.UnknownStatuses = StatusSet{502: true, 504: true}
	}
	r.DoubleSubmit = &DoubleSubmit{Success: l.successStatuses(field+".success", spec.Success)}
	if spec.Caller != nil {
		l.setCaller(field+".caller", *spec.Caller, r.DoubleSubmit)
	}
	l.warn(field+".provider", "Set-Cookie is never stored: a second click gets the first one's cookies only while it waits for it in the same process; a later one, and one on another replica, get the answer without them (docs/guides/double-submit.md)")
}

func (l *loader) setCaller(field string, caller keyextract.Part, form *DoubleSubmit) {
	places := caller.First
	if len(places) == 0 {
		places = []keyextract.Part{caller}
	}
	form.ByCookie = !slices.ContainsFunc(places, func(p keyextract.Part) bool { return p.Cookie == "" })
	inBody := func(p keyextract.Part) bool { return p.Cookie+p.Header == "" || p.When != nil }
	if caller.When == nil && !slices.ContainsFunc(places, inBody) {
		// Its faults were noted with the key's.
		form.Caller, _ = keyextract.Compile(keyextract.Spec{Key: []keyextract.Part{digested(caller)}})
	}
	if strings.HasSuffix(caller.Cookie, "_session") || strings.HasSuffix(caller.Cookie, "-session") {
		l.warn(field, "Laravel encrypts this cookie anew with each answer, so a click after the browser has had any answer is another caller's; caller: {form: _token} stays the same all session")
	}
}

func (l *loader) successStatuses(field string, texts []string) (set StatusSet) {
	if texts == nil {
		texts = defaultSuccess
	}
	for i, text := range texts {
		low, high, add, _ := statusRange(text)
		if len(strings.TrimPrefix(text, "-")) != 3 || low < 200 || high > 499 {
			l.fault(item(field, i), "must be a status (302) or a class (3xx) from 200 to 499, with a minus where it is to be taken out: [2xx, 3xx, -307]")
			continue
		}
		for status := low; status <= high; status++ {
			set[status] = add
		}
	}
	if set == (StatusSet{}) && !l.faulty(field) {
		l.fault(field, "holds no status: no form would ever count as taken")
	}
	return set
}
