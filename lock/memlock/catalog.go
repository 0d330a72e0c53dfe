package memlock

import (
	"context"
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
		if e.expired(now) || after != (lock.Cursor{}) && recordsort.Compare(e.record.Key, start) <= 0 {
			continue
		}
		if r := e.publish(now); f.Matches(&r) {
			r.Clock = time.Duration(now) * time.Microsecond
			records = append(records, r)
		}
	}
	if f.Newest {
		records = recordsort.Newest(records, limit)
	}
	return records, nil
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
