package admin_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
	"oncegate/transport/inflight"
)

// withAuditedShop is like withShop, with a real audit log.
func withAuditedShop(t *testing.T, test func(*testing.T, *shop)) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		log, err := sqllog.SQLite(filepath.Join(t.TempDir(), "deliveries.db"), sqllog.Options{})
		s.check(err)
		defer log.Close()
		s.svc.DeliveryLog = log
		test(t, s)
	})
}

// audited returns the audit log's entries with the given action. It reads small pages, which must
// merge the decisions with the skipped events.
func (s *shop) audited(action string) (entries []admin.LogEntry) {
	s.T.Helper()
	q := admin.AuditQuery{Limit: 3}
	for more := true; more; more = q.After != "" {
		page, err := s.svc.Decisions(s.T.Context(), q)
		s.check(err)
		if len(page.Decisions) > q.Limit {
			s.T.Errorf("a page has %d entries, want at most %d", len(page.Decisions), q.Limit)
		}
		entries = append(entries, page.Decisions...)
		q.After = page.Next
	}
	return slices.DeleteFunc(entries, func(e admin.LogEntry) bool { return e.Action != action })
}

// wantSkipped checks the key and result of each skipped event in the audit log.
func (s *shop) wantSkipped(want ...string) {
	s.T.Helper()
	var got []string
	for _, e := range s.audited(admin.Skipped) {
		got = append(got, fmt.Sprint(e.Key, ":", e.Result))
		if e.Who != "alice" || e.Reason != "checked" || e.Error == "" {
			s.T.Errorf("got %+v, want the operator, her reason and an explanation", e)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.T.Errorf("the skipped events are %q, want %q", got, want)
	}
}

func TestEachSkippedEventIsAuditedWithItsReason(t *testing.T) {
	withAuditedShop(t, func(t *testing.T, s *shop) {
		s.hold(8)
		s.decide(s.decision(admin.ActionMarkDone, "e4"), "1 of 1 succeeded", 0)
		s.decide(s.decision(admin.ActionForget, "e4"), "1 of 1 succeeded", 0)
		d := s.decision(admin.ActionRetry, numbered(8)...)
		for _, ref := range d.Events[:7] {
			d.Approved = append(d.Approved, admin.Approval{Ref: ref})
		}
		s.decide(s.decision(admin.ActionMarkDone, "e1"), "1 of 1 succeeded", 0)
		s.decide(s.decision(admin.ActionErase, "e2"), "1 of 1 succeeded", 0)

		s.decide(d, "4 of 8 succeeded, 1 already done, 3 skipped", 4)
		s.wantSkipped(":rejected", "e1:already_done", "e2:changed", "e8:unconfirmed")
		if got := len(s.audited("retry")); got != 4 {
			t.Errorf("the audit log has %d retries, want 4", got)
		}
	})
}

func TestEventsThatAStoppedRetryLeavesAreOnlyCounted(t *testing.T) {
	withAuditedShop(t, func(_ *testing.T, s *shop) {
		d := s.hold(15)
		s.decide(s.decision(admin.ActionErase, "e15"), "1 of 1 succeeded", 0)
		s.App.Reply(500, "")
		s.decide(d, "10 of 15 failed, 5 skipped", 10)
		s.wantSkipped("e15:changed")
	})
}

func TestSkippedRetryOfOneEventIsNotAudited(t *testing.T) {
	withAuditedShop(t, func(_ *testing.T, s *shop) {
		d := s.hold(1)
		s.decide(s.decision(admin.ActionErase, "e1"), "1 of 1 succeeded", 0)
		s.decide(d, "1 of 1 skipped", 0)
		s.wantSkipped()
	})
}

// skipFirst runs a retry that skips the event e1.
func (s *shop) skipFirst() {
	d := s.hold(2)
	s.decide(s.decision(admin.ActionMarkDone, "e1"), "1 of 1 succeeded", 0)
	s.decide(d, "1 of 2 succeeded, 1 already done", 1)
}

func TestSkipIsNoDecisionInATimeline(t *testing.T) {
	withAuditedShop(t, func(t *testing.T, s *shop) {
		s.skipFirst()
		history, err := s.svc.Show(t.Context(), "acme", s.Claim("e1").Digest, false)
		s.check(err)
		var got []string
		for _, e := range history.Timeline {
			got = append(got, display.EntryTitle(&e))
		}
		if want := []string{"Operator's decision: mark-done", "Skipped by an operator's retry"}; !slices.Equal(got, want) {
			t.Errorf("the timeline is %q, want %q", got, want)
		}
	})
}

func TestSkipOutlivesErasingButLosesAForgottenKey(t *testing.T) {
	withAuditedShop(t, func(_ *testing.T, s *shop) {
		s.skipFirst()
		s.decide(s.decision(admin.ActionErase, "e1"), "1 of 1 succeeded", 0)
		s.wantSkipped("e1:already_done")
		s.decide(s.decision(admin.ActionForget, "e1"), "1 of 1 succeeded", 0)
		s.wantSkipped(":already_done")
	})
}

func TestSkipDoesNotRestoreAKeyThatWasForgottenDuringTheRetry(t *testing.T) {
	withAuditedShop(t, func(t *testing.T, s *shop) {
		d := s.hold(2)
		s.decide(s.decision(admin.ActionMarkDone, "e1"), "1 of 1 succeeded", 0)
		s.check(s.svc.Retry(t.Context(), d, func(p admin.Progress) {
			if p.Sending != nil {
				s.decide(s.decision(admin.ActionForget, "e1"), "1 of 1 succeeded", 0)
			}
		}))
		s.wantSkipped(":changed")
	})
}

// The refusal names the sibling, but forgetting that sibling changes only its own entries.
func TestSkipDoesNotKeepTheKeyOfAForgottenSibling(t *testing.T) {
	withAuditedShop(t, func(t *testing.T, s *shop) {
		s.reconfigure(inBatches)
		s.deliver(429, "e1", "personal")
		s.reconfigure(inBatches + ", mode: inbox")
		s.deliverDead("personal")
		s.reconfigure(inBatches)
		s.decide(s.decision(admin.ActionRetry, "personal", "e1"), "1 of 2 scheduled, 1 skipped", 1)
		s.decide(s.decision(admin.ActionForget, "personal"), "1 of 1 succeeded", 0)

		s.wantSkipped("e1:rejected")
		for _, e := range s.audited(admin.Skipped) {
			if strings.Contains(e.Error, "personal") {
				t.Errorf("the audit log says %q, want no forgotten key", e.Error)
			}
		}
	})
}

func TestUnsentEventsAreCountedApartAndStopTheRetry(t *testing.T) {
	for name, fail := range map[string]func(*shop){
		"the app is down":          func(s *shop) { s.App.Fail(forward.Unreached) },
		"a lock is in use":         func(s *shop) { endRunsAs(outcome.Busy)(s, nil) },
		"the store refuses writes": func(s *shop) { endRunsAs(outcome.Unavailable)(s, nil) },
		"the store refuses reads":  func(s *shop) { s.svc.Store = unreadableStore{s.svc.Store} },
		"oncegate is overloaded": func(s *shop) {
			s.svc.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
				return admin.Run{}, inflight.ErrOverload
			}
		},
	} {
		withAuditedShop(t, func(t *testing.T, s *shop) {
			s.retryUntil(stop{cause: func(s *shop, _ func()) { fail(s) }})
			e := s.audited(admin.BulkRetry)[0]
			if want := (deliverylog.Counts{Succeeded: 2, Unsent: 10, Skipped: 3}); e.Totals.Counts != want {
				t.Errorf("if %s, the totals are %+v, want %+v", name, e.Totals.Counts, want)
			}
			if got := display.RetryEnding(e); !strings.Contains(got, "10 could not be sent") || strings.Contains(got, "failed") {
				t.Errorf("if %s, the entry says %q, want unsent events and no failed ones", name, got)
			}
		})
	}
}

// An attempt that loses its lease reports what a later delivery would meet, such as a running claim.
func TestSentRequestNeverCountsAsUnsent(t *testing.T) {
	withAuditedShop(t, func(t *testing.T, s *shop) {
		s.svc.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
			return admin.Run{Result: string(outcome.Busy), Sent: true}, nil
		}
		if got := display.Outcome(&s.decide(s.hold(1), "1 of 1 failed", 0)[0]); strings.Contains(got, "nothing was sent") {
			t.Errorf("the outcome is %q, although the request was sent", got)
		}
		if got := s.audited("retry")[0].Result; got != admin.RetryFailed {
			t.Errorf("the audit log has the result %q, want failed", got)
		}
	})
}
