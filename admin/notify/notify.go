// Package notify tells people about the failures in a [health.Report], by email, Slack or a
// generic webhook.
//
// Each replica has a [Notifier]. The one that has a lease in the store sends the messages,
// and saves there what each channel has been told. Two failures cannot be reported that way,
// so their state is kept in local files. A store outage is reported by each replica that it
// affects, and a stopped oncegate by a separate process that calls [External].
//
// A message is recorded after it is sent, so a crash can repeat a message but not lose it.
package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

const (
	failureDelay  = 10 * time.Second
	recoveryDelay = 30 * time.Second
	// standbyDelay replaces failureDelay for a store outage on replicas that did not have the
	// lease. They cannot tell whether the replica that had it has reported the outage.
	standbyDelay = time.Minute

	storeTimeout = 10 * time.Second
	// lease covers reading the state, sending, and saving the state.
	lease = 3*storeTimeout + sendTimeout

	outageFile   = "notified-store.json"
	externalFile = "notified-stopped.json"
)

// A Notifier sends one replica's notifications. It is not safe for concurrent use.
type Notifier struct {
	registry fleet.Registry
	replica  string
	log      *slog.Logger
	send     sendFunc

	leased  bool // this replica had the lease when the store last responded
	standby bool // another replica had the lease then
	// The latest states are also kept in memory, so that a full store or disk does not cause
	// repeated messages.
	shared, outage fleet.Notifications
}

// New returns a Notifier for the replica with the given ID.
func New(registry fleet.Registry, replica string, log *slog.Logger) *Notifier {
	return &Notifier{registry: registry, replica: replica, log: log, send: send}
}

// Update sends the messages that are due, given the current health. Call it every few
// seconds. It logs errors, and retries in later calls.
func (n *Notifier) Update(ctx context.Context, c *config.Config, report *health.Report) {
	if len(c.Notify) == 0 {
		return
	}
	outage := failuresOf(report, health.KindStore)
	err := n.updateOutage(ctx, c, outage)
	// During an outage the report is incomplete, so other failures would seem to have ended.
	if len(outage) == 0 {
		err = errors.Join(err, n.updateShared(ctx, c, report.Failures()))
	}
	if err != nil && ctx.Err() == nil {
		n.log.Warn("could not send or record a notification; will retry", "error", err)
	}
}

func (n *Notifier) updateOutage(ctx context.Context, c *config.Config, outage []health.Problem) (err error) {
	wait := delays{failureDelay, recoveryDelay}
	if n.standby {
		wait.failure = standbyDelay
	}
	before := n.outage
	if before.Revision == 0 {
		before = readState(c.StateDir, outageFile)
	}
	n.outage, err = round{c, outage, wait, n.send}.run(ctx, before)
	if n.outage.Revision != before.Revision {
		err = errors.Join(err, writeState(c.StateDir, outageFile, n.outage))
	}
	return err
}

func (n *Notifier) updateShared(ctx context.Context, c *config.Config, failures []health.Problem) error {
	saved, err := n.acquire(ctx)
	if err != nil || !n.leased {
		return err
	}
	if saved.Revision >= n.shared.Revision {
		n.shared = saved
	}
	n.shared, err = round{c, failures, delays{failureDelay, recoveryDelay}, n.send}.run(ctx, n.shared)
	if n.shared.Revision == saved.Revision {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return errors.Join(err, n.registry.SaveNotifications(ctx, n.shared))
}

// acquire tries to take or renew the lease. If it succeeds, it returns the saved state.
func (n *Notifier) acquire(ctx context.Context) (fleet.Notifications, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	leased, err := n.registry.LeaseNotifier(ctx, n.replica, lease)
	if err != nil {
		return fleet.Notifications{}, err
	}
	n.leased, n.standby = leased, !leased
	if !leased {
		n.shared = fleet.Notifications{}
		return n.shared, nil
	}
	return n.registry.Notifications(ctx)
}

// Release shortens this replica's lease, so that another replica can take over promptly.
func (n *Notifier) Release(ctx context.Context) {
	if n.leased {
		_, _ = n.registry.LeaseNotifier(ctx, n.replica, time.Second) // otherwise the lease just expires later
	}
}

// External reports that oncegate has stopped, or that it is running again. It is for a check
// that runs regularly outside oncegate. It ignores all other failures, because a running
// oncegate reports those itself.
func External(ctx context.Context, c *config.Config, report *health.Report) error {
	before := readState(c.StateDir, externalFile)
	after, err := round{c, failuresOf(report, health.KindStopped), delays{}, send}.run(ctx, before)
	if after.Revision != before.Revision {
		err = errors.Join(err, writeState(c.StateDir, externalFile, after))
	}
	if err != nil {
		return fmt.Errorf("could not send or record a notification: %w", err)
	}
	return nil
}

func failuresOf(report *health.Report, kind health.Kind) []health.Problem {
	return slices.DeleteFunc(report.Failures(), func(p health.Problem) bool { return p.Kind != kind })
}
