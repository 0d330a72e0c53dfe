package config

import "oncegate/provider"

// whenVerified is the mode's word for a route that is enforced, and lets pass what
// it can't claim: see Route.WhenVerified.
const whenVerified = "when-verified"

// ModeName is the route's mode as a configuration writes it.
func (r *Route) ModeName() string {
	if r.WhenVerified {
		return whenVerified
	}
	if r.Inbox.On {
		return inboxMode
	}
	return string(r.Mode)
}

func (l *loader) setMode(field string, spec routeSpec, preset *provider.Preset, r *Route) {
	r.Mode = l.mode(field, spec, value(preset), r.Payments)
	switch r.Mode {
	case whenVerified:
		r.Mode, r.WhenVerified = ModeEnforce, true
	case inboxMode:
		r.Mode, r.Inbox.On = ModeEnforce, true
	}
}

// mode is the route's own word; else, of the preset's and the top level's, the one
// that does less. Nothing but the route itself opens a route about payments to what
// is unsigned.
func (l *loader) mode(field string, spec routeSpec, preset provider.Preset, payments bool) Mode {
	top := Mode(value(l.top.Mode))
	switch {
	case spec.Mode != nil:
		return Mode(*spec.Mode)
	case top != ModeEnforce && top != inboxMode && top != whenVerified:
		return top
	case preset.Mode == string(ModeObserve):
		l.warn(field+".provider", "is observed and not enforced (%s); mode: enforce on the route insists", preset.ObserveWhy)
		return ModeObserve
	case top != whenVerified && preset.Mode != whenVerified:
		return top
	case payments:
		l.warn(field+".provider", "is about payments and stays enforced: mode: when-verified, under which a stranger gets in by sending no signature, holds only where the route says it itself")
		return ModeEnforce
	}
	return whenVerified
}

// completeWhenVerified sets what follows from that mode, and says what it costs.
func (l *loader) completeWhenVerified(field string, spec routeSpec, r *Route) {
	switch {
	case !r.WhenVerified:
	case r.Verifier != nil:
		r.OnMissingKey = Fallback(or(spec.OnMissingKey, "forward"))
		l.warn(field+".mode", "when-verified: a stranger gets in by sending no signature, so the app must check who sends; say mode: enforce once every delivery comes signed")
	case spec.Mode != nil && !l.faulty(field):
		l.fault(field+".mode", "when-verified claims what verifies, and this route verifies nothing; say how under verify, or use mode: observe")
	default:
		r.WhenVerified = false // everybody gets in as it is
	}
}
