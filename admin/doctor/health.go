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
	ctx, cancel := context.WithTimeout(ctx, 6*o.Timeout) // counting a large inbox is slow
	defer cancel()
	service := &admin.Service{Store: o.Store, Catalog: o.Store, Namespace: o.Config.Namespace, Config: func() *config.Config { return o.Config }}
	inboxes, err := service.Inboxes(ctx)
	if err != nil {
		r.add("inbox", "-", Skipped, "cannot count the events: "+err.Error(), "")
	}
	for i := range inboxes {
		r.inbox(&inboxes[i])
	}
}

func (r *Report) inbox(in *admin.Inbox) {
	problems := display.InboxProblems(in)
	for _, t := range problems {
		verdict := Warning
		if t.Urgent {
			verdict = Error
		}
		r.add("inbox", in.Scope, verdict, t.Text, t.Advice)
	}
	if in.Dead > 0 {
		r.add("inbox", in.Scope, Warning, display.Count(int(in.Dead), "event is", "events are")+" dead and will not be retried automatically", "oncegate events list --status dead")
	} else if problems == nil {
		r.add("inbox", in.Scope, OK, fmt.Sprintf("%s stored and not done; %d %% full", display.Count(int(in.Events), "event is", "events are"), in.Full), "")
	}
}
