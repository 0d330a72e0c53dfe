// Package fleet is what the replicas of one namespace tell each other for the sake of
// operators, so that any of them can answer for all: who is there, what was delivered in
// each hour, what was refused, and what operators have noted.
//
//	shared := fleet.Registry{Store: store, Namespace: "shop"}
//	member := fleet.NewMember(shared, fleet.MemberOptions{Counter: counter, ...})
//	counter.Count(&outcome)      // from the one sink of all outcomes
//	go member.Run(ctx)
//	hours, err := shared.Hours(ctx, from, to)
//
// # Through the store
//
// Replicas can't reach one another: their admin listeners are on loopback. What they share
// is the store, so all this is a few JSON documents there, beside the leader lease. Each is
// found by its name, changed by compare-and-set, encrypted as answers are, and removed by
// retention. No claim depends on any of them.
//
// # Cost
//
// A delivery adds to a counter in memory. Every five seconds a replica reads its switches
// and writes two documents or three, however much is delivered or refused. One that is
// killed loses those seconds' counts.
package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"oncegate/lock"
)

// A Registry reads and writes the documents of a namespace. Its methods may be called
// concurrently; their errors are the store's.
type Registry struct {
	Store     lock.Store
	Namespace string
}

// maxTries bounds how often a document is read anew because others changed it.
const maxTries = 16

func (r Registry) key(name string) lock.Key { return lock.KeyOf(r.Namespace, lock.LeaderScope, name) }

// A document is a value as it was read.
type document[T any] struct {
	value     T
	exists    bool
	sealed    bool          // a flag that could not be read
	age, left time.Duration // since its last write and until its removal, by the store's clock
}

// A flag is a document that says something by being there.
type flag interface {
	// raise makes it what is known of one that can't be read.
	raise()
}

// decode takes what can't be read, for lack of its encryption key, for not being there, unless
// it is a flag.
func decode[T any](record *lock.Record) document[T] {
	d := document[T]{exists: true, age: record.Written, left: record.Retain}
	text, err := lock.Unseal(record.AnswerBody)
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

// read returns the documents of one kind, in the order of their names.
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

// update lets change work on a document, which is zero where there is none, and writes it
// unless change returns false. Where another wrote first, change is called again.
func update[T any](ctx context.Context, r Registry, name string, retain time.Duration, change func(*T) bool) error {
	key := r.key(name)
	records, err := r.Store.Read(ctx, []lock.Key{key})
	if err != nil {
		return err
	}
	standing := records[0]
	for range maxTries {
		d := decode[T](&standing)
		if !change(&d.value) {
			return nil
		}
		text, err := json.Marshal(d.value)
		if err != nil {
			return err
		}
		write := lock.Change{Expect: standing.Version, Next: lock.Record{
			Key: key, Text: name, Role: lock.RoleLeader, State: lock.StateDone, Version: lock.NewVersion(),
			Retain: retain,
		}}
		if string(text) != "null" { // that nothing is there must be plain without a key
			write.Next.AnswerBody = lock.Seal(text)
		}
		results, err := r.Store.Apply(ctx, []lock.Change{write})
		if err != nil {
			return err
		}
		if results[0].Err != nil || results[0].Applied(write) {
			return results[0].Err
		}
		standing = results[0].Standing
	}
	return fmt.Errorf("%w: others keep changing %s", lock.ErrUnavailable, name)
}

// put writes a document over whatever stands.
func put[T any](ctx context.Context, r Registry, name string, retain time.Duration, value T) error {
	return update(ctx, r, name, retain, func(d *T) bool { *d = value; return true })
}
