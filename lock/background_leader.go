package lock

import (
	"context"
	"fmt"
	"time"
)

// LeaderScope is the scope of leader leases. No route may have it.
const LeaderScope = "oncegate:leader"

// A leaderLease is what the one replica holds that does a piece of background work: it is
// claimed and leased as an event is, and taken over when its holder is not heard
// of. It ends in released, never in unknown: all such work may be done twice.
// It belongs to one goroutine.
type leaderLease struct {
	store Store
	lease time.Duration
	rec   Record // as it stood last
	token Token
	// lost says that the store has forgotten a leader lease that was this replica's: it was
	// emptied, or is another one.
	lost bool
}

func newLeaderLease(store Store, namespace, name string, lease time.Duration) *leaderLease {
	return &leaderLease{
		store: store, lease: lease, token: NewToken(),
		rec: Record{Key: KeyOf(namespace, LeaderScope, name), Text: name, Role: RoleLeader},
	}
}

// claim takes the lease, or keeps it, and reports whether it is this
// replica's for a lease from the call on.
func (d *leaderLease) claim(ctx context.Context) (bool, error) {
	if d.rec.Token != d.token || d.rec.State != StateRunning || d.rec.Newer() {
		records, err := d.store.Read(ctx, []Key{d.rec.Key})
		if err != nil {
			return false, fmt.Errorf("leader lease %s: %w", d.rec.Text, err)
		}
		if r := &records[0]; r.Newer() || r.State == StateRunning && r.Lease > 0 && r.Token != d.token {
			return false, nil
		}
		d.took(&records[0])
	}
	return d.write(ctx, StateRunning)
}

// give lets another replica take the lease at once.
func (d *leaderLease) give(ctx context.Context) error {
	if d.rec.Token == (Token{}) && d.rec.Exists() { // a write was cut short, and may have been made
		records, err := d.store.Read(ctx, []Key{d.rec.Key})
		if err != nil {
			return fmt.Errorf("leader lease %s: %w", d.rec.Text, err)
		}
		d.took(&records[0])
	}
	if d.rec.Token != d.token || d.rec.State != StateRunning || d.rec.Newer() {
		return nil
	}
	_, err := d.write(ctx, StateReleased)
	return err
}

// write makes the lease this replica's, or gives it back, on the version known.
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
		d.rec.Token = Token{} // read again
		return false, fmt.Errorf("leader lease %s: %w", d.rec.Text, err)
	}
	d.lost = d.rec.Exists() && d.rec.Token == d.token && d.rec.State == StateRunning && !results[0].Standing.Exists()
	d.took(&results[0].Standing)
	return results[0].Applied(change), nil
}

// took takes over what stands, which may be nothing.
func (d *leaderLease) took(r *Record) {
	if r.Exists() {
		d.rec = *r
		return
	}
	d.rec = Record{Key: d.rec.Key, Text: d.rec.Text, Role: RoleLeader}
}
