package health

import (
	"context"
	"path/filepath"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/internal/disk"
	"oncegate/lock"
	"oncegate/lock/store/continuity"
	"oncegate/lock/store/storecheck"
	"oncegate/telemetry/fleet"
)

// Facts are the observations from which Evaluate derives a Report.
type Facts struct {
	Now    time.Time
	Config *config.Config
	// StoreError is why the store cannot be used, or "" if it can. Unread is true if it has not
	// been read, so that the fields from Signals on may be empty.
	StoreError string
	Unread     bool
	// DiskFull is true if the store is a file, and its disk has almost no space left.
	DiskFull bool
	// UnsafeStore lists the unsafe settings of a store in which no replica has published its status.
	UnsafeStore storecheck.WeakError

	Replicas []fleet.Replica
	Signals  map[string]fleet.Signals // by the name of the route, queue or job scope
	Events   admin.Census             // the failed, unknown, held and dead events
	Inboxes  []admin.Inbox
	Queues   []admin.QueueStatus
	Loss     continuity.Loss // zero unless the store has recently lost data
	// ChannelErrors has one message for each failing notification channel.
	ChannelErrors []string
}

// gatherTimeout limits the duration of Gather. It is long because Gather may have to count
// many unfinished events. Detecting an unresponsive store does not take this long, because
// [admin.Service.Status] has a shorter timeout of its own.
const gatherTimeout = time.Minute

// minFree is the number of bytes below which a disk counts as full.
const minFree = 1 << 20

// Check returns the current health of all routes, queues and job scopes. If the store is down,
// the report lists the outage as a problem.
func Check(ctx context.Context, svc *admin.Service) *Report { return Evaluate(Gather(ctx, svc)) }

// StoreFailed reports whether the store is unreachable or unusable.
func (f *Facts) StoreFailed() bool { return f.StoreError != "" }

// FactsOf returns only what status shows. That is all there is if the store cannot be read.
func FactsOf(c *config.Config, status *admin.Status) *Facts {
	return &Facts{Now: time.Now(), Config: c, Replicas: status.Replicas, StoreError: status.StoreError, Unread: status.StoreUnreadable}
}

// Gather collects the observations that [Evaluate] needs, mostly from the store. It reads them
// even while the store rejects writes.
func Gather(ctx context.Context, svc *admin.Service) *Facts {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	status := svc.Status(ctx)
	f := FactsOf(svc.Settings(), status)
	if !f.Unread {
		if err := f.read(ctx, svc, status); err != nil {
			f.StoreError = err.Error()
			f.Unread = true
		}
	}
	if f.Config.Store.IsFile() {
		free, known, _ := disk.Free(filepath.Dir(f.Config.Store.Path)) // known is false after an error
		f.DiskFull = known && free < minFree
	}
	if checker, ok := svc.Store.(lock.Checker); ok && !f.StoreFailed() && len(f.running()) == 0 {
		// A replica writes nothing to a store that it finds unsafe, so it looks stopped.
		found, _ := checker.Check(ctx) // after an error, the replica is reported as stopped
		f.UnsafeStore = storecheck.Unaccepted(found, f.Config.Store.AcceptRisks)
	}
	f.Now = time.Now()
	return f
}

func (f *Facts) read(ctx context.Context, svc *admin.Service, status *admin.Status) (err error) {
	if f.Signals, err = svc.Signals(ctx); err != nil {
		return err
	}
	if err := f.dropJoinedStrangers(ctx, svc.Shared()); err != nil {
		return err
	}
	if f.Events, err = svc.Census(ctx); err != nil {
		return err
	}
	if f.Inboxes, err = svc.InboxesOn(ctx, status); err != nil {
		return err
	}
	if f.Queues, err = svc.QueuesOn(ctx, f.running()); err != nil {
		return err
	}
	if f.Loss, err = continuity.RecentLoss(ctx, svc.Store, svc.Namespace); err != nil {
		return err
	}
	notifications, err := svc.Shared().Notifications(ctx)
	f.ChannelErrors = notifications.Errors
	return err
}

// dropJoinedStrangers removes the sightings of replicas that turned out to use this store.
// f.Replicas lacks those that have stopped since.
func (f *Facts) dropJoinedStrangers(ctx context.Context, shared fleet.Registry) error {
	for name, s := range f.Signals {
		if time.Since(s.Stranger.At) >= strangerPeriod {
			continue
		}
		joined, err := shared.HasReplica(ctx, s.Stranger.Replica)
		if err != nil {
			return err
		}
		if joined {
			s.Stranger = fleet.Sighting{}
			f.Signals[name] = s
		}
	}
	return nil
}

// running returns the replicas that are up.
func (f *Facts) running() []fleet.Replica { return (&admin.Status{Replicas: f.Replicas}).Up() }
