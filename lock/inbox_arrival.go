package lock

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// The end of a queue's head makes the next event due. But that is another write, and the
// head may be ended by an operator, or by a process that dies then. So the event behind it
// looks for itself after this long: the longer, the longer the head has been failing.
const minRecheck, maxRecheck = 5 * time.Second, 30 * time.Second

const (
	// barRetention is longer than a write can be under way.
	barRetention = 24 * time.Hour
	// maxStruck bounds what is struck from a queue before that is written.
	maxStruck = 32
)

// enqueue lists an event whose record is about to be written, and sets its due time by its
// position. The queue is written even where it lists the event already: whoever has found the
// event missing, and is about to strike it, then finds the queue's version gone.
func (g *Gate) enqueue(ctx context.Context, q *queue, r *Record) error {
	if len(q.waiting) >= MaxQueued { // they may all have ended, and left nobody to strike them
		if _, err := g.advance(ctx, q, Never); err != nil {
			return err
		}
	}
	for {
		position := slices.Index(q.waiting, r.Key)
		if position < 0 {
			position = len(q.waiting)
			if position >= MaxQueued {
				return fmt.Errorf("%w: %d events wait for one object", ErrFull, position)
			}
			q.waiting = append(q.waiting, r.Key)
		}
		applied, err := g.write(ctx, q.record(), false)
		if applied && position > 0 {
			r.queueFor(time.Duration(position) * minRecheck)
		}
		if applied || err != nil {
			return err
		}
		if err := g.readQueue(ctx, q); err != nil {
			return err
		}
	}
}

// queueFor has an event wait behind others, and look again after a time.
func (r *Record) queueFor(d time.Duration) {
	r.Mark |= markQueued
	r.Due = max(d, r.delayLeft())
}

// Queued reports whether an acknowledged event was last found behind others of its object.
func (r *Record) Queued() bool { return r.Mark&markQueued != 0 }

// isNext reports whether no earlier event of its object is in a due event's way. If one is,
// the event is due later.
func (g *Gate) isNext(e *DueEvent, stuckFor time.Duration) (bool, error) {
	r := &e.Record
	unlock, err := g.queues.lock(g.deadline(), r.Group)
	if err != nil {
		return false, err
	}
	defer unlock()
	ctx, cancel := g.unhurried(g.shutdown)
	defer cancel()
	q := &queue{namespace: r.Namespace, object: r.Group}
	head, err := g.advance(ctx, q, stuckFor)
	if err != nil {
		return false, err
	}
	position := slices.Index(q.waiting, r.Key)
	if position <= 0 {
		e.OutOfOrder = position < 0 || len(q.overtaken) > 0
		return true, nil
	}
	r.queueFor(time.Duration(position) * recheck(head, stuckFor))
	if _, err = g.rewrite(ctx, r); err == nil && position == 1 {
		// The head may have ended on another replica meanwhile, which found this one due.
		_, err = g.advance(ctx, q, stuckFor)
	}
	return false, err
}

// Advance is called after an attempt at an event. It returns the next one of its object, if
// that is due now.
func (g *Gate) Advance(e *DueEvent, p *Policy) (next Key, ok bool, err error) {
	r := &e.Record
	if r.Group == "" {
		return Key{}, false, nil
	}
	unlock, err := g.queues.lock(g.deadline(), r.Group)
	if err != nil {
		return Key{}, false, err
	}
	defer unlock()
	ctx, cancel := g.unhurried(context.Background())
	defer cancel()
	// The Gate closes as soon as the last attempt has ended, which is just before this.
	defer context.AfterFunc(g.shutdown, func() { time.AfterFunc(g.timeout, cancel) })()
	head, err := g.advance(ctx, &queue{namespace: r.Namespace, object: r.Group}, p.Schedule.StuckFor)
	if head == nil || head.Key == r.Key {
		return Key{}, false, err
	}
	return head.Key, head.isDue(), nil
}

// AdvanceQueue is for who ends events that wait behind others, and is no worker: those further
// back look for themselves the later, the more were before them. It overtakes nothing.
func AdvanceQueue(ctx context.Context, s Store, namespace, object string) error {
	_, err := (&Gate{store: s}).advance(ctx, &queue{namespace: namespace, object: object}, Never)
	return err
}

