package config

import "oncegate/keyextract"

// compileBatch sets the route's batch handling and rejects settings that do not work with
// batches.
func (l *loader) compileBatch(field string, spec routeSpec, p policy, rules keyextract.Spec, r *Route) {
	l.oneOf(field+".batch", spec.Batch, "whole", "split")
	r.Batches = rules.Each != ""
	if r.Batches && len(rules.SecondaryKey) > 0 {
		l.errorf(field+".secondary_key", "cannot be combined with each, because a batch contains several events")
	}
	if action := value(p.OnMismatch); r.Batches && (action == "reject" || action == "run") && !l.hasError(field+".on_mismatch") {
		l.errorf(field+".on_mismatch", "%s cannot be combined with each, because a provider may resend the same event in "+
			"a different batch; set on_mismatch: replay on this route", action)
	}
	if value(spec.Batch) != "split" || r.Rules == nil {
		return
	}
	if err := r.Rules.CanSplit(); err != nil {
		l.errorf(field+".batch", "cannot be split: %s", err)
		return
	}
	r.SplitBatches = true
}
