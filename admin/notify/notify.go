// Package notify tells people about the failures in a [health.Report], by email, Slack or a
// generic webhook.
//
// Each replica has a [Notifier]. The replicas compete for a lease in the store, and only the
// holder sends messages. The holder records the sent messages in the store, so that the next
// holder does not repeat them.
//
// Two failures cannot be reported through the lease. A store outage is reported by the
// last holder and, if it lasts, by each replica that it affects. A stopped oncegate is reported by
// a separate process that calls [External]. Messages about these two failures are recorded in
// local files.
//
// A message is recorded after it is sent, so a crash can repeat a message but not lose it.
package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

const (
	failureDelay  = 10 * time.Second
	recoveryDelay = 30 * time.Second
	// quietPeriod covers an outage of five minutes, and the time needed to notice its end.
	quietPeriod = 7 * time.Minute

	storeTimeout = 10 * time.Second
	// lease is how long a replica has the sole right to send notifications. It is long enough
	// to read the notification history from the store, send the messages and save the history.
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

	leased  bool // this replica held the lease for sending when the store last responded
	standby bool // another replica held the lease for sending when the store last responded
	// several is true if the site had several servers when the store last responded.
	several bool
	// lastOutage is when this replica last found the store unusable.
	lastOutage time.Time
	// shared and outage are in-memory copies of the records of sent messages. outage covers store
	// outages, and is saved in a local file. shared covers the other failures, and is saved in the
	// store. If saving fails, these copies prevent repeated messages.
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
	if err := n.update(ctx, c, report); err != nil && ctx.Err() == nil {
		n.log.Warn("could not send or record a notification; will retry", "error", err)
	}
}

func (n *Notifier) update(ctx context.Context, c *config.Config, report *health.Report) error {
	// During a store outage, the report lacks the failures that are read from the store, such
	// as held events. They must not be announced as resolved.
	r := round{config: c, failures: failuresOf(report, health.KindStore), outageOnly: true, send: n.send}
	r.wait = delays{failure: failureDelay, recovery: recoveryDelay, quiet: quietPeriod}
	if len(r.failures) == 0 {
		n.several = len(report.Servers) > 1
	}
	if n.several {
		r.server = hostName()
	}
	if len(r.failures) > 0 {
		n.lastOutage = time.Now()
		if n.standby {
			// Leave a short outage to the replica that held the lease. Every replica reports a
			// longer one, because without the store it cannot tell whether another has done so.
			r.wait.failure = quietPeriod
		}
		return n.run(ctx, r)
	}
	if n.standby && time.Since(n.lastOutage) < lease {
		// Let the replica that reported the outage renew its lease, so that one message reports
		// both the recovery and the failures that remain.
		return n.run(ctx, r)
	}
	saved, err := n.acquire(ctx)
	if err != nil || !n.leased {
		return errors.Join(err, n.run(ctx, r))
	}
	if saved.Revision >= n.shared.Revision {
		n.shared = saved
	}
	r.outageOnly = false
	r.server = ""
	r.failures = report.Notifiable()
	r.all = report.AllProblems()
	for i := range r.failures {
		r.failures[i].Events = nil // event keys must reach neither the channels nor the history
	}
	err = n.run(ctx, r)
	if n.shared.Revision == saved.Revision {
		return err
	}
	// Save during a shutdown too. Otherwise the next sender would never report the recovery.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	return errors.Join(err, n.registry.SaveNotifications(ctx, n.shared))
}

// run sends the messages that are due according to n.shared and n.outage together. It updates
// both, and saves n.outage.
func (n *Notifier) run(ctx context.Context, r round) error {
	before := n.outage
	if before.Revision == 0 {
		before = readState(r.config.StateDir, outageFile)
	}
	states := decodeStates(n.shared)
	states.addOutage(decodeStates(before))
	states, err := r.run(ctx, states)
	n.outage = states.takeOutage().encode(before)
	if n.leased {
		n.shared = states.encode(n.shared)
	}
	if n.outage.Revision != before.Revision {
		err = errors.Join(err, writeState(r.config.StateDir, outageFile, n.outage))
	}
	return err
}

// acquire tries to take or renew the lease that makes this replica the sender of
// notifications, and sets n.leased accordingly. If this replica has the lease, acquire returns
// the notification history from the store.
func (n *Notifier) acquire(ctx context.Context) (fleet.Notifications, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	leased, err := n.registry.LeaseNotifier(ctx, n.replica, lease)
	if err != nil {
		return fleet.Notifications{}, err
	}
	n.leased = leased
	n.standby = !leased
	if !leased {
		n.shared = fleet.Notifications{}
		return n.shared, nil
	}
	return n.registry.Notifications(ctx)
}

// Standby reports whether another replica was sending the notifications when the store last
// responded. Update can then be called less often.
func (n *Notifier) Standby() bool { return n.standby }

// Release shortens this replica's lease for sending notifications to one second, so that
// another replica can take over promptly.
func (n *Notifier) Release(ctx context.Context) {
	if n.leased {
		_, _ = n.registry.LeaseNotifier(ctx, n.replica, time.Second) // after an error, the lease expires at its normal time
	}
}

// External sends a notification if report shows that oncegate has stopped, or is running
// again. A separate process must call it regularly, because a stopped oncegate cannot report
// itself. It also reports changes to the nginx site and the app, which the service cannot read.
// External ignores all other failures, which a running oncegate reports.
func External(ctx context.Context, c *config.Config, report *health.Report) error {
	before := readState(c.StateDir, externalFile)
	r := round{config: c, failures: failuresOf(report, health.KindStopped, health.KindSite), send: send}
	if !c.Store.IsFile() { // a stopped oncegate cannot tell whether other servers share its store
		r.server = hostName()
	}
	states, err := r.run(ctx, decodeStates(before))
	after := states.encode(before)
	if after.Revision != before.Revision {
		err = errors.Join(err, writeState(c.StateDir, externalFile, after))
	}
	if err != nil {
		return fmt.Errorf("could not send or record a notification: %w", err)
	}
	return nil
}

// hostName returns this server's name, or "" if it is not known.
func hostName() string {
	host, _ := os.Hostname()
	return host
}

func failuresOf(report *health.Report, kinds ...health.Kind) []health.Problem {
	return slices.DeleteFunc(report.Notifiable(), func(p health.Problem) bool { return !slices.Contains(kinds, p.Kind) })
}
