// Package storecheck lets oncegate start, and traffic pass, while its store is
// out of reach.
//
//	store, err := storecheck.Open(ctx, backend, storecheck.Options{Accept: accepted, Log: log})
//	if err != nil { ... } // the store answers, and is unfit: don't start
//	defer store.Close()
//
// # Examined before it is used
//
// Open examines the backend once. A backend that answers and would break its
// promise is an error, unless the weakness is accepted by name. One that does
// not answer is an outage: the Store answers every call with
// lock.ErrUnavailable, examines the backend again and again in the background,
// and lets calls through once it was found fit. So a claim is never kept in a
// store that nobody has looked at, however late the store comes.
//
// # Examined again and again
//
// Settings change, and after a failover another server answers. So the backend is
// examined every ten minutes, whenever it has made a new connection or says that it
// is unfit, and, once it was out of reach, before anything new is claimed in it. Once it is found
// unfit nothing new is claimed in it, until it was put right; what was begun goes
// on, since to leave it unwritten would make it worse.
//
// # What is known without asking
//
// State tells how the last call went, for probes and metrics that must not ask
// the store themselves.
package storecheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/lock"
)

// A Backend is a store with all its sides.
type Backend interface {
	lock.Store
	lock.Catalog
	lock.Checker
}

// Options say what Open needs.
type Options struct {
	// Accept names weaknesses that don't keep the store from being used.
	Accept []string
	// Local says that the store is on this host's own disk: where it can't be
	// opened, that is no outage that passes by itself, and Open's error.
	Local bool
	// Timeout bounds the first examination, since traffic waits for it. Zero:
	// 5 s. The later ones have a minute: tables may have to be changed. So has
	// the first of a local store, which gets no second.
	Timeout time.Duration
	// Log is told what the background finds; required.
	Log *slog.Logger
}

// Pauses between two examinations of a store that is out of reach.
const (
	firstPause = 200 * time.Millisecond
	mostPause  = 5 * time.Second

	laterTimeout = time.Minute
)

// Pauses between two examinations of a store that is used: the second where the
// last one did not find it fit.
const (
	lookEvery = 10 * time.Minute
	lookAgain = 30 * time.Second
	// Unfit may be no more than a moment of a failover, so the pauses begin short.
	firstAgain = 250 * time.Millisecond
	// However many connections are made, it is not examined more often.
	lookSoon = time.Second
)

// A Store is a Backend that is used only once it was found fit. Its methods may
// be called concurrently.
type Store struct {
	backend Backend
	o       Options
	fit     chan struct{} // closed once the backend was found fit
	stop    context.CancelFunc
	wg      sync.WaitGroup
	state   atomic.Int32
	// unwritable says that the last write failed, by the store's fault.
	unwritable atomic.Bool
	// refusing says why nothing new is claimed; nil: it is.
	refusing atomic.Pointer[error]
	unknown  atomic.Int64
	// failures counts the calls that failed, after each of which another server may answer.
	// Of these, examined were before an examination that has come to a result.
	failures, examined atomic.Uint64
	// complained says that a call's own word for unfit was logged since the store was
	// last found fit.
	complained atomic.Bool
	notified   chan struct{} // holds one where there is reason to examine it
	shutdown   context.Context

	examining sync.Mutex // held through an examination; guards what follows
	stated    string     // what was logged of the last one
	looked    time.Time  // when that began

	mu    sync.Mutex // guards proof
	proof *proof     // the examination that those who claim wait for
}

// A proof is an examination of a store that has come back.
type proof struct {
	done chan struct{} // closed when err is set
	err  error
}

// A State says how the last call of the store went.
type State int32

// The states.
const (
	Unasked State = iota
	Reachable
	Unreachable
)

// A WeakError says in which ways a store's server would break its promise. It
// is a lock.ErrUnfit.
type WeakError []lock.Weakness

// Error names each weakness, says what to change, and how to accept it.
func (e WeakError) Error() string {
	text := "the store would not keep what it promises"
	for _, w := range e {
		text += fmt.Sprintf("; %s: %s (or accept it: store.accept_weak: [%s])", w.Name, w.Detail, w.Name)
	}
	return text
}

// Unwrap returns lock.ErrUnfit.
func (e WeakError) Unwrap() error { return lock.ErrUnfit }

