package lock

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// QueueScope is the reserved scope of object queues. Each queue lists one object's inbox
// events in order of arrival.
const QueueScope = "oncegate:order"

const (
	// MaxQueued is the maximum number of events that can wait for one object.
	MaxQueued = 1000
	// maxOvertaken is the maximum number of overtaken events that a queue remembers.
	maxOvertaken = 16
	// A non-empty queue is kept for a long time, because its events would run out of order
	// if it expired.
	queueRetention, emptyQueueRetention = 365 * 24 * time.Hour, time.Minute
)

// A queue lists the inbox events of one object in order of arrival. It is stored as one
// record in QueueScope, which any process may update by compare-and-set.
type queue struct {
	namespace, object string
	version           Version

	overtaken []Key // events that were stuck for too long and may not be done yet
	waiting   []Key // oldest first
}

// record encodes the queue with the version at which it was read. The list goes in Group,
// which is not encrypted, so that it survives the loss of an encryption key.
func (q *queue) record() *Record {
	list := []byte{byte(len(q.overtaken))}
	for _, keys := range [][]Key{q.overtaken, q.waiting} {
		for _, k := range keys {
			list = append(append(append(list, byte(len(k.Scope))), k.Scope...), k.Digest[:]...)
		}
	}
	r := &Record{
		Key: KeyOf(q.namespace, QueueScope, q.object), Role: RoleObject, Version: q.version,
		Group: string(list), Retain: queueRetention,
	}
	if len(list) == 1 {
		r.Retain = emptyQueueRetention
	}
	return r
}

// decode loads the queue from r. An absent record is an empty queue.
func (q *queue) decode(r *Record) error {
	if r.Newer() {
		return fmt.Errorf("read the object's event queue: %w", errNewer)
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

// HasQueued reports whether any of the objects has queued events. It takes at most the store
// timeout.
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

// Queued returns the events in an object's queue, oldest first. Some may already be done.
func Queued(ctx context.Context, s Store, namespace, object string) ([]Key, error) {
	records, err := s.Read(ctx, []Key{KeyOf(namespace, QueueScope, object)})
	if err != nil {
		return nil, err
	}
	q := queue{namespace: namespace, object: object}
	err = q.decode(&records[0])
	return q.waiting, err
}

// queueLocks serializes this process's updates to each object's queue. It is only an
// optimization that avoids compare-and-set conflicts on a busy object.
type queueLocks struct {
	mu   sync.Mutex
	held map[string]*queueLock
}

type queueLock struct {
	taken chan struct{}
	users int // guarded by queueLocks.mu
}

func (l *queueLocks) lock(ctx context.Context, object string) (unlock func(), err error) {
	q := l.use(object, +1)
	select {
	case q.taken <- struct{}{}:
		return func() { <-q.taken; l.use(object, -1) }, nil
	case <-ctx.Done():
		l.use(object, -1)
		return nil, fmt.Errorf("%w: events for one object are arriving faster than they can be stored", ErrUnavailable)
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
