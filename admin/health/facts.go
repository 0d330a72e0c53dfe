package health

import (
	"context"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// Facts are the observations from which Evaluate derives a Report.
type Facts struct {
	Now    time.Time
	Config *config.Config
	// StoreFailed is true if the store cannot be used. The fields below may then be empty.
	StoreFailed bool

	Replicas []fleet.Replica
	Signals  map[string]fleet.Signals // by the name of the route, queue or job scope
	Off      map[string]*fleet.Note   // the routes that an operator has switched off
	Events   []admin.Group            // the failed, unknown, held and dead events
	Inboxes  []admin.Inbox
	Queues   []admin.QueueStatus
	// ChannelErrors has one message for each failing notification channel.
	ChannelErrors []string
}

// gatherTimeout allows for counting a large number of unfinished events. A store that does
// not respond at all is detected within seconds, by [admin.Service.Status].
const gatherTimeout = time.Minute

// Check returns the current health. It works even when the store is down.
func Check(ctx context.Context, svc *admin.Service) *Report { return Evaluate(Gather(ctx, svc)) }

// Gather reads the facts from the store. It sets Facts.StoreFailed if a query fails.
func Gather(ctx context.Context, svc *admin.Service) *Facts {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	status := svc.Status(ctx)
	f := &Facts{Config: svc.Settings(), Replicas: status.Replicas}
	// A store may serve reads although it is full or unsafe. Only a replica notices that.
	unusable := slices.ContainsFunc(status.Up(), func(r fleet.Replica) bool {
		return r.StoreUnusable && (status.Replica == "" || r.ID == status.Replica)
	})
	f.StoreFailed = status.StoreError != "" || unusable || f.read(ctx, svc) != nil
	f.Now = time.Now()
	return f
}

func (f *Facts) read(ctx context.Context, svc *admin.Service) (err error) {
	if f.Signals, err = svc.Signals(ctx); err != nil {
		return err
	}
	if f.Off, err = svc.Shared().Notes(ctx, fleet.Off, svc.RouteNames()); err != nil {
		return err
	}
	if f.Events, err = svc.Groups(ctx, admin.StatusFailed, admin.StatusUnknown, admin.StatusHeld, admin.StatusDead); err != nil {
		return err
	}
	if f.Inboxes, err = svc.Inboxes(ctx); err != nil {
		return err
	}
	if f.Queues, err = svc.Queues(ctx); err != nil {
		return err
	}
	notifications, err := svc.Shared().Notifications(ctx)
	f.ChannelErrors = notifications.Errors
	return err
}

// running returns the replicas that are up.
func (f *Facts) running() []fleet.Replica { return (&admin.Status{Replicas: f.Replicas}).Up() }