// Open examines the backend, and takes it over if it returns no error. Its error
// is a lock.ErrUnfit: a WeakError, or what the backend itself said. A backend
// that is out of reach is no error, unless it is local; see the package comment. Where ctx ends
// before the backend has answered, that is the same as no answer.
func Open(ctx context.Context, backend Backend, o Options) (*Store, error) {
	if o.Timeout == 0 {
		o.Timeout = 5 * time.Second
	}
	s := &Store{backend: backend, o: o, fit: make(chan struct{}), notified: make(chan struct{}, 1)}
	shutdown, stop := context.WithCancel(context.Background())
	s.shutdown, s.stop = shutdown, stop
	if c, ok := backend.(lock.ConnectNotifier); ok {
		c.OnConnect(s.notify)
	}
	first := o.Timeout
	if o.Local {
		first = max(first, laterTimeout)
	}
	err := s.examine(ctx, first)
	switch {
	case err == nil:
		close(s.fit)
	case errors.Is(err, lock.ErrUnfit), o.Local && ctx.Err() == nil:
		stop()
		return nil, err
	default:
		o.Log.Error("the store is out of reach; what needs no claim passes, and the store is tried again until it answers", "error", err)
	}
	s.wg.Go(func() {
		if s.ready() || s.keepTrying(shutdown) {
			s.keepLooking(shutdown)
		}
	})
	return s, nil
}

// keepTrying examines the backend until it is fit, and reports whether it is, or
// the Store is closed. Unfit is not the end here: traffic is passing already, and an
// operator may put it right.
func (s *Store) keepTrying(shutdown context.Context) bool {
	for pause := firstPause; ; pause = min(2*pause, mostPause) {
		if !sleep(shutdown, pause) {
			return false
		}
		err := s.examine(shutdown, max(s.o.Timeout, laterTimeout))
		switch {
		case err == nil:
			close(s.fit)
			s.o.Log.Info("the store answers and is fit; deliveries are claimed from now on")
			return true
		case shutdown.Err() != nil:
			return false
		case errors.Is(err, lock.ErrUnfit):
			s.o.Log.Error("the store answers, and is not used: it is unfit", "error", err)
		default:
			s.o.Log.Warn("the store is still out of reach", "error", err)
		}
	}
}

// keepLooking examines the backend from time to time, and where there is reason to,
// until the Store is closed.
func (s *Store) keepLooking(shutdown context.Context) {
	again := firstAgain
	for pause := lookEvery; s.rest(shutdown, pause); {
		err := s.look(shutdown)
		switch {
		case err == nil:
			pause, again = lookEvery, firstAgain
		default:
			pause, again = again, min(2*again, lookAgain/2)
		}
	}
}

// rest waits for the pause to pass, or for a reason to examine the backend, but not
// too soon after the last time. It reports whether the Store is still open.
func (s *Store) rest(shutdown context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-shutdown.Done():
		return false
	case <-s.notified:
	}
	s.examining.Lock()
	soon := time.Until(s.looked.Add(lookSoon))
	s.examining.Unlock()
	return sleep(shutdown, max(soon, 0))
}

// notify says that there is reason to examine the backend.
func (s *Store) notify() {
	select {
	case s.notified <- struct{}{}:
	default:
	}
}

// look examines the backend, and does what follows for new claims.
func (s *Store) look(shutdown context.Context) error {
	failures := s.failures.Load()
	err := s.examine(shutdown, max(s.o.Timeout, laterTimeout))
	switch {
	case err == nil:
		s.complained.Store(false)
		if s.refusing.Swap(nil) != nil {
			s.o.Log.Info("the store is fit again; deliveries are claimed from now on")
		}
	case errors.Is(err, lock.ErrUnfit):
		if s.refusing.Swap(&err) == nil {
			s.o.Log.Error("the store has become unfit: nothing new is claimed until it is put right", "error", err)
			s.notify() // it is looked at again soon
		}
	default: // it is still out of reach, which its calls say themselves
		return err
	}
	s.examined.Store(failures) // not sooner: others would claim meanwhile
	return err
}

// doubtful reports whether a call has failed since the backend was examined.
func (s *Store) doubtful() bool { return s.failures.Load() != s.examined.Load() }

