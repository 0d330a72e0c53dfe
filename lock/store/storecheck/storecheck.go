// Package storecheck verifies that a store is safely configured before claims are kept in
// it. It also lets oncegate start, and pass other traffic through, while the store is down.
//
//	store, err := storecheck.Open(ctx, backend, storecheck.Options{Accept: accepted, Log: log})
//	if err != nil { ... } // the store is reachable but unusable
//	defer store.Close()
//
// # At startup
//
// Open checks the backend once. An unsafe setting is an error unless it is listed in
// Options.Accept. An unreachable backend is not an error: every call returns
// lock.ErrUnavailable until a background check passes.
//
// # While running
//
// Settings can change, and a failover can switch to another server. The check is therefore
// repeated every ten minutes, after a new connection, after lock.ErrUnusable, and before the
// first new claim after an outage. While the backend is unusable, new claims are rejected.
// Running attempts can still save their outcomes, since losing those would be worse.
//
// An unusable backend is checked at least every five seconds, each time on new connections. The
// old ones might never see the fix, because they keep their server and their session's settings.
package storecheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
)

// A Backend is a store that can be checked.
type Backend interface {
	lock.Store
	lock.Catalog
	lock.Checker
}

// Options configures Open.
type Options struct {
	// Accept lists the unsafe settings to tolerate, by their [lock.Weakness] names, such as
	// "fsync".
	Accept []string
	// Local is true for a store on this host's disk. Open then fails if the store is
	// unavailable, because that is unlikely to be temporary.
	Local bool
	// KeepTrying makes Open treat every failed check like an outage, and never return an error.
	KeepTrying bool
	// Timeout limits the first check, which delays startup. The default is five seconds.
	// Later checks, and the first check of a local store, get at least a minute because they
	// may migrate tables.
	Timeout time.Duration
	// Log is required.
	Log *slog.Logger
}

// Backoff and timeout for checking a store that has never passed a check.
const (
	firstPause = 200 * time.Millisecond
	maxPause   = 5 * time.Second

	laterTimeout = time.Minute
)

// Intervals between checks of a store that is in use.
const (
	checkInterval = 10 * time.Minute
	// After a failed check, back off from firstRecheck to maxPause. The first
	// delay is short because the cause may be a brief failover.
	firstRecheck = 250 * time.Millisecond
	// minCheckInterval limits the rate of checks triggered by new connections and errors.
	minCheckInterval = time.Second
)

// A Store wraps a Backend, and rejects calls until the Backend's settings have passed a
// safety check. It is safe for concurrent use.
type Store struct {
	backend Backend
	o       Options
	usable  chan struct{} // closed when the backend first passes a check
	stop    context.CancelFunc
	wg      sync.WaitGroup
	state   atomic.Int32
	// unwritable is the error of the last write, if that found the store unavailable or unusable.
	unwritable atomic.Pointer[error]
	shortage   atomic.Pointer[shortage] // nil unless a claim has failed since one last succeeded
	// startupErr is the result of the last check before usable was closed.
	startupErr atomic.Pointer[error]
	// rejecting is the reason why new claims are rejected, or nil.
	rejecting atomic.Pointer[error]
	// failures counts the calls that found the store unavailable. checkedFailures is the
	// count at the start of the last check that reached the store. If they differ, a
	// failover may have switched to a server whose settings have not been checked.
	failures, checkedFailures atomic.Uint64
	// loggedUnusable is true if a call's ErrUnusable was logged since the last successful
	// check.
	loggedUnusable atomic.Bool
	notified       chan struct{} // signaled to request a check
	shutdown       context.Context

	checking  chan struct{} // a semaphore that is held during a check; guards the next three fields
	logged    string        // the weaknesses that were last logged
	lastCheck time.Time     // when the last check started
	refused   bool          // the last check found the backend unusable

	mu          sync.Mutex         // guards the fields below
	sharedCheck *sharedCheck       // the running check that new claims wait for, or nil
	interrupt   context.CancelFunc // ends the latest background check; nil before the first
}

