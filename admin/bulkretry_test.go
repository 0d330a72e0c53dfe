package admin_test

import (
	"context"
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// A stop is a reason for which a retry skips the rest of its events.
type stop struct {
	result admin.RetryResult
	advice string
	cause  func(s *shop, interrupt func())
}

func endRunsAs(result outcome.Result) func(*shop, func()) {
	return func(s *shop, _ func()) {
		s.svc.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
			return admin.Run{Result: string(result)}, nil
		}
	}
}

type unreadableStore struct{ lock.Store }

func (unreadableStore) Read(context.Context, []lock.Key) ([]lock.Record, error) {
	return nil, lock.ErrUnavailable
}

var stops = map[string]stop{
	"the app fails":            {admin.RetryAppFailed, "check the app", func(s *shop, _ func()) { s.App.Reply(500, "") }},
	"the store refuses reads":  {admin.RetryStoreFailed, "check the store", func(s *shop, _ func()) { s.svc.Store = unreadableStore{s.svc.Store} }},
	"the store refuses writes": {admin.RetryStoreFailed, "check the store", endRunsAs(outcome.Unavailable)},
	"a lock is in use":         {admin.RetryBlocked, "the last one's result", endRunsAs(outcome.Busy)},
	"the operator stops it":    {admin.RetryInterrupted, "interrupted", func(_ *shop, interrupt func()) { interrupt() }},
	"the replica stops": {admin.RetryShutdown, "oncegate was stopping", func(s *shop, interrupt func()) {
		s.svc.Stopping = func() bool { return true }
		interrupt()
	}},
}

// hold delivers n events that the app fails, and returns a retry of them.
func (s *shop) hold(n int) admin.Decision {
	for _, key := range numbered(n) {
		s.deliver(500, key)
	}
	return s.decision(admin.ActionRetry, numbered(n)...)
}

// retryUntil retries 15 events, and causes the stop after the second one.
func (s *shop) retryUntil(c stop) (outcomes []admin.Outcome) {
	ctx, interrupt := context.WithCancel(s.T.Context())
	defer interrupt()
	s.check(s.svc.Retry(ctx, s.hold(15), func(p admin.Progress) {
		if outcomes = append(outcomes, p.Outcomes...); len(outcomes) == 2 && p.Outcomes != nil {
			c.cause(s, interrupt)
		}
	}))
	return outcomes
}

func TestSkippedEventNamesWhatStoppedTheRetry(t *testing.T) {
	for name, c := range stops {
		withShop(t, oldSecret, func(t *testing.T, s *shop) {
			if got := s.retryUntil(c)[14].Error; !strings.Contains(got, c.advice) {
				t.Errorf("if %s, the last event is %q, want %q in that", name, got, c.advice)
			}
		})
	}
}
