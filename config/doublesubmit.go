package config

import (
	"slices"
	"strings"
	"time"

	"oncegate/keyextract"
	"oncegate/provider"
)

// DoubleSubmit contains the extra settings of a route that deduplicates form submissions.
// The window setting is stored in Route.Retention.
type DoubleSubmit struct {
	// Success contains the statuses with which the app accepts a form.
	Success StatusSet
	// Caller extracts the header or cookie that identifies the visitor. It is nil if the
	// route's caller setting has a condition or reads anything else, such as a form field.
	Caller *keyextract.Rules
	// ByCookie is true if a cookie identifies the caller.
	ByCookie bool
}

// Succeeds reports whether the app's response status means that the event took effect.
func (r *Route) Succeeds(status int) bool {
	if r.DoubleSubmit != nil {
		return r.DoubleSubmit.Success.Has(status)
	}
	return status >= 200 && status < 300 && !r.Declined.Has(status)
}

// defaultSuccess lists the statuses that mean by default that the app accepted a form. It
// excludes 307 and 308, which tell the browser to repeat the request.
var defaultSuccess = []string{"2xx", "3xx", "-307", "-308"}

// withSubmission returns a copy of key in which every {digest: submission} selector, which
// hashes a submitted form, is given the route's caller and fields settings.
func withSubmission(key []keyextract.Selector, spec routeSpec) []keyextract.Selector {
	key = slices.Clone(key)
	for i := range key {
		if isSubmission(key[i]) {
			key[i].Submission = &keyextract.Submission{Caller: spec.Caller, Fields: value(spec.Fields)}
		}
	}
	return key
}

func isSubmission(p keyextract.Selector) bool { return p.Digest == keyextract.DigestSubmission }

// compileDoubleSubmit sets r.DoubleSubmit if the route deduplicates form submissions, which
// its preset indicates with a nonzero Window. On other routes, it rejects the settings that
// are only for forms and sets r.Declined.
func (l *loader) compileDoubleSubmit(field string, spec routeSpec, preset *provider.Preset, rules keyextract.Spec, r *Route) {
	if l.hasError(field + ".provider") {
		return
	}
	reject := func(name string, explicit bool, why string) {
		if explicit {
			l.errorf(field+"."+name, "%s", why)
		}
	}
	reject("fields", spec.Fields != nil && !slices.ContainsFunc(rules.Key, isSubmission), "applies only to the default key of provider: double-submit; remove it")
	if value(preset).Window == 0 {
		reject("window", spec.Window != nil, "applies only to provider: double-submit; use retention for webhooks")
		r.Declined = l.declinedStatuses(field+".success", spec.Success)
		return
	}
	reject("retention", spec.Retention != nil, "does not apply to forms; use window instead")
	reject("each", spec.Each != nil, "does not apply to forms; remove it")
	reject("caller.optional", value(spec.Caller).Optional, "would make all unidentified visitors share one response; remove it, and their requests will pass through")
	between(l, field+".window", spec.Window, time.Second, day)
	r.Retention = or(spec.Window, preset.Window)
	r.DoubleSubmit = &DoubleSubmit{Success: l.successStatuses(field+".success", spec.Success)}
	if spec.Caller != nil {
		l.setCaller(field+".caller", *spec.Caller, r.DoubleSubmit)
	}
	l.warn(field+".provider", "Set-Cookie is never stored, so a duplicate submission receives the cookies only if it reaches the "+
		"same process while the first is still running (docs/guides/double-submit.md)")
}

func (l *loader) setCaller(field string, caller keyextract.Selector, form *DoubleSubmit) {
	places := caller.First
	if len(places) == 0 {
		places = []keyextract.Selector{caller}
	}
	form.ByCookie = !slices.ContainsFunc(places, func(p keyextract.Selector) bool { return p.Cookie == "" })
	inBody := func(p keyextract.Selector) bool { return p.Cookie+p.Header == "" || p.When != nil }
	if caller.When == nil && !slices.ContainsFunc(places, inBody) {
		// The caller selector is also part of the event key, so compileRules has already
		// reported any errors in it.
		form.Caller, _ = keyextract.Compile(keyextract.Spec{Key: []keyextract.Selector{digested(caller)}})
	}
	if strings.HasSuffix(caller.Cookie, "_session") || strings.HasSuffix(caller.Cookie, "-session") {
		l.warn(field, "Laravel changes this cookie with every response, so repeated submissions may appear "+
			"to come from different visitors; use caller: {form: _token}")
	}
}

func (l *loader) successStatuses(field string, texts []string) (set StatusSet) {
	if texts == nil {
		texts = defaultSuccess
	}
	for i, text := range texts {
		low, high, add, _ := statusRange(text)
		if len(strings.TrimPrefix(text, "-")) != 3 || low < 200 || high > 499 {
			l.errorf(item(field, i), "must be a status or class from 200 to 499, with a minus sign to exclude it, such as [2xx, 3xx, -307]")
			continue
		}
		for status := low; status <= high; status++ {
			set[status] = add
		}
	}
	if set == (StatusSet{}) && !l.hasError(field) {
		l.errorf(field, "must include at least one status")
	}
	return set
}
