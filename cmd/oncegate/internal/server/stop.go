package server

import (
	"context"
	"errors"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// Time limits for the shutdown steps that follow draining.
const (
	responseStopTimeout    = time.Second             // responding to cancelled attempts
	telemetryStopTimeout   = 2500 * time.Millisecond // exporting buffered telemetry
	healthStopTimeout      = time.Second
	adminStopTimeout       = 2 * time.Second
	deliveryLogStopTimeout = 2500 * time.Millisecond
	logStopTimeout         = 500 * time.Millisecond // flushing the log to a slow reader
)

// shutdownContext returns a context that only its timeout cancels.
func shutdownContext(limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), limit)
}

// stop shuts the service down in an order that loses no events:
//
//  1. Report not ready, and keep serving for drain_delay with keep-alive disabled.
//     Under systemd, also keep serving while the running requests finish.
//  2. Start drain_timeout. Keep serving while the inbox and the queues finish, for up to half of it.
//  3. Stop accepting connections. If systemd keeps the socket, new ones wait for the next process.
//  4. Answer the connections that were accepted, and then close the Gate.
//  5. When drain_timeout ends, mark the remaining attempts as unknown.
//  6. Close the delivery log, the journal, the store and telemetry.
func (s *service) stop() error {
	c := s.current.Load()
	// Log the results that have not reached the store now, in case we are killed before
	// shutdown finishes. Kubernetes stops a sidecar after the app, so little of the pod's
	// terminationGracePeriodSeconds may be left.
	s.logWrites("write is pending at start of shutdown", s.gate.Unsaved())
	drained := s.beginDrain()
	if c.DrainDelay > 0 {
		time.Sleep(c.DrainDelay)
	}
	if s.sockets.Kept() {
		// Otherwise new connections would wait behind one slow request. Their senders would give
		// up and retry, and a route that is not enforced would run both copies. This wait comes
		// before drain_timeout, because the requests that start meanwhile may need all of it.
		serving, stopServing := shutdownContext(min(c.DrainTimeout/2, c.SpareStopTime))
		s.public.AwaitEarlyRequests(serving)
		stopServing()
	}
	// Stop the configuration watcher, so that no reload races with the steps below.
	s.endWork()
	s.work.Wait()
	s.stopBackground()
	ctx, cancel := context.WithTimeout(context.Background(), c.DrainTimeout)
	defer cancel()
	// The Gate also waits for requests that have only a lock, but cannot cancel them.
	defer context.AfterFunc(ctx, s.handler.Abort)()
	s.awaitWorkers(drained, c.DrainTimeout/2)
	var err error
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		err = s.public.Shutdown(ctx)
	}()
	claimsErr := s.closeClaims()
	select {
	case <-answered:
	case <-time.After(halfOfRest(ctx)):
		// An attempt that started later would probably be cut off, and become unknown. With the
		// Gate closed, its delivery is rejected instead, and the sender can safely retry.
	}
	pending := errors.Join(claimsErr, s.gate.Close(ctx))
	s.inbox.Wait()
	s.logUnsaved(s.gate.Unsaved())
	// Every attempt has now finished, or been cancelled and marked as unknown.
	<-answered
	s.handler.Abort()
	if errors.Is(err, context.DeadlineExceeded) {
		s.log.Warn("drain timed out; closing remaining connections", "drain_timeout", c.DrainTimeout.String())
		err = s.closePublic()
	}
	s.handler.Close() // counts the last deliveries before closeAdmin saves the counters
	err = errors.Join(err, pending, s.closeAdmin(), s.engine.Close())
	s.stopGuard()
	err = errors.Join(err, s.closeDeliveryLog(), s.closeJournal(), s.store.Close(), s.closeTelemetry())
	drained() // wait for the final broker acknowledgements
	s.serving.Wait()
	if err != nil {
		s.log.Error("shutdown finished with errors", "error", err)
	}
	return err
}

// beginDrain stops starting inbox events and queue messages, disables keep-alive and reports
// this replica as not ready. HTTP requests are still served. It may be called repeatedly.
// The returned function waits until the queue consumers have stopped.
func (s *service) beginDrain() (drained func()) {
	s.draining.Store(true)
	s.inbox.Stop() // the app may be shutting down too
	s.public.Drain()
	s.health.Drain()
	return s.queues.Drain()
}

// awaitWorkers waits until the inbox's workers have exited and drained has returned, or until
// limit has passed. The listener and the Gate stay open meanwhile, because some providers never
// retry a refused delivery. limit must leave time for the requests that start just before it ends.
func (s *service) awaitWorkers(drained func(), limit time.Duration) {
	finished := make(chan struct{})
	s.serving.Go(func() {
		defer close(finished)
		s.inbox.Wait()
		drained()
	})
	select {
	case <-finished:
	case <-time.After(limit):
	}
}

// halfOfRest returns half of the time until ctx's deadline.
func halfOfRest(ctx context.Context) time.Duration {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline) / 2
}

// maxLoggedWrites limits how many unsaved writes are logged individually.
const maxLoggedWrites = 1000

// logUnsaved logs the writes that never reached the store, so that an operator can repair
// the events if the journal is deleted along with the pod.
func (s *service) logUnsaved(unsaved []lock.UnsavedWrite) {
	if len(unsaved) == 0 {
		return
	}
	s.logWrites("write was not saved before shutdown", unsaved)
	journaled, done := 0, 0
	for _, l := range unsaved {
		if l.Journaled {
			journaled++
		}
		if l.State == lock.StateDone {
			done++
		}
	}
	s.log.Error("stopped with unsaved writes; their events will become unknown unless another process recovers this journal",
		"unsaved", len(unsaved), "would_be_done", done, "in_journal", journaled, "not_listed", max(0, len(unsaved)-maxLoggedWrites), "journal_dir", s.current.Load().JournalDir)
}

// logWrites logs message once for each write that has not reached the store, up to
// maxLoggedWrites times.
func (s *service) logWrites(message string, unsaved []lock.UnsavedWrite) {
	for _, l := range unsaved[:min(len(unsaved), maxLoggedWrites)] {
		would := l.State.String()
		if l.State == lock.StateNone {
			would = "as before" // undoes a claim whose write timed out
		}
		s.log.Error(message, "scope", l.Key.Scope, "key", outcome.Cut(l.Text), "digest", l.Key.Digest.String(), "would_be", would, "in_journal", l.Journaled)
	}
}

// closePublic briefly waits for the responses to cancelled attempts, and then closes all
// connections.
func (s *service) closePublic() error {
	ctx, cancel := context.WithTimeout(context.Background(), responseStopTimeout)
	defer cancel()
	err := s.public.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return s.public.Close()
	}
	return err
}

// closeTelemetry flushes telemetry and stops the health listener. An unreachable collector
// does not make shutdown fail.
func (s *service) closeTelemetry() error {
	if err := s.export(); err != nil {
		s.log.Warn("not all telemetry was exported", "error", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), healthStopTimeout)
	defer cancel()
	if err := s.health.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil // a stuck scrape is not a shutdown failure
}

func (s *service) export() error {
	ctx, cancel := context.WithTimeout(context.Background(), telemetryStopTimeout)
	defer cancel()
	return s.tel.Shutdown(ctx)
}
