package doctor

import (
	"context"
	"fmt"
	"slices"

	"oncegate/admin"
	"oncegate/admin/wording"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// fleet looks at what replicas have left in a store that answers.
func (r *Report) fleet(ctx context.Context, o Options) {
	if o.Store == nil || !slices.ContainsFunc(*r, func(f Finding) bool { return f.What == "store" && f.Verdict == OK }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 6*o.Timeout) // a backlog is counted
	defer cancel()
	desk := &admin.Desk{Store: o.Store, Catalog: o.Store, Namespace: o.Config.Namespace, Config: func() *config.Config { return o.Config }}
	r.replicas(o.Config, desk.Status(ctx))
	inboxes, err := desk.Inboxes(ctx)
	if err != nil {
		r.add("inbox", "-", Skipped, "it can't be counted: "+err.Error(), "")
	}
	for i := range inboxes {
		r.inbox(&inboxes[i])
	}
}

func (r *Report) inbox(in *admin.Inbox) {
	troubles := wording.InboxTroubles(in)
	for _, t := range troubles {
		verdict := Warning
		if t.Urgent {
			verdict = Fault
		}
		r.add("inbox", in.Scope, verdict, t.Text, t.Advice)
	}
	if in.Dead > 0 {
		r.add("inbox", in.Scope, Warning, wording.Count(int(in.Dead), "event is", "events are")+" dead: acknowledged, and given up", "oncegate claims ls --state dead")
	} else if troubles == nil {
		r.add("inbox", in.Scope, OK, fmt.Sprintf("%s stored and not done; %d %% full", wording.Count(int(in.Events), "event is", "events are"), in.Full), "")
	}
}

// replicas names those whose release lacks something that the configuration relies on.
func (r *Report) replicas(c *config.Config, s *admin.Status) {
	if s.StoreError != "" {
		r.add("replica", "-", Skipped, "they can't be listed: "+s.StoreError, "")
	}
	turns := slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool { return r.Ordering != nil && r.Ordering.Turn != nil })
	inbox := slices.ContainsFunc(c.Routes, func(r *config.Route) bool { return r.Inbox.On })
	for _, replica := range s.Up() {
		older := "its release, " + replica.Version + ", "
		if turns && !slices.Contains(replica.Features, fleet.FeatureTurns) {
			r.add("replica", replica.Host, Warning, older+"takes no turns: events of one object may run at the same time", "upgrade it")
		}
		if inbox && !slices.Contains(replica.Features, fleet.FeatureInbox) {
			r.add("replica", replica.Host, Warning, older+"has no inbox: it sends new events straight to the app, and leaves stored ones alone", "upgrade it")
		}
	}
}
