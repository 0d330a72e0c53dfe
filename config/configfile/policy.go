package configfile

import (
	"cmp"
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/provider"
)

// policySpec is embedded in the specs of the top level, routes, queues and scopes. Besides
// the Policy, it has the policy settings that must be compiled, and that have their own rules
// of inheritance.
type policySpec struct {
	// How deliveries are handled.
	//   - enforce: Verify each delivery, forward each event once, and replay the response to
	//     duplicates.
	//   - inbox: Verify and store the event, respond immediately, and deliver it to the app
	//     in the background.
	//   - observe: Forward every delivery, count the duplicates and record verified successes.
	//   - off: Pass all requests through, as if the route did not exist.
	//
	// Some presets default to `observe` because enforcing them is unsafe. To override that,
	// set the mode on the route.
	Mode *string `yaml:"mode" default:"enforce" oneof:"enforce inbox observe off" in:"top route" section:"mode"`

	config.Policy `yaml:",inline"`

	// The response statuses after which the outcome is unknown. List statuses or classes,
	// and use a minus sign to exclude one. The only 2xx status allowed is 202, for providers
	// that treat it as partial success. A list that starts with an exclusion modifies the
	// inherited list instead of replacing it. A 503 from a gateway is treated like a 502. If the
	// list contains 503, so is every 503 that does not arrive over FastCGI.
	//
	// With `on_unknown: hold`, 3xx and 4xx statuses are also unknown unless you
	// exclude them, except for 401, 403, 405, 413, 419, 429 and 431. This does not apply to
	// unsigned routes with a `caller`.
	//
	// Default: `[5xx, -503]`
	// Example: [-404]
	UnknownStatuses []string `yaml:"unknown_statuses" in:"top route queue"`

	// Given names the settings that the user or a preset chose. Defaults are not included.
	Given strictyaml.Given
}

func (p *policySpec) policy() *policySpec { return p }

// has reports whether s, a setting of the section that embeds p, has a value.
func (p *policySpec) has(s setting) bool { return p.Given[s.name] || !s.value.IsZero() }

// give adds a setting to p.Given. It copies the map, which other specs may share.
func (p *policySpec) give(name string) {
	given := strictyaml.Given{name: true}
	maps.Copy(given, p.Given)
	p.Given = given
}

// inherit copies the Policy settings that parent has and that p was not given.
func (p *policySpec) inherit(parent policySpec) {
	inherited := settingsOf(&parent.Policy)
	for i, s := range settingsOf(&p.Policy) {
		if p.Given[s.name] || !parent.has(inherited[i]) {
			continue
		}
		s.value.Set(inherited[i].value)
		if parent.Given[s.name] {
			p.give(s.name)
		}
	}
}

// givenPolicy returns a spec in which the nonzero settings of p are given.
func givenPolicy(p config.Policy) policySpec {
	spec := policySpec{Policy: p}
	for _, s := range settingsOf(&p) {
		if !s.value.IsZero() {
			spec.give(s.name)
		}
	}
	return spec
}

// presetPolicy returns the Policy settings that a preset has under the same names.
func presetPolicy(preset provider.Preset) policySpec {
	var p config.Policy
	for _, from := range settingsOf(&preset) {
		if s, ok := findSetting(&p, from.name); ok {
			s.value.Set(from.value.Convert(s.value.Type()))
		}
	}
	return givenPolicy(p)
}

// mergePolicy returns p completed by defaults and then by the top level.
func (l *loader) mergePolicy(p, defaults policySpec) policySpec {
	if p.Agent.On() {
		p.inherit(l.agentPolicy())
	}
	p.inherit(defaults)
	p.inherit(l.top.policySpec)
	return p
}

// defaultWait is how long a duplicate waits for the running attempt if the provider's
// timeout is not known. It is 80% of 5s, a typical short timeout.
const defaultWait = 4 * time.Second

// completePolicy sets the policies whose defaults depend on the route's other settings.
func completePolicy(r *config.Route, spec routeSpec) {
	setMismatch(r, spec)

	fallback := config.FallbackReject
	if r.NeverRetries {
		fallback = config.FallbackForward
	}
	r.OnStoreOutage = cmp.Or(r.OnStoreOutage, fallback)
	r.OnOverload = cmp.Or(r.OnOverload, fallback)

	if !r.PolicyGiven["wait"] {
		r.Wait = cmp.Or(longestWait(r), defaultWait)
	}

	r.Redact = slices.Concat(r.Redact, digestedHeaders(r.KeyedBy.Key), r.Verifier.Credentials())
	r.ReplayHeaders = slices.Clone(r.ReplayHeaders)
	for i, name := range r.ReplayHeaders {
		r.ReplayHeaders[i] = textproto.CanonicalMIMEHeaderKey(name)
	}

	storesOnlySome := r.StoreRequests == config.RecordNone || r.StoreRequests == config.RecordFailed
	if storesOnlySome && r.OnUnknown == config.UnknownHold {
		r.StoreRequests = config.RecordUntilDone
	}
}

var headerName = regexp.MustCompile("^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,128}$")

// checkLists validates the policy settings that list headers or statuses.
func (l *loader) checkLists(prefix string, p *policySpec) {
	for i, name := range p.Redact {
		if !headerName.MatchString(name) {
			l.errorf(item(prefix+"redact", i), "must be a valid header name")
		}
	}
	for i, name := range p.ReplayHeaders {
		switch {
		case !headerName.MatchString(name):
			l.errorf(item(prefix+"replay_headers", i), "must be a valid header name")
		case neverReplayed(name):
			l.errorf(item(prefix+"replay_headers", i), "cannot be replayed, because this header is specific to one client, response or connection")
		}
	}
	l.unknownStatuses(prefix+"unknown_statuses", p.UnknownStatuses)
}

// neverReplayed reports whether a response header must never be replayed to another client.
// This covers cookies, credentials, per-message and per-connection headers, and oncegate's
// own headers.
func neverReplayed(name string) bool {
	name = strings.ToLower(name)
	switch name {
	case "set-cookie", "set-cookie2", "cookie", "authorization", "proxy-authorization", "www-authenticate", "proxy-authenticate",
		"authentication-info", "proxy-authentication-info", "x-csrf-token", "x-xsrf-token", "connection", "proxy-connection", "keep-alive", "te", "trailer",
		"transfer-encoding", "upgrade", "content-length", "date", "idempotent-replayed", "clear-site-data", "strict-transport-security", "alt-svc":
		return true
	}
	return strings.HasPrefix(name, "oncegate-") || strings.HasPrefix(name, "x-accel-")
}
