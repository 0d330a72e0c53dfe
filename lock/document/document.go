// Package document keeps typed JSON values in a [lock.Store], so that replicas can share
// them. Heartbeats, object locks and key fingerprints are documents.
//
//	d := document.New[Heartbeat]("shop", document.Shared, "heartbeat/web-1")
//	if err := document.Read(ctx, store, d); err != nil {
//		return err
//	}
//	d.Value.Beats++
//	d.Retain = time.Minute
//	err := document.Write(ctx, store, d) // ErrConflict if another replica wrote first
package document

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"oncegate/lock"
)

const (
	// ScopePrefix starts the scope of every document. A route's scope cannot contain a colon,
	// so documents never collide with claims.
	ScopePrefix = "oncegate:"
	// Shared is the scope of the documents that concern a whole namespace.
	Shared = ScopePrefix + "shared"
)

// IsScope reports whether a scope contains documents instead of claims.
func IsScope(scope string) bool { return strings.HasPrefix(scope, ScopePrefix) }

// ExpireNow is the shortest retention that all stores support. Use it to delete a document.
const ExpireNow = time.Microsecond

// ErrConflict means that a document has changed since it was read.
var ErrConflict = fmt.Errorf("%w: another process keeps changing the same record", lock.ErrUnavailable)

// ErrValue means that a document was read, but its value cannot be decoded.
var ErrValue = errors.New("cannot decode the stored value")

// A Store is a [lock.Store] or a [lock.Client].
type Store interface {
	Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error)
	Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error)
}

// A Document is this process's copy of a stored value. It is not safe for concurrent use.
type Document[T any] struct {
	Key  lock.Key
	Name string
	// Value is the zero value if the document does not exist.
	Value T
	// Version is the version that was last read or written, or lock.None.
	Version lock.Version
	// Age is the time since the last write, by the store's clock.
	Age time.Duration
	// Retain is how much longer the document is kept. Zero means forever. Reading sets it to
	// the time that remains, so set it again before writing.
	Retain time.Duration

	// Private makes writes encrypt the value if the store is encrypted. Other values stay
	// readable after an encryption key is lost.
	Private bool
	// Drains is copied to lock.Change.Drains.
	Drains bool
}

// New returns a document that is assumed not to exist yet. name is visible ASCII, and scope
// starts with ScopePrefix.
func New[T any](namespace, scope, name string) *Document[T] {
	return &Document[T]{Key: lock.KeyOf(namespace, scope, name), Name: name}
}

// Exists reports whether the document was in the store when it was last read or written.
func (d *Document[T]) Exists() bool { return d.Version != lock.None }

// Decode sets the document from its record, which may be absent. After an error, only Value
// is missing. The error wraps ErrValue, and also lock.ErrNewer, lock.ErrUnreadable if the
// value cannot be decrypted, or lock.ErrUnusable if it is damaged.
func (d *Document[T]) Decode(r *lock.Record) error {
	d.Version = r.Version
	d.Age = r.Written
	d.Retain = r.Retain
	var err error
	if d.Value, err = decodeValue[T](r); err != nil {
		return fmt.Errorf("document %s in %s: %w: %w", d.Key.Digest, d.Key.Scope, ErrValue, err)
	}
	return nil
}

func decodeValue[T any](r *lock.Record) (value T, err error) {
	if r.Newer() {
		return value, lock.ErrNewer
	}
	text := r.Value
	if lock.IsSealed(text) {
		text, err = lock.Unseal(text)
	}
	if err != nil || len(text) == 0 {
		return value, err
	}
	var decoded T
	if err := json.Unmarshal(text, &decoded); err != nil {
		return value, fmt.Errorf("%w: it is damaged, so delete it: %w", lock.ErrUnusable, err)
	}
	return decoded, nil
}

