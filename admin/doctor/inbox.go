package doctor

import (
	"context"
	"fmt"
	"slices"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
)

// inboxes checks the backlog of each inbox, if the store is reachable.
func (r *Report) inboxes(ctx context.Context, o Options) {
	if o.Store == nil || !slices.ContainsFunc(*r, func(f Finding) bool { return f.What == "store" && f.Verdict == OK }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 6*o.Timeout) // a backlog is counted
	defer cancel()
	service := &admin.Service{Store: o.Store, Catalog: o.Store, Namespace: o.Config.Namespace, Config: func() *config.Config { return o.Config }}
	inboxes, err := service.Inboxes(ctx)
	if err != nil {
		r.add("inbox", "-", Skipped, "it can't be counted: "+err.Error(), "")
	}
	for i := range inboxes {
		r.inbox(&inboxes[i])
	}
}

func (r *Report) inbox(in *admin.Inbox) {
	troubles := display.InboxTroubles(in)
	for _, t := range troubles {
		verdict := Warning
		if t.Urgent {
			verdict = Fault
		}
		r.add("inbox", in.Scope, verdict, t.Text, t.Advice)
	}
	if in.Dead > 0 {
		r.add("inbox", in.Scope, Warning, display.Count(int(in.Dead), "event is", "events are")+" dead: acknowledged, and given up", "oncegate claims ls --state dead")
	} else if troubles == nil {
		r.add("inbox", in.Scope, OK, fmt.Sprintf("%s stored and not done; %d %% full", display.Count(int(in.Events), "event is", "events are"), in.Full), "")
	}
}
