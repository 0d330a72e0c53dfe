package lock

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// QueueScope is the scope of the records that list, for one object each, its acknowledged
// events in the order of their arrival. No route may have it.
const QueueScope = "oncegate:order"

const (
	// MaxQueued bounds the events that wait for one object.
	MaxQueued = 1000
	// maxOvertaken bounds those that are remembered beside them.
	maxOvertaken = 16
	// An event that its queue does not list runs out of order, so one that lists any is kept
	// for long.
	queueRetention, emptyQueueRetention = 365 * 24 * time.Hour, time.Minute
)

// A queue is one such record. It is never running: each change is a compare-and-set.
type queue struct {
	namespace, object string
	version           Version

	overtaken []Key // were stuck for too long, and may not be done yet
	waiting   []Key // the head first
}

// record returns the queue as it is stored, under the version that it was read at. The list
// is in Group, which is not encrypted: it must outlive a lost key.
func (q *queue) record() *Record {
	list := []byte{byte(len(q.overtaken))}
	for _, keys := range [][]Key{q.overtaken, q.waiting} {
		for _, k := range keys {
			list = append(append(append(list, byte(len(k.Scope))), k.Scope...), k.Digest[:]...)
		}
	}
	r := &Record{
		Key: KeyOf(q.namespace, QueueScope, q.object), Role: RoleTurn, Version: q.version,
		Group: string(list), Retain: queueRetention,
	}
	if len(list) == 1 {
		r.Retain = emptyQueueRetention
	}
	return r
}

// decode takes over what stands, which may be nothing.
func (q *queue) decode(r *Record) error {
	if r.Newer() {
		return fmt.Errorf("the queue of an object: %w", errHeld)
	}
	q.version, q.overtaken, q.waiting = r.Version, nil, nil
	if r.Group == "" {
		return nil
	}
	for overtaken, list := int(r.Group[0]), r.Group[1:]; list != ""; {
		k, end := Key{Namespace: q.namespace}, 1+int(list[0])
		if len(list) < end+len(k.Digest) {
			return errDamaged
		}
		k.Scope = list[1:end]
		list = list[end+copy(k.Digest[:], list[end:]):]
		if len(q.overtaken) < overtaken {
			q.overtaken = append(q.overtaken, k)
		} else {
			q.waiting = append(q.waiting, k)
		}
	}
	return nil
}

func (g *Gate) readQueue(ctx context.Context, q *queue) error {
	records, err := g.read(ctx, []Key{KeyOf(q.namespace, QueueScope, q.object)})
	if err != nil {
		return err
	}
	return q.decode(&records[0])
}

// HasQueued reports whether events are listed for any of the objects. It waits for the store's timeout at most.
func (g *Gate) HasQueued(namespace string, objects ...string) (bool, error) {
	keys := make([]Key, len(objects))
	for i, object := range objects {
		keys[i] = KeyOf(namespace, QueueScope, object)
	}
	records, err := g.read(g.deadline(), keys)
	if err != nil {
		return false, err
	}
	for i, object := range objects {
		q := queue{namespace: namespace, object: object}
		if err := q.decode(&records[i]); err != nil || len(q.waiting) > 0 {
			return len(q.waiting) > 0, err
		}
	}
	return false, nil
}

// Queued returns the events that are listed for an object, the earliest first. Some may be
// done by now.
func Queued(ctx context.Context, s Store, namespace, object string) ([]Key, error) {
	records, err := s.Read(ctx, []Key{KeyOf(namespace, QueueScope, object)})
	if err != nil {
		return nil, err
	}
	q := queue{namespace: namespace, object: object}
	err = q.decode(&records[0])
	return q.waiting, err
}

// queueLocks let one goroutine of a process at a time work on an object's queue. Nothing
// rests on them but that those of a hot object don't undo each other's round trips.
type queueLocks struct {
	mu   sync.Mutex
	held map[string]*queueLock
}

type queueLock struct {
	taken chan struct{}
	users int // guarded by the queueLocks' mutex
}

func (l *queueLocks) lock(ctx context.Context, object string) (unlock func(), err error) {
	q := l.use(object, +1)
	select {
	case q.taken <- struct{}{}:
		return func() { <-q.taken; l.use(object, -1) }, nil
	case <-ctx.Done():
		l.use(object, -1)
		return nil, fmt.Errorf("%w: an object's events come faster than it takes them", ErrUnavailable)
	}
}

func (l *queueLocks) use(object string, users int) *queueLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.held[object]
	if q == nil {
		q = &queueLock{taken: make(chan struct{}, 1)}
		l.held[object] = q
	}
	q.users += users
	if q.users == 0 {
		delete(l.held, object)
	}
	return q
}
