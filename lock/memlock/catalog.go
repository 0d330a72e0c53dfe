package memlock

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/recordsort"
)

// List implements lock.Catalog.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	done, err := s.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	start := lock.Key{Namespace: f.Namespace, Scope: after.Scope, Digest: after.Digest}
	entries, now := s.all(f.Namespace)
	var records []lock.Record
	for _, e := range entries {
		if len(records) == limit && !f.Newest {
			break
		}
		if e.expired(now) || after != (lock.Cursor{}) && compare(e.record.Key, start) <= 0 {
			continue
		}
		if r := e.publish(now); matches(&r, &f) {
			r.Clock = time.Duration(now) * time.Microsecond
			records = append(records, r)
		}
	}
	if f.Newest {
		records = recordsort.Newest(records, limit)
	}
	return records, nil
}

// matches reports whether f selects r. The durations in r must be relative to the current
// time, as entry.publish returns them.
func matches(r *lock.Record, f *lock.Filter) bool {
	switch {
	case f.Scope != "" && f.Scope != r.Scope,
		f.State != lock.StateNone && f.State != r.State,
		f.Role != lock.RoleEvent && f.Role != r.Role,
		!strings.Contains(r.Text, f.TextContains),
		f.Tag != "" && !slices.Contains(r.Tags, f.Tag),
		f.Newer && !r.Newer(),
		f.LeaseExpired && (r.State != lock.StateRunning || r.Lease > 0),
		f.AppFinished && r.RunsUntil > 0,
		f.SeenWithin > 0 && r.LastSeen > f.SeenWithin,
		f.NotSeenFor > 0 && r.LastSeen < f.NotSeenFor,
		f.Reason != "" && f.Reason != r.ReasonCode():
		return false
	}
	return true
}

// Count implements lock.Catalog.
func (s *Store) Count(ctx context.Context, namespace string) (lock.Counts, error) {
	done, err := s.begin(ctx)
	if err != nil {
		return lock.Counts{}, err
	}
	defer done()
	entries, now := s.all(namespace)
	counts := lock.Counts{Claims: map[lock.ScopeState]int{}}
	for _, e := range entries {
		at := lock.ScopeState{Scope: e.record.Scope, State: e.record.State}
		if e.expired(now) {
			counts.Add(at, 0, 1)
		} else {
			counts.Add(at, 1, 0)
		}
	}
	return counts, nil
}

// Purge implements lock.Catalog.
func (s *Store) Purge(ctx context.Context, namespace string, limit int) (p lock.PurgeResult, err error) {
	done, err := s.begin(ctx)
	if err != nil {
		return p, err
	}
	defer done()
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	now := s.data.now()
	for k, e := range s.data.records {
		p.More = p.Removed == limit
		if p.More {
			break
		}
		if k.Namespace == namespace && e.expired(now) {
			delete(s.data.records, k)
			p.Removed++
		}
	}
	return p, nil
}

func compare(a, b lock.Key) int {
	return cmp.Or(cmp.Compare(a.Scope, b.Scope), bytes.Compare(a.Digest[:], b.Digest[:]))
}
