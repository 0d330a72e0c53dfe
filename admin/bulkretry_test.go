package admin_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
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

func (s *shop) bulkEntries() []deliverylog.Entry {
	return slices.DeleteFunc(slices.Clone(s.audit.entries), func(e deliverylog.Entry) bool { return e.Result != admin.BulkRetry })
}

// asStored returns c in the form that earlier releases can read.
func asStored(c deliverylog.Counts) deliverylog.Counts {
	c.Failed += c.Unsent
	return c
}

func TestBulkEntryHasTheTotalsAndTheReasonForStopping(t *testing.T) {
	for name, c := range stops {
		withShop(t, oldSecret, func(t *testing.T, s *shop) {
			var want display.Summary
			for _, o := range s.retryUntil(c) {
				want.Add(&o)
			}
			entries := s.bulkEntries()
			if len(entries) != 1 {
				t.Fatalf("if %s, the retry has %d entries, want 1", name, len(entries))
			}
			if got := entries[0].Totals; got.Selected != 15 || got.Counts != asStored(want.Counts) || got.Skipped == 0 {
				t.Errorf("if %s, the totals are %+v, want 15 selected and %s", name, got, want)
			}
			if got := entries[0].Ended; got != string(c.result) {
				t.Errorf("if %s, the retry ended as %q, want %q", name, got, c.result)
			}
		})
	}
}

func TestBulkEntryIsWrittenFirstAndStaysAmongTheNewest(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		s.check(s.svc.Retry(t.Context(), s.hold(60), func(admin.Progress) {
			at := slices.IndexFunc(s.audit.entries, func(e deliverylog.Entry) bool { return e.Result == admin.BulkRetry })
			if newer := len(s.audit.entries) - 1 - at; at < 0 || newer > 30 {
				t.Fatalf("the retry's entry has the index %d of %d, want one of the last 30", at, len(s.audit.entries))
			}
			if e := s.audit.entries[at]; e.Ended != string(admin.RetryStarted) || e.Who != "alice" || e.Why != "checked" {
				t.Fatalf("during the retry, its entry is %+v, want the operator, the reason and no end", e.Details)
			}
		}))
		if got := s.bulkEntries()[0].Ended; got != string(admin.RetryFinished) {
			t.Errorf("the retry ended as %q, want finished", got)
		}
	})
}

func TestRetryOfOneEventHasNoBulkEntry(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		s.decide(s.hold(1), "1 of 1 succeeded", 1)
		if got := s.bulkEntries(); len(got) > 0 {
			t.Errorf("got %+v, want no entry", got)
		}
	})
}

// A stalledLog is a delivery log whose writes never finish.
type stalledLog struct{ deliverylog.Store }

func (stalledLog) Write(ctx context.Context, _ []deliverylog.Entry) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestBulkRetryNeedsNoAuditLog(t *testing.T) {
	for _, log := range []deliverylog.Store{nil, stalledLog{}} {
		withShop(t, oldSecret, func(t *testing.T, s *shop) {
			s.svc.DeliveryLog = log
			if o := s.decide(s.hold(3), "3 of 3 succeeded", 3)[0]; o.Unlogged == "" {
				t.Errorf("with the log %T, the outcome does not report the missing entry", log)
			}
		})
	}
}

func TestEntryWithoutAnEndShowsItsTotalsSoFar(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		var got string
		s.check(s.svc.Retry(t.Context(), s.hold(4), func(p admin.Progress) {
			if p.Sending != nil {
				e := s.bulkEntries()[0]
				got = display.RetryEnding(admin.LogEntry{Result: admin.RetryResult(e.Ended), Totals: e.Totals})
				time.Sleep(time.Second) // a slow app
			}
		}))
		if want := "not recorded. At its last update, 3 of 4 succeeded."; !strings.HasSuffix(got, want) {
			t.Errorf("before the last request, the entry says %q, want %q", got, want)
		}
	})
}

func TestCSVHasTheTotalsAfterTheOtherColumns(t *testing.T) {
	entry := admin.LogEntry{Action: admin.BulkRetry, Result: admin.RetryFinished, Totals: &deliverylog.RetryTotals{Selected: 57, Succeeded: 29, Failed: 5, Unsent: 3, Skipped: 20}}
	var got strings.Builder
	err := admin.ExportDecisions(&got, func(yield func([]admin.LogEntry, error) bool) { yield([]admin.LogEntry{entry}, nil) })
	const want = "at,action,route,key,who,reason,digest,result,selected,succeeded,scheduled,not_sent,failed,skipped,already_done,stopped_by,unsent\n" +
		"0001-01-01T00:00:00Z,bulk-retry,,,,,,finished,57,29,0,0,5,20,0,,3\n"
	if err != nil || got.String() != want {
		t.Errorf("got %q and %v, want %q", &got, err, want)
	}
}

func TestEventThatIsFinishedMeanwhileIsNoFailure(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		d := s.hold(3)
		s.decide(s.decision(admin.ActionRetry, "e2"), "1 of 1 succeeded", 1)
		outcomes := s.decide(d, "2 of 3 succeeded, 1 already done", 2)
		if got := display.Outcome(&outcomes[1]); !strings.HasPrefix(got, "already done") {
			t.Errorf("the finished event is %q, want already done", got)
		}
	})
}

func TestOverlappingRetriesLogNoFailure(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		d := s.hold(4)
		// The other retry begins e1 between this retry's plan and its claim, and e2 before its plan.
		var others sync.WaitGroup
		other := &admin.Service{
			Store: s.svc.Store, Namespace: s.svc.Namespace, Config: s.svc.Config, Scopes: s.svc.Scopes, Forwardable: s.svc.Forwardable, Resend: s.svc.Resend,
		}
		begun := false
		s.App.Handle(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		s.check(s.svc.Retry(t.Context(), d, func(p admin.Progress) {
			if p.Sending == nil || begun {
				return
			}
			begun = true
			for _, key := range []string{"e1", "e2"} {
				one := s.decision(admin.ActionRetry, key)
				others.Go(func() {
					if _, err := other.Decide(t.Context(), one); err != nil {
						t.Error(err)
					}
				})
			}
			synctest.Wait()
		}))
		others.Wait()
		if got := s.bulkEntries()[0].Totals; got.Counts != (deliverylog.Counts{Succeeded: 2, AlreadyDone: 2}) || s.App.Count() != 8 {
			t.Errorf("the totals are %+v after %d requests, want 2 succeeded and 2 already done after 8", got, s.App.Count())
		}
	})
}

func TestRetryOfADoneEventThatCannotBeSentIsAFailure(t *testing.T) {
	withShop(t, oldSecret+", store_requests: full", func(_ *testing.T, s *shop) {
		s.deliver(200, "e1")
		endRunsAs(outcome.Busy)(s, nil)
		s.decide(s.decision(admin.ActionRetry, "e1"), "1 of 1 could not be sent", 0)
	})
}