// A sharedCheck is a check after an outage that several callers can wait for.
type sharedCheck struct {
	done chan struct{} // closed when err is set
	err  error
}

// A State reports whether the last call reached the store.
type State int32

// Values of State.
const (
	Unchecked State = iota
	Reachable
	Unreachable
)

// A WeakError lists a store's unsafe settings. It wraps lock.ErrUnusable.
type WeakError []lock.Weakness

// Unaccepted returns the weaknesses that are certain and that accept does not name, or nil.
func Unaccepted(found []lock.Weakness, accept []string) (weak WeakError) {
	for _, w := range found {
		if !w.Unknown && !slices.Contains(accept, w.Name) {
			weak = append(weak, w)
		}
	}
	return weak
}

// Error describes each weakness and how to fix or accept it.
func (e WeakError) Error() string {
	text := "the store's settings are unsafe"
	var names []string
	for _, w := range e {
		text += fmt.Sprintf("; %s: %s", w.Name, w.Detail)
		names = append(names, w.Name)
	}
	return fmt.Sprintf("%s; if the store is safe anyway, add store.accept_risks: [%s] or ONCEGATE_STORE_ACCEPT_RISKS=%s",
		text, strings.Join(names, ", "), strings.Join(names, ","))
}

// Unwrap returns lock.ErrUnusable.
func (e WeakError) Unwrap() error { return lock.ErrUnusable }

// Open checks backend and, on success, takes ownership of it. If the backend is unusable,
// the error wraps lock.ErrUnusable and may be a WeakError. An unreachable backend is only an
// error with Options.Local. If ctx ends first, checking continues in the background.
func Open(ctx context.Context, backend Backend, o Options) (*Store, error) {
	if o.Timeout == 0 {
		o.Timeout = 5 * time.Second
	}
	s := &Store{backend: backend, o: o, usable: make(chan struct{}), notified: make(chan struct{}, 1), checking: make(chan struct{}, 1)}
	shutdown, stop := context.WithCancel(context.Background())
	s.shutdown = shutdown
	s.stop = stop
	if c, ok := backend.(lock.ConnectNotifier); ok {
		c.OnConnect(s.connected)
	}
	first := o.Timeout
	if o.Local && !o.KeepTrying {
		first = max(first, laterTimeout)
	}
	err := s.runCheck(ctx, first)
	s.startupErr.Store(&err)
	permanent := errors.Is(err, lock.ErrUnusable) || o.Local && ctx.Err() == nil
	switch {
	case err == nil:
		close(s.usable)
	case permanent && !o.KeepTrying:
		stop()
		return nil, err
	default:
		o.Log.Error("store is unavailable; starting without it and retrying in the background", "error", err)
	}
	s.wg.Go(func() {
		if s.ready() || s.keepTrying(shutdown) {
			s.keepChecking(shutdown)
		}
	})
	return s, nil
}

// keepTrying repeats the first check until it passes, and returns false if the Store is
// closed first. An unusable backend is not fatal here, because oncegate is already serving
// traffic and an operator may fix the store.
func (s *Store) keepTrying(shutdown context.Context) bool {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		if !sleep.For(shutdown, pause) {
			return false
		}
		err := s.runCheck(shutdown, max(s.o.Timeout, laterTimeout))
		s.startupErr.Store(&err)
		switch {
		case err == nil:
			close(s.usable)
			s.o.Log.Info("store is available and passed its checks")
			return true
		case shutdown.Err() != nil:
			return false
		case errors.Is(err, lock.ErrUnusable):
			s.o.Log.Error("store is reachable but failed its checks, so it is not used", "error", err)
		default:
			s.o.Log.Warn("store is still unavailable", "error", err)
		}
	}
}

// keepChecking checks the backend periodically and on request until the Store is closed.
func (s *Store) keepChecking(shutdown context.Context) {
	again := firstRecheck
	for pause := checkInterval; s.waitForNextCheck(shutdown, pause); {
		err := s.recheckInBackground(shutdown)
		switch {
		case err == nil:
			pause, again = checkInterval, firstRecheck
		default:
			pause, again = again, min(2*again, maxPause)
		}
	}
}

