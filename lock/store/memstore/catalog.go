package memstore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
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
		alreadyListed := after != (lock.Cursor{}) && storekit.CompareKeys(e.record.Key, start) <= 0
		if alreadyListed || e.expired(now) {
			continue
		}
		if r := e.publish(now); f.Matches(&r) {
			r.Clock = time.Duration(now) * time.Microsecond
			records = append(records, r)
		}
	}
	if f.Newest {
		records = storekit.Newest(records, limit)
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

// Due implements lock.Catalog.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) (due []lock.Record, err error) {
	records, err := s.acknowledged(ctx, namespace)
	slices.SortStableFunc(records, func(a, b *lock.Record) int { return cmp.Compare(a.Schedule.Due, b.Schedule.Due) })
	for _, r := range records {
		if r.Scope == scope && r.Schedule.Due < 0 && len(due) < limit {
			if len(r.Request) > lock.MaxDueRequest {
				r.Request = nil
			}
			due = append(due, *r)
		}
	}
	return due, err
}

// Backlogs implements lock.Catalog.
func (s *Store) Backlogs(ctx context.Context, namespace string) (lock.Backlogs, error) {
	records, err := s.acknowledged(ctx, namespace)
	backlogs := lock.Backlogs{}
	for _, r := range records {
		backlogs.Add(r.Scope, r.State, 1, int64(len(r.Request)), -r.Schedule.Due)
	}
	return backlogs, err
}

func (s *Store) acknowledged(ctx context.Context, namespace string) (records []*lock.Record, err error) {
	done, err := s.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	now := s.data.now()
	for _, e := range s.data.records {
		if e.record.Acknowledged() && e.record.Namespace == namespace {
			records = append(records, new(e.publish(now)))
		}
	}
	slices.SortFunc(records, func(a, b *lock.Record) int { return storekit.CompareKeys(a.Key, b.Key) })
	return records, nil
}