// prove waits until the backend was examined, where that must be before anything new
// is claimed in it. Its error is an ErrUnavailable; whether it is fit, refusing says.
func (s *Store) prove(ctx context.Context) error {
	s.mu.Lock()
	p := s.proof
	if p == nil {
		p = &proof{done: make(chan struct{})}
		s.proof = p
		s.wg.Go(func() {
			p.err = s.look(s.shutdown)
			s.mu.Lock()
			s.proof = nil
			s.mu.Unlock()
			close(p.done)
		})
	}
	s.mu.Unlock()
	select {
	case <-p.done:
		if errors.Is(p.err, lock.ErrUnfit) {
			return nil
		}
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("the store was out of reach, and is being examined: %w: %w", lock.ErrUnavailable, ctx.Err())
	}
}

// sleep reports whether d has passed before life was over.
func sleep(shutdown context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-shutdown.Done():
		return false
	}
}

// examine asks the backend for its weaknesses, and notes what can't be learned.
func (s *Store) examine(ctx context.Context, limit time.Duration) error {
	s.examining.Lock()
	defer s.examining.Unlock()
	s.looked = time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	found, err := s.backend.Check(ctx)
	s.reached(err)
	if err != nil {
		return err
	}
	var weak WeakError
	var accepted, unknown []lock.Weakness
	for _, w := range found {
		switch {
		case slices.Contains(s.o.Accept, w.Name):
			accepted = append(accepted, w)
		case w.Unknown:
			unknown = append(unknown, w)
		default:
			weak = append(weak, w)
		}
	}
	s.unknown.Store(int64(len(unknown)))
	s.say(accepted, unknown)
	if weak != nil {
		return weak
	}
	return nil
}

// say logs what is let pass, where that has changed.
func (s *Store) say(accepted, unknown []lock.Weakness) {
	now := fmt.Sprint(accepted, unknown)
	if now == s.stated {
		return
	}
	s.stated = now
	for _, w := range accepted {
		s.o.Log.Warn("a weakness of the store is accepted by configuration", "weakness", w.Name, "detail", w.Detail)
	}
	for _, w := range unknown {
		s.o.Log.Warn("the store could not be asked about a weakness", "weakness", w.Name, "detail", w.Detail)
	}
}

// note keeps how a call went.
func (s *Store) note(err error) {
	back := s.reached(err)
	switch {
	case errors.Is(err, lock.ErrUnfit) && s.refusing.Load() == nil:
		if s.complained.CompareAndSwap(false, true) {
			s.o.Log.Error("the store answers, and is unfit; it is examined", "error", err)
		}
		s.notify()
	case back:
		s.notify()
	case errors.Is(err, lock.ErrUnavailable):
		s.failures.Add(1)
	}
}

// reached keeps whether the backend answered, and reports whether it did so for the
// first time after it had not. What the caller's own context cut short says nothing of
// it, unless it says so itself.
func (s *Store) reached(err error) (back bool) {
	switch {
	case err == nil || errors.Is(err, lock.ErrUnfit):
		return State(s.state.Swap(int32(Reachable))) == Unreachable
	case errors.Is(err, lock.ErrUnavailable):
		s.state.Store(int32(Unreachable))
	}
	return false
}

// State tells how the last call of the store went. It does not ask it.
func (s *Store) State() State { return State(s.state.Load()) }

// Up reports whether the store answered the last call, and did not fail the last write:
// one whose disk is full is still read. It does not ask it.
func (s *Store) Up() bool { return s.State() == Reachable && !s.unwritable.Load() }

// Unknown is how many weaknesses the backend could not be asked about when it was
// last examined, those left out that are accepted.
func (s *Store) Unknown() int { return int(s.unknown.Load()) }

// Fit reports whether the backend is used for new claims: it was found fit, and
// has not become unfit since.
func (s *Store) Fit() bool { return s.ready() && s.refusing.Load() == nil }

// Reached reports whether the backend was ever found fit.
func (s *Store) Reached() bool { return s.ready() }

// ready reports whether the backend was ever found fit.
func (s *Store) ready() bool {
	select {
	case <-s.fit:
		return true
	default:
		return false
	}
}

// unready is the error of every call before the backend was found fit.
func unready(doing string) error {
	return fmt.Errorf("%s: %w: it has not been found fit yet", doing, lock.ErrUnavailable)
}