// recheckInBackground is like recheck, but gives way to a check that new claims wait for.
func (s *Store) recheckInBackground(shutdown context.Context) error {
	ctx, cancel := context.WithCancel(shutdown)
	defer cancel()
	s.mu.Lock()
	s.interrupt = cancel
	s.mu.Unlock()
	return s.recheck(ctx)
}

// waitForNextCheck waits until pause has passed or a check is requested. It returns false if
// the Store was closed.
func (s *Store) waitForNextCheck(shutdown context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-shutdown.Done():
		return false
	case <-s.notified:
	}
	s.checking <- struct{}{}
	soon := time.Until(s.lastCheck.Add(minCheckInterval))
	<-s.checking
	return sleep.For(shutdown, soon)
}

// connected requests a check of a new connection's server. An unusable backend keeps to its
// schedule, or each check would request the next one by reconnecting.
func (s *Store) connected() {
	if s.rejecting.Load() == nil {
		s.notify()
	}
}

// notify requests a check.
func (s *Store) notify() {
	select {
	case s.notified <- struct{}{}:
	default:
	}
}

// recheck checks the backend and starts or stops rejecting new claims accordingly.
func (s *Store) recheck(ctx context.Context) error {
	failures := s.failures.Load()
	err := s.runCheck(ctx, max(s.o.Timeout, laterTimeout))
	switch {
	case err == nil:
		s.loggedUnusable.Store(false)
		if s.rejecting.Swap(nil) != nil {
			s.o.Log.Info("store passed its checks again; accepting new events")
		}
	case errors.Is(err, lock.ErrUnusable):
		if s.rejecting.Swap(&err) == nil {
			s.o.Log.Error("store failed its checks; not claiming new events until it is fixed", "error", err)
			s.notify() // check again soon
		}
	default: // still unreachable, so calls fail anyway
		return err
	}
	// Updating checkedFailures lets new claims proceed without waiting for a check. It must
	// therefore come after s.rejecting is set, or a claim could be written to a store that
	// has just failed its check.
	s.checkedFailures.Store(failures)
	return err
}

// needsCheck reports whether a call has failed since the last check.
func (s *Store) needsCheck() bool { return s.failures.Load() != s.checkedFailures.Load() }

// awaitCheck starts or joins a check and waits for it. It returns an error only if the check
// did not complete. The check's result is in s.rejecting.
func (s *Store) awaitCheck(ctx context.Context) error {
	s.mu.Lock()
	p := s.sharedCheck
	if p == nil {
		// Checks run one at a time, and a background check from before the outage may be waiting on
		// a connection that will never reply.
		if s.interrupt != nil {
			s.interrupt()
		}
		p = &sharedCheck{done: make(chan struct{})}
		s.sharedCheck = p
		s.wg.Go(func() {
			p.err = s.recheck(s.shutdown)
			s.mu.Lock()
			s.sharedCheck = nil
			s.mu.Unlock()
			close(p.done)
		})
	}
	s.mu.Unlock()
	select {
	case <-p.done:
		if errors.Is(p.err, lock.ErrUnusable) {
			return nil
		}
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("the store is being checked after an outage: %w: %w", lock.ErrUnavailable, ctx.Err())
	}
}

// runCheck checks the backend's settings within the time limit.
func (s *Store) runCheck(ctx context.Context, limit time.Duration) error {
	s.checking <- struct{}{}
	defer func() { <-s.checking }()
	s.lastCheck = time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// Reconnect now and not right after the refusal, so that no connection that was opened in
	// between remains in use if this check passes.
	if r, ok := s.backend.(lock.Reconnector); ok && s.refused {
		r.Reconnect(ctx)
	}
	err := s.checkSettings(ctx)
	s.refused = errors.Is(err, lock.ErrUnusable)
	return err
}

