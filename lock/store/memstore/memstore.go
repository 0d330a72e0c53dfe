// Package memstore is an in-memory store for tests and demonstrations. It provides every
// guarantee of lock.Store except durability.
//
// [Store.Advance] moves its clock forward, for example to expire a lease. [Store.Sibling]
// returns a second store with the same records, like another process that uses the same
// database.
package memstore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

// A Store keeps records in memory.
type Store struct {
	data  *data
	calls storekit.Calls
}

// data is the state shared by sibling stores.
type data struct {
	mu      sync.Mutex // guards the fields below
	records map[lock.Key]entry
	ahead   time.Duration      // offset from the host's clock
	onWrite func(*lock.Record) // may be nil
}

// An entry is a stored record with its absolute times. The record's durations, such as
// Lease, are recomputed from those times on every read.
type entry struct {
	record lock.Record
	at     storekit.Moments
}

// New returns an empty store.
func New() *Store {
	return &Store{data: &data{records: map[lock.Key]entry{}}}
}

// Sibling returns a store that shares s's records but is closed separately.
func (s *Store) Sibling() *Store { return &Store{data: s.data} }

// Advance moves the clock of the store and its siblings forward by d.
func (s *Store) Advance(d time.Duration) {
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	s.data.ahead += d
}

// OnWrite makes the store and its siblings call f with each record that Apply saves. f must not
// use the store, or modify or retain the record.
func (s *Store) OnWrite(f func(*lock.Record)) {
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	s.data.onWrite = f
}

// Len returns the number of stored records, including expired ones.
func (s *Store) Len() int {
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	return len(s.data.records)
}

// now returns the store's time. The caller holds mu.
func (d *data) now() int64 { return time.Now().Add(d.ahead).UnixMicro() }

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	done, err := s.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	now := s.data.now()
	results := make([]lock.Result, len(batch))
	for i := range batch {
		results[i].Current = s.data.apply(&batch[i], now)
	}
	return results, nil
}

// apply applies c if its version matches, and returns the resulting record.
func (d *data) apply(c *lock.Change, now int64) lock.Record {
	old := d.records[c.Next.Key]
	if old.record.Version == c.Next.Version || old.record.Newer() {
		return old.publish(now)
	}
	if old.expired(now) {
		old = entry{}
	}
	if old.record.Version != c.Expect {
		return old.publish(now)
	}
	if d.onWrite != nil {
		d.onWrite(&c.Next)
	}
	e := entry{record: clone(c.Next), at: storekit.MomentsOf(c, old.at, now)}
	d.records[c.Next.Key] = e
	return e.publish(now)
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	done, err := s.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	now := s.data.now()
	records := make([]lock.Record, len(keys))
	for i, k := range keys {
		if e := s.data.records[k]; !e.expired(now) {
			records[i] = e.publish(now)
		}
	}
	return records, nil
}

// Close implements lock.Store. It does not affect siblings.
func (s *Store) Close() error {
	s.calls.Close()
	return nil
}

func (s *Store) begin(ctx context.Context) (done func(), err error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("memory store: %w: %w", lock.ErrUnavailable, err)
	}
	return s.calls.Begin()
}

// expired reports whether the record is past its retention.
func (e entry) expired(now int64) bool { return e.at.Expired(now) && !e.record.Newer() }

// Remove deletes a record, to simulate data loss.
func (s *Store) Remove(k lock.Key) {
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	delete(s.data.records, k)
}

// Upgrade simulates a newer release of oncegate that rewrites every record in its own format.
func (s *Store) Upgrade() {
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	for k, e := range s.data.records {
		e.record = e.record.AsNewer()
		e.record.Version = lock.NewVersion()
		s.data.records[k] = e
	}
}

// publish returns a copy of the record with its durations relative to now.
func (e entry) publish(now int64) lock.Record {
	if !e.record.Exists() {
		return lock.Record{}
	}
	r := clone(e.record)
	e.at.Publish(&r, now)
	if r.Newer() {
		return r.AsNewer()
	}
	return r
}

// clone returns a deep copy of r.
func clone(r lock.Record) lock.Record {
	r.Response.Header = slices.Clone(r.Response.Header)
	r.Response.Body = slices.Clone(r.Response.Body)
	r.Request = slices.Clone(r.Request)
	r.Detail.Private = slices.Clone(r.Detail.Private)
	r.Value = slices.Clone(r.Value)
	r.Tags = slices.Clone(r.Tags)
	return r
}

// all returns the entries of a namespace in the order of List, and the time.
func (s *Store) all(namespace string) ([]entry, int64) {
	s.data.mu.Lock()
	defer s.data.mu.Unlock()
	entries := slices.Collect(maps.Values(s.data.records))
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.record.Namespace != namespace })
	slices.SortFunc(entries, func(a, b entry) int { return storekit.CompareKeys(a.record.Key, b.record.Key) })
	return entries, s.data.now()
}
