package configfile

import (
	"reflect"
	"slices"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
)

// inboxAdvice returns the advice for a problem that an inbox solves. It is only the alternative if
// the provider needs the app's own response.
func inboxAdvice(r *config.Route, alternative string) string {
	if value(r.Preset).NeedsAppResponse {
		return alternative
	}
	if r.Batches {
		return "use mode: inbox, which large batches bypass, or " + alternative
	}
	return "use mode: inbox, or " + alternative
}

// checkRetryWindow warns if one attempt without a response can use up the provider's retries.
func (l *loader) checkRetryWindow(field string, r *config.Route) {
	if r.Handling != config.HandleDirect || !r.RetriesEndEarly() {
		return
	}
	l.warn(field+".provider", "stops retrying after %s, but an event that gets no response cannot run again for %s (app_limit); %s",
		readable(r.RetriesFor), readable(r.AppLimit), inboxAdvice(r, "retry such events yourself"))
}

// checkUntestedSignature warns if a route relies on a preset's untested signature scheme.
func (l *loader) checkUntestedSignature(field string, spec routeSpec, r *config.Route) {
	usesPresetScheme := r.Preset != nil && spec.Verify.Kind == 0
	if usesPresetScheme && r.Handling != config.HandleOff && r.Preset.SignatureUntested() {
		l.warn(field+".provider", "%s", provider.UntestedAdvice)
	}
}

// checkNotificationKey rejects an event key on a preset with run: latest, if that key would be the
// same for every change to an object.
func (l *loader) checkNotificationKey(field string, spec routeSpec, preset provider.Preset) {
	if preset.Run != "latest" || runOf(spec, &preset) != config.RunEach {
		return
	}
	// An unsigned notification can only name its object, and so can one whose whole body is
	// the object's name. No key tells two of those apart.
	unsigned := slices.ContainsFunc(preset.Verify, func(s verify.Spec) bool { return s.None })
	bodyIsName := reflect.DeepEqual(preset.Lock, []keyextract.Case{{Key: []keyextract.Selector{{Digest: "body"}}}})
	keyIsName := len(spec.Key) == 1 && spec.Key[0].JSON != "" && spec.Key[0].JSON == preset.Tags["object"].JSON
	if unsigned || bodyIsName || keyIsName {
		l.errorf(field+".key", "would be the same for every change that %s reports about an object, so all but the first change would be lost; "+
			"remove key and run from this route", preset.Title)
	}
}

// checkUnusedSettings warns about an enforced route's own settings that its other settings make
// ineffective. Inherited settings are not reported, because they may be meant for other routes.
func (l *loader) checkUnusedSettings(field string, spec routeSpec, r *config.Route) {
	if !r.Enforced() {
		return
	}
	unused := func(reason string, names ...string) {
		for _, name := range names {
			if s, _ := findSetting(&spec, name); spec.has(s) {
				l.warn(field+"."+name, "has no effect %s; remove it", reason)
			}
		}
	}
	if r.Run == config.RunLatest {
		unused("with run: latest, which uses no event keys", "on_mismatch", "on_missing_key")
	}
	switch {
	case r.Run == config.RunTurns:
		unused("with run: turns, which forwards every request and stores none", "on_mismatch", "on_missing_key", "on_store_outage", "on_overload",
			"on_unknown", "max_unknown_attempts", "store_requests", "replay_headers", "wait", "success", "tags", "accept_urls", "content_types")
	case r.Run == config.RunLatest && r.Handling == config.HandleDirect:
		unused("with run: latest, which runs every notification and stores none",
			"on_unknown", "max_unknown_attempts", "store_requests", "replay_headers")
	case r.OnUnknown == config.UnknownHold:
		unused("with on_unknown: hold", "max_unknown_attempts")
	}
	if r.Handling != config.HandleInbox {
		unused("on new events without mode: inbox", "delay", "concurrency", "rate", "schedule", "give_up_after", "backlog", "app_checks_time")
	}
	if r.Inbox.Order != config.OrderArrival {
		unused("without order: arrival", "unblock_after")
	}
	if !r.Agent.On() {
		unused("without the agent", "ignore_tables")
	}
}