// Change returns the write that saves the document if it is unchanged in the store. It fails
// only if Value cannot be marshaled.
func (d *Document[T]) Change() (lock.Change, error) {
	text, err := json.Marshal(d.Value)
	if err != nil {
		return lock.Change{}, err
	}
	switch {
	case string(text) == "null":
		text = nil // so that even a replica without the encryption key can tell
	case d.Private:
		text = lock.Seal(text)
	}
	return lock.Change{Expect: d.Version, Drains: d.Drains, Next: lock.Record{
		Key:     d.Key,
		Version: lock.NewVersion(),
		Role:    lock.RoleDocument,
		Text:    d.Name,
		Retain:  d.Retain,
		Value:   text,
	}}, nil
}

// Read loads the documents with one call of the store. It returns an error from the store or
// from [Document.Decode].
func Read[T any](ctx context.Context, s Store, documents ...*Document[T]) error {
	if len(documents) == 0 {
		return nil
	}
	keys := make([]lock.Key, len(documents))
	for i, d := range documents {
		keys[i] = d.Key
	}
	records, err := s.Read(ctx, keys)
	if err != nil {
		return err
	}
	for i, d := range documents {
		if err := d.Decode(&records[i]); err != nil {
			return err
		}
	}
	return nil
}

// Write saves the documents with one call of the store, which is not a transaction. If a
// document has changed since it was read, Write loads its current value and returns
// ErrConflict. Other errors come from the store or from [Document.Decode]. After any error, some
// of the documents may have been saved.
func Write[T any](ctx context.Context, s Store, documents ...*Document[T]) error {
	if len(documents) == 0 {
		return nil
	}
	batch := make([]lock.Change, len(documents))
	for i, d := range documents {
		var err error
		if batch[i], err = d.Change(); err != nil {
			return err
		}
	}
	results, err := s.Apply(ctx, batch)
	if err != nil {
		return err
	}
	var conflict error
	for i, d := range documents {
		result := &results[i]
		if result.Err != nil {
			return result.Err
		}
		if result.Applied(batch[i]) {
			d.Version = result.Current.Version
			d.Age = 0
			continue
		}
		if err := d.Decode(&result.Current); err != nil {
			return err
		}
		conflict = ErrConflict
	}
	return conflict
}

// Secret returns the named secret that all processes in a namespace share. If none exists,
// it stores and returns proposed. The secret never expires. After an error, proposed may have been
// stored, and the call is safe to repeat.
func Secret(ctx context.Context, s Store, namespace, name string, proposed lock.Token) (lock.Token, error) {
	d := New[lock.Token](namespace, Shared, name)
	d.Value = proposed
	if err := Write(ctx, s, d); err != nil && !errors.Is(err, ErrConflict) {
		return lock.Token{}, err
	}
	return d.Value, nil
}

// A Mutex serializes this process's updates to each document. It is only an optimization
// that avoids conflicts on a busy document. The zero value is ready for use.
type Mutex struct {
	mu    sync.Mutex
	byKey map[lock.Key]*keyMutex
}

type keyMutex struct {
	taken chan struct{}
	users int // guarded by Mutex.mu
}

// Lock waits until no other goroutine has locked k. If ctx ends first, the error wraps
// lock.ErrUnavailable.
func (m *Mutex) Lock(ctx context.Context, k lock.Key) (unlock func(), err error) {
	km := m.use(k, +1)
	select {
	case km.taken <- struct{}{}:
		return func() {
			<-km.taken
			m.use(k, -1)
		}, nil
	case <-ctx.Done():
		m.use(k, -1)
		return nil, fmt.Errorf("%w: events for one object are arriving faster than they can be stored", lock.ErrUnavailable)
	}
}

func (m *Mutex) use(k lock.Key, users int) *keyMutex {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byKey == nil {
		m.byKey = make(map[lock.Key]*keyMutex)
	}
	km := m.byKey[k]
	if km == nil {
		km = &keyMutex{taken: make(chan struct{}, 1)}
		m.byKey[k] = km
	}
	km.users += users
	if km.users == 0 {
		delete(m.byKey, k)
	}
	return km
}
