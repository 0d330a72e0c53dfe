// Package fleet shares status between the replicas of a namespace, so that any replica can
// report on all of them. It covers heartbeats, hourly delivery counts, samples of rejected
// deliveries, each route's [Signals], the state of notifications, and operators' notes.
//
//	shared := fleet.Registry{Store: store, Namespace: "shop"}
//	member := fleet.NewMember(shared, fleet.MemberOptions{Counter: counter, ...})
//	go member.Run(ctx)
//	counter.Count(&outcome) // for each delivery
//	hours, err := shared.Hours(ctx, from, to)
//
// Replicas cannot connect to each other, so they exchange JSON documents through the store.
// Documents are updated by compare-and-set, encrypted like stored responses, and expire
// automatically. The claim protocol does not depend on them.
//
// A delivery only increments counters in memory. Every five seconds, each replica reads the
// route switches and writes its heartbeat and any new counts. A crash loses the
// counts since the last write. A route with traffic also has its signals written every five
// seconds, or every second while its deliveries fail.
package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"oncegate/lock"
)

// A Registry reads and writes the JSON documents through which a namespace's replicas share
// their status, such as heartbeats and hourly counts. It is safe for concurrent use. All
// errors come from the store.
type Registry struct {
	Store     lock.Store
	Namespace string
}

// maxTries limits how often update retries after a conflicting write.
const maxTries = 16

func (r Registry) key(name string) lock.Key { return lock.KeyOf(r.Namespace, lock.LeaderScope, name) }

// A document is a JSON value that was read from the store, with its age and remaining
// lifetime.
type document[T any] struct {
	value     T
	exists    bool
	sealed    bool          // the value is a flag that could not be decrypted
	age, left time.Duration // time since the last write and until expiry, by the store's clock
}

// A flag is a stored value, such as a revocation or an operator's note, that counts as set
// even on a replica that cannot decrypt it.
type flag interface {
	// raise sets the value to use when the document cannot be decrypted.
	raise()
}

// decode parses the JSON value in a record. An unreadable value is treated as missing, with
// one exception: if T implements flag and the value cannot be decrypted, it is reported as
// set.
func decode[T any](record *lock.Record) document[T] {
	d := document[T]{exists: true, age: record.Written, left: record.Retain}
	text, err := lock.Unseal(record.ResponseBody)
	if f, is := any(&d.value).(flag); is && err != nil {
		f.raise()
		d.sealed = true
		return d
	}
	if err != nil || json.Unmarshal(text, &d.value) != nil {
		return document[T]{}
	}
	return d
}

// read returns one document for each name, in order.
func read[T any](ctx context.Context, r Registry, kind string, names ...string) (documents []document[T], err error) {
	for some := range slices.Chunk(names, 256) {
		keys := make([]lock.Key, len(some))
		for i, name := range some {
			keys[i] = r.key(kind + name)
		}
		records, err := r.Store.Read(ctx, keys)
		if err != nil {
			return nil, err
		}
		for i := range records {
			documents = append(documents, decode[T](&records[i]))
		}
	}
	return documents, nil
}

// update reads a document, calls change, and writes the result if change returns true. A
// missing document starts as the zero value. After a conflict, change is called again.
func update[T any](ctx context.Context, r Registry, name string, retain time.Duration, change func(*T) bool) error {
	key := r.key(name)
	records, err := r.Store.Read(ctx, []lock.Key{key})
	if err != nil {
		return err
	}
	current := records[0]
	for range maxTries {
		d := decode[T](&current)
		if !change(&d.value) {
			return nil
		}
		text, err := json.Marshal(d.value)
		if err != nil {
			return err
		}
		write := lock.Change{Expect: current.Version, Next: lock.Record{
			Key: key, Text: name, Role: lock.RoleLeader, State: lock.StateDone, Version: lock.NewVersion(),
			Retain: retain,
		}}
		// A cleared note is encoded as null. Store no body for it, because a replica that
		// lacks the encryption key treats any encrypted body as a note that is still set.
		if string(text) != "null" {
			write.Next.ResponseBody = lock.Seal(text)
		}
		results, err := r.Store.Apply(ctx, []lock.Change{write})
		if err != nil {
			return err
		}
		if results[0].Err != nil || results[0].Applied(write) {
			return results[0].Err
		}
		current = results[0].Current
	}
	return fmt.Errorf("%w: too many concurrent updates to %s", lock.ErrUnavailable, name)
}

// put overwrites a document.
func put[T any](ctx context.Context, r Registry, name string, retain time.Duration, value T) error {
	return update(ctx, r, name, retain, func(d *T) bool { *d = value; return true })
}
