package lock

import (
	"errors"
	"sync/atomic"
	"time"

	"oncegate/internal/sleep"
)

// A run is one request to the app on behalf of several waiting notifications, which are
// deliveries that only report that the same object has changed.
type run struct {
	last  atomic.Pointer[position] // the latest notification, whose request is sent
	ended chan struct{}

	// After prepareRun, either locks is set and the request must be sent, or response or err
	// contains the result.
	locks    *lockSet
	response *Response
	err      error
}

// A SendFunc sends a notification to the app. It must call start just before the first byte,
// and send nothing if start fails. The Outcome must always have a Response.
type SendFunc func(start func() error) Outcome

// RunLatest merges concurrent notifications that an object has changed. Notifications with
// the same n.Series that arrive while one is running wait. Only the latest of them is then
// sent, and all receive its response, whether or not it is a success.
//
// perform is called, on the caller's goroutine, only if n is the one to send. It has not
// been called if RunLatest returns an error, which is ErrObjectLocked, ErrClosing or a store
// error.
func (g *Gate) RunLatest(n *Notification, perform SendFunc) (*Response, error) {
	if !g.enter() {
		return nil, ErrClosing
	}
	defer g.wg.Done()
	g.inFlight.Add(1)
	defer g.inFlight.Add(-1)
	due := time.Now().Add(max(n.Delay, 0))
	me, err := g.arrive(n.Series, n.retention(), Digest{})
	if err != nil {
		return nil, err
	}
	if left := time.Until(due); left > 0 && !sleep.For(g.shutdown, left) {
		return nil, ErrClosing
	}
	for {
		group, first := g.runs.join(n.Series, func(r *run) {
			if last := r.last.Load(); last == nil || last.series != me.series || last.number < me.number {
				r.last.Store(&me)
			}
		})
		r := &group.value
		if first {
			g.prepareRun(n, r, due)
			close(group.ready)
		}
		<-group.ready
		switch {
		case r.locks != nil && r.last.Load() == &me:
			g.makeRun(n, r, perform)
		case r.locks != nil:
			<-r.ended
		case errors.Is(r.err, ErrObjectLocked) && !first:
			continue // only the first caller's wait for the lock has timed out, so try again
		}
		return r.response, r.err
	}
}

// retention returns how long to keep the record that orders the object's notifications. The
// record must outlast any notification that is still waiting.
func (n *Notification) retention() time.Duration { return time.Hour + n.Policy.AppLimit }

// prepareRun acquires the object locks for r, a group of deliveries that all report a change
// to the same object. More deliveries may join r while it waits.
//
// Nothing needs to be sent if a response is already stored for r's last delivery, or for one
// that arrived after it. In that case, prepareRun sets r.response and releases the locks.
func (g *Gate) prepareRun(n *Notification, r *run, since time.Time) {
	locks := g.newLockSet(n.Series.Namespace, n.ObjectLocks, holderDelivery+": "+n.Scope, n.Policy)
	s, err := g.lockAndRead(locks, n.Series, since)
	if last := r.last.Load(); err == nil && s.Arrived > last.number && s.responseFor(last) == nil {
		// A later notification is waiting in another process, and sending that one would
		// make ours unnecessary. Give that process one chance to acquire the locks.
		locks.giveBack(locks.locks)
		time.Sleep(4 * lockPoll)
		s, err = g.lockAndRead(locks, n.Series, time.Now())
	}
	g.runs.seal(n.Series)
	r.err = err
	if err == nil {
		r.response = s.responseFor(r.last.Load())
		if r.response == nil {
			r.locks, r.ended = locks, make(chan struct{})
			return
		}
	}
	locks.giveBack(locks.locks)
}

// lockAndRead acquires the object locks and then reads the object's ordering record.
func (g *Gate) lockAndRead(locks *lockSet, k Key, since time.Time) (*series, error) {
	if err := locks.await(since, func() error { return nil }); err != nil {
		return nil, err
	}
	return g.readSeries(g.deadline(), k)
}

// responseFor returns the app's response to the notification at p or to a later one. It
// returns nil if no such response is stored.
func (s *series) responseFor(p *position) *Response {
	if s.record.Token != p.series || s.LastRun < p.number {
		return nil
	}
	if response, err := s.record.StoredResponse(); err == nil {
		return response
	}
	// This process lacks the encryption key, so return only the status.
	return &Response{Status: s.record.ResponseStatus, Stub: true}
}

// makeRun sends the latest notification and shares the response with waiters in all
// processes.
func (g *Gate) makeRun(n *Notification, r *run, perform SendFunc) {
	outcome, last := Outcome{State: StateUnknown}, r.last.Load()
	r.err = ErrObjectLocked // the result if perform panics
	defer func() {
		g.releaseLater(r.locks.end(&outcome))
		close(r.ended)
	}()
	outcome = perform(r.locks.start)
	r.response, r.err = outcome.Response, nil
	// If this write fails, waiters in other processes send their own request. The observer
	// receives the error.
	_ = g.updateSeries(g.deadline(), n.Series, n.retention(), false, func(s *series) (bool, error) {
		if s.record.Token != last.series || s.LastRun >= last.number {
			return false, nil
		}
		s.Succeeded, s.LastRun = s.lastSuccess(), last.number
		r.response.Put(&s.record)
		return true, nil
	})
}