// advance reads a queue, strikes from its front what is in nobody's way any more, and returns
// its head; nil if there is none.
func (g *Gate) advance(ctx context.Context, q *queue, stuckFor time.Duration) (*Record, error) {
	for {
		if err := g.readQueue(ctx, q); err != nil {
			return nil, err
		}
		front, struck, err := g.trim(ctx, q, stuckFor)
		if err != nil {
			return nil, err
		}
		if struck > 0 {
			// Dead before this, or after: the next who comes finds what this one has found.
			applied, err := g.rewrite(ctx, q.record())
			if err != nil {
				return nil, err
			}
			if !applied || front == nil && len(q.waiting)+len(q.overtaken) > 0 {
				continue
			}
		}
		if len(front) == 0 {
			return nil, nil
		}
		return &front[0], g.hasten(ctx, front, stuckFor)
	}
}

// trim changes q until its first two events are acknowledged, and the first is not stuck,
// and returns these. It returns none where it stops early, so that what it has struck is
// written before ctx is over.
func (g *Gate) trim(ctx context.Context, q *queue, stuckFor time.Duration) (front []Record, struck int, err error) {
	start := time.Now()
	for ; struck < maxStruck; struck++ {
		if end, bounded := ctx.Deadline(); bounded && struck > 0 && time.Until(end) < time.Since(start) {
			break
		}
		n, last := min(2, len(q.waiting)), max(0, len(q.overtaken)-1)
		keys := slices.Concat(q.waiting[:n], q.overtaken[last:])
		if len(keys) == 0 {
			break
		}
		records, err := g.read(ctx, keys)
		if err != nil {
			return nil, 0, err
		}
		switch i := slices.IndexFunc(records, func(r Record) bool { return !r.Acknowledged() && !r.Newer() }); {
		case i == n:
			q.overtaken = q.overtaken[:last]
		case i >= 0:
			if barred, err := g.bar(ctx, keys[i], &records[i]); err != nil {
				return nil, 0, err
			} else if barred {
				q.waiting = slices.Delete(q.waiting, i, i+1)
			}
		case n == 2 && isStuck(&records[0], stuckFor):
			q.overtaken = append(q.overtaken[max(0, len(q.overtaken)+1-maxOvertaken):], keys[0])
			q.waiting = q.waiting[1:]
		default:
			return records[:n], struck, nil
		}
	}
	return nil, struck, nil
}

// isStuck reports whether a head has held back the next event for long enough. Order is not
// given up for one that had no chance: while its app is out of reach, another has its turn, or
// its workers have not come, as after a pause.
func isStuck(head *Record, stuckFor time.Duration) bool {
	over := head.failingFor() - stuckFor
	if over < 0 || head.State == StateRunning {
		return false
	}
	unreached := head.State == StateAccepted && (head.Reason == ReasonUnsent || head.Reason == ReasonWaiting)
	madeDue := head.Due+head.Written <= DueNow // its last write was no try's, which sets a pause
	untried := head.isDue() && (head.Written > over || madeDue)
	return !unreached && !untried
}

// bar makes sure that an event which is listed and not acknowledged does not become so by an
// accept that is under way: that finds its version gone, and lists the event anew.
func (g *Gate) bar(ctx context.Context, k Key, r *Record) (bool, error) {
	if r.State == StateDone {
		return true, nil
	}
	if !r.Exists() {
		r = &Record{Key: k, State: StateTombstone, Reason: ReasonGivenUp, Retain: barRetention}
	}
	return g.rewrite(ctx, r)
}

// hasten makes a head due that has waited behind others, and has the event behind it look
// again in time.
func (g *Gate) hasten(ctx context.Context, front []Record, stuckFor time.Duration) error {
	const slack = 100 * time.Millisecond // what is due about then is left alone
	var batch []Change
	for i := range front {
		r := &front[i]
		due := r.delayLeft()
		if i > 0 {
			due = max(due, recheck(&front[0], stuckFor))
		}
		if !r.Queued() || r.Newer() || r.Due <= max(due, r.RunsUntil)+slack {
			continue
		}
		was := r.Version
		r.Version, r.Due = NewVersion(), due
		if i == 0 {
			r.Mark &^= markQueued
		}
		batch = append(batch, Change{Expect: was, Next: *r})
	}
	if len(batch) == 0 {
		return nil
	}
	_, err := g.apply(ctx, batch) // whoever has written them since has looked at the queue too
	return err
}

// recheck is after how long the event behind this head looks again.
func recheck(head *Record, stuckFor time.Duration) time.Duration {
	failing := head.failingFor()
	after := min(max(failing, minRecheck), maxRecheck)
	if 0 < failing && failing < stuckFor {
		return min(after, stuckFor-failing)
	}
	return after
}
