package health

import (
	"maps"
	"net/url"
	"slices"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

// addDoubts adds warnings about the recent events that a person should check in the app, although
// nothing is left to repair in oncegate.
func (f *Facts) addDoubts(r *Route) {
	add := func(t *fleet.Tally, p Problem) {
		if !t.Active(f.Now) {
			return
		}
		p.Warning = true
		p.Notify = p.Kind != KindUnlocked // a short deploy can leave locks behind
		p.Count = t.Count
		p.Since = &t.First
		p.Events = t.Keys
		p.Reason += ": " + display.Count(t.Count, "time", "times") + " since " + display.UTC(t.First) + "."
		if len(t.Keys) > 0 {
			latest := lock.KeyOf(f.Config.Namespace, r.Scope, t.Keys[len(t.Keys)-1])
			p.Page = "/event?" + url.Values{"scope": {r.Scope}, "digest": {latest.Digest.String()}}.Encode()
		}
		r.Problems = append(r.Problems, p)
	}
	s := f.Signals[r.Name]
	// An inbox event may have arrived days before it ran again.
	const arrivedWithin = "7d"
	add(&s.Reruns, Problem{
		Kind: KindReruns, Reason: "Events ran again after an unknown outcome",
		Command:  "oncegate events list --scope " + r.Scope + " --may-have-effect " + admin.EffectTwice + " --since " + arrivedWithin,
		NextStep: "Check each in the app. The retry may have repeated a step, or found the order paid and skipped the rest, such as a mail.",
		Page:     "/events?" + url.Values{"scope": {r.Scope}, "may_have_effect": {admin.EffectTwice}, "from": {arrivedWithin}}.Encode(),
	})
	add(&s.Exceptions, Problem{
		Kind: KindException, Reason: "The app responded with a success although its handler threw an exception (" + s.Exceptions.Detail + ")",
		NextStep: "These events count as done. Check each with `oncegate events show KEY`. To run one again, use `oncegate events retry KEY`, " +
			"and resend it from the provider if its request is not stored.",
	})
	for _, target := range slices.Sorted(maps.Keys(s.Swallowed)) {
		t := s.Swallowed[target]
		add(&t, Problem{
			Kind: KindSwallowed, Subject: target, Reason: "The app responded with a success after a step failed, namely " + t.Detail,
			NextStep: "These events are done. Check that step for each, and finish it by hand. Running an event again would repeat its other steps.",
		})
	}
	add(&s.Unlocked, Problem{
		Kind: KindUnlocked, Reason: "Events stopped waiting for their object lock, and ran while another request held it",
		NextStep: "Check the app for duplicate effects. If the handler is slow, set `mode: inbox`, in which events always wait for each other.",
	})
	add(&s.Mismatches, Problem{
		Kind: KindMismatch, Reason: "A duplicate's body differed from the first delivery's",
		NextStep: "Compare each event with the provider's copy. If different events share a key, change the route's `key`.",
	})
}