// checkSettings returns a WeakError for unsafe settings that Options.Accept does not list. A
// setting that could not be read is only logged.
func (s *Store) checkSettings(ctx context.Context) error {
	found, err := s.backend.Check(ctx)
	s.reached(err)
	if err != nil {
		return err
	}
	var accepted, unknown []lock.Weakness
	for _, w := range found {
		switch {
		case slices.Contains(s.o.Accept, w.Name):
			accepted = append(accepted, w)
		case w.Unknown:
			unknown = append(unknown, w)
		}
	}
	s.logTolerated(accepted, unknown)
	if weak := Unaccepted(found, s.o.Accept); weak != nil {
		return weak
	}
	return nil
}

// logTolerated warns about unsafe settings that the operator has accepted, and about
// settings that could not be read. It logs nothing if both lists are the same as after the
// previous check.
func (s *Store) logTolerated(accepted, unknown []lock.Weakness) {
	now := fmt.Sprint(accepted, unknown)
	if now == s.logged {
		return
	}
	s.logged = now
	for _, w := range accepted {
		s.o.Log.Warn("store has an unsafe setting that store.accept_risks allows", "weakness", w.Name, "detail", w.Detail)
	}
	for _, w := range unknown {
		s.o.Log.Warn("could not check a store setting", "weakness", w.Name, "detail", w.Detail)
	}
}

// note updates the store's State from the error of a backend call. It requests a safety
// check if the store has just become unusable, or is reachable again after an outage.
func (s *Store) note(err error) {
	back := s.reached(err)
	switch {
	case errors.Is(err, lock.ErrUnusable) && s.rejecting.Load() == nil:
		if s.loggedUnusable.CompareAndSwap(false, true) {
			s.o.Log.Error("a store operation failed because the store is unusable; checking its settings", "error", err)
		}
		s.notify()
	case back:
		s.notify()
	case errors.Is(err, lock.ErrUnavailable):
		s.failures.Add(1)
	}
}

// reached updates the State from err and reports whether the store has just become reachable
// again. Other errors, such as a plain context.Canceled, leave the State unchanged.
func (s *Store) reached(err error) (back bool) {
	switch {
	case err == nil || errors.Is(err, lock.ErrUnusable):
		return State(s.state.Swap(int32(Reachable))) == Unreachable
	case errors.Is(err, lock.ErrUnavailable):
		s.state.Store(int32(Unreachable))
	}
	return false
}

// State reports whether the last call reached the store. It does not contact the store.
func (s *Store) State() State { return State(s.state.Load()) }

// Up reports whether the last call reached the store and the store accepts writes. A store
// with a full disk is reachable but not up. Up does not contact the store.
func (s *Store) Up() bool { return s.State() == Reachable && s.unwritable.Load() == nil }

// WriteError returns why new claims cannot be written, judging by the last safety check and the
// latest writes, or nil. It does not contact the store.
func (s *Store) WriteError() error {
	if !s.ready() {
		return s.unready("apply")
	}
	if why := cmp.Or(s.rejecting.Load(), s.unwritable.Load()); why != nil {
		return *why
	}
	if known := s.shortage.Load(); known.recent() && known.certain {
		return known.err
	}
	return nil
}

// Usable reports whether new claims are allowed, which requires that the backend passed the
// last safety check that could reach it.
func (s *Store) Usable() bool { return s.ready() && s.rejecting.Load() == nil }

// Reached reports whether the backend has ever passed a check.
func (s *Store) Reached() bool { return s.ready() }

func (s *Store) ready() bool {
	select {
	case <-s.usable:
		return true
	default:
		return false
	}
}

// unready returns the error for calls before the backend has passed a check.
func (s *Store) unready(op string) error {
	if err := *s.startupErr.Load(); errors.Is(err, lock.ErrUnusable) {
		return fmt.Errorf("%s: %w: %s", op, lock.ErrUnavailable, err.Error())
	}
	return fmt.Errorf("%s: %w: it has not passed its startup check yet", op, lock.ErrUnavailable)
}
