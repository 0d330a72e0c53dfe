package document

import (
	"context"
	"errors"
	"fmt"
	"time"

	"oncegate/lock"
)

// A Leader elects the replica that does a piece of background work. Another replica can take
// over as soon as the lease expires, because background work, unlike an event, is safe to
// repeat. A Leader is not safe for concurrent use.
type Leader struct {
	store Store
	own   term
	doc   *Document[term]
	lost  bool
}

// A term is the value of a leader's document. It ends when the document is as old as Lease.
// The document itself never expires.
type term struct {
	Holder lock.Token
	Lease  time.Duration
}

// NewLeader returns a candidate in the named election.
func NewLeader(s Store, namespace, name string, lease time.Duration) *Leader {
	return &Leader{store: s, own: term{lock.NewToken(), lease}, doc: New[term](namespace, Shared, name)}
}

// Claim acquires or renews the lease. If it returns true, this replica is the leader for one
// lease duration from the start of the call. After an error, the lease may have been written, but the
// replica must not act as the leader.
func (l *Leader) Claim(ctx context.Context) (bool, error) {
	existed := l.doc.Exists()
	l.lost = false
	err := Read(ctx, l.store, l.doc)
	if err == nil {
		l.lost = existed && !l.doc.Exists()
		if l.doc.Value != l.own && l.doc.Age < l.doc.Value.Lease {
			return false, nil
		}
		l.doc.Value = l.own
		err = Write(ctx, l.store, l.doc)
	}
	return err == nil, l.failure(err)
}

// Lost reports whether the last call of Claim found that the lease had disappeared, whichever
// replica held it. That means that the store was emptied or replaced. Only the first candidate to
// look is sure to notice, because it creates a new lease.
func (l *Leader) Lost() bool { return l.lost }

// Resign releases the lease, if this replica has it, so that another replica can acquire it
// immediately. After an error, the lease has either been released or will expire.
func (l *Leader) Resign(ctx context.Context) error {
	if l.doc.Value != l.own {
		return nil
	}
	// The last write may have failed and still have been applied, so read the current version.
	err := Read(ctx, l.store, l.doc)
	if err == nil && l.doc.Value == l.own {
		l.doc.Value = term{}
		err = Write(ctx, l.store, l.doc)
	}
	return l.failure(err)
}

// failure returns err with context, or nil if err only means that another replica leads.
func (l *Leader) failure(err error) error {
	if err == nil || errors.Is(err, ErrConflict) || errors.Is(err, lock.ErrNewer) {
		return nil
	}
	return fmt.Errorf("leader lease %s: %w", l.doc.Name, err)
}
