package encryption

import (
	"context"
	"slices"

	"oncegate/lock"
)

// A Backend is a complete store driver.
type Backend interface {
	lock.Store
	lock.Catalog
	lock.Checker
	Migrate(ctx context.Context) error
}

// A Store encrypts the records written to a Backend and decrypts those read from it.
type Store struct {
	Backend
	ring *Keyring
}

// Wrap returns a Store that encrypts with ring. Closing the Store closes b.
func Wrap(b Backend, ring *Keyring) *Store { return &Store{b, ring} }

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	sealed := slices.Clone(batch)
	for i := range sealed {
		if err := s.ring.SealRecord(&sealed[i].Next); err != nil {
			return nil, err
		}
	}
	results, err := s.Backend.Apply(ctx, sealed)
	for i := range results {
		s.open(&results[i].Current)
	}
	return results, err
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	records, err := s.Backend.Read(ctx, keys)
	for i := range records {
		s.open(&records[i])
	}
	return records, err
}

// List implements lock.Catalog.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	records, err := s.Backend.List(ctx, f, after, limit)
	for i := range records {
		s.open(&records[i])
	}
	return records, err
}

// Due implements lock.Catalog.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	records, err := s.Backend.Due(ctx, namespace, scope, limit)
	for i := range records {
		s.open(&records[i])
	}
	return records, err
}

// OnConnect implements lock.ConnectNotifier. It does nothing if the Backend does not
// implement that interface.
func (s *Store) OnConnect(notify func()) {
	if c, ok := s.Backend.(lock.ConnectNotifier); ok {
		c.OnConnect(notify)
	}
}

// Reconnect implements lock.Reconnector. It does nothing if the Backend does not implement
// that interface.
func (s *Store) Reconnect(ctx context.Context) {
	if r, ok := s.Backend.(lock.Reconnector); ok {
		r.Reconnect(ctx)
	}
}

// SealRecord encrypts the record's request, response and private data, unless they are
// already encrypted.
func (k *Keyring) SealRecord(record *lock.Record) (err error) {
	for _, b := range blobs(record) {
		if *b.data, err = k.seal(*b.data, associatedData(&record.Key, b.column)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) open(r *lock.Record) {
	for _, b := range blobs(r) {
		*b.data = s.ring.open(*b.data, associatedData(&r.Key, b.column))
	}
}

// blobs returns the fields of a record that may be encrypted.
func blobs(r *lock.Record) [5]blob {
	return [...]blob{
		{responseHeader, &r.Response.Header},
		{responseBody, &r.Response.Body},
		{request, &r.Request},
		{privateDetail, &r.Detail.Private},
		{documentValue, &r.Value},
	}
}

type blob struct {
	column column
	data   *[]byte
}

var _ Backend = (*Store)(nil)
