package lock

import (
	"context"
	"fmt"
	"time"
)

// LeaderScope is the reserved scope of leader leases.
const LeaderScope = "oncegate:leader"

// A leaderLease elects the replica that does a piece of background work. Another replica can
// take over as soon as the lease expires, because background work, unlike an event, is safe
// to repeat. A leaderLease is not safe for concurrent use.
type leaderLease struct {
	store Store
	lease time.Duration
	rec   Record // as last seen in the store
	token Token
	// lost is true if the record disappeared while this replica held the lease. This means
	// that the store was emptied or replaced.
	lost bool
}

func newLeaderLease(store Store, namespace, name string, lease time.Duration) *leaderLease {
	return &leaderLease{
		store: store, lease: lease, token: NewToken(),
		rec: Record{Key: KeyOf(namespace, LeaderScope, name), Text: name, Role: RoleLeader},
	}
}

// claim acquires or renews the lease. If it returns true, this replica is the leader for one
// lease duration from the start of the call.
func (d *leaderLease) claim(ctx context.Context) (bool, error) {
	if d.rec.Token != d.token || d.rec.State != StateRunning || d.rec.Newer() {
		records, err := d.store.Read(ctx, []Key{d.rec.Key})
		if err != nil {
			return false, fmt.Errorf("leader lease %s: %w", d.rec.Text, err)
		}
		if r := &records[0]; r.Newer() || r.State == StateRunning && r.Lease > 0 && r.Token != d.token {
			return false, nil
		}
		d.remember(&records[0])
	}
	return d.write(ctx, StateRunning)
}

// resign releases the lease so that another replica can acquire it immediately.
func (d *leaderLease) resign(ctx context.Context) error {
	// The last write failed but may have been applied, so read the record again.
	if d.rec.Token == (Token{}) && d.rec.Exists() {
		records, err := d.store.Read(ctx, []Key{d.rec.Key})
		if err != nil {
			return fmt.Errorf("leader lease %s: %w", d.rec.Text, err)
		}
		d.remember(&records[0])
	}
	if d.rec.Token != d.token || d.rec.State != StateRunning || d.rec.Newer() {
		return nil
	}
	_, err := d.write(ctx, StateReleased)
	return err
}

// write sets the lease to state s if the record is unchanged since it was last seen.
func (d *leaderLease) write(ctx context.Context, s State) (bool, error) {
	next := d.rec
	next.Version, next.Token, next.State, next.Reason = NewVersion(), d.token, s, ReasonLeader
	next.Lease, next.RunsUntil, next.Retain = d.lease, 0, 0
	if s == StateReleased {
		next.Lease, next.Retain = 0, 24*time.Hour
	}
	if d.rec.Token != d.token {
		next.Attempt++
	}
	change := Change{Expect: d.rec.Version, Next: next}
	results, err := d.store.Apply(ctx, []Change{change})
	if err == nil {
		err = results[0].Err
	}
	if err != nil {
		d.rec.Token = Token{} // forces a read on the next call
		return false, fmt.Errorf("leader lease %s: %w", d.rec.Text, err)
	}
	d.lost = d.rec.Exists() && d.rec.Token == d.token && d.rec.State == StateRunning && !results[0].Current.Exists()
	d.remember(&results[0].Current)
	return results[0].Applied(change), nil
}

// remember saves r, which may be absent, as the last seen record.
func (d *leaderLease) remember(r *Record) {
	if r.Exists() {
		d.rec = *r
		return
	}
	d.rec = Record{Key: d.rec.Key, Text: d.rec.Text, Role: RoleLeader}
}
