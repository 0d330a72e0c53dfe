package dashboard

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

func TestAuditLogPagesShowEveryEntryOnce(t *testing.T) {
	const entries = 250
	f := newFixture(t)
	f.log("evt_1", deliverylog.Entry{})
	var decisions []deliverylog.Entry
	for i := range entries {
		e := deliverylog.Entry{Key: lock.Key{Namespace: "shop"}, Result: "pause", Details: deliverylog.Details{Why: fmt.Sprint("reason", i)}}
		decisions = append(decisions, deliverylog.NewDecision(e))
	}
	if err := f.service.DeliveryLog.Write(t.Context(), decisions); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for target := "/audit"; ; target = f.linkOn(target, "Show older entries") {
		page := f.get(target)
		for _, reason := range regexp.MustCompile(`reason\d+`).FindAllString(page, -1) {
			if seen[reason] {
				t.Fatalf("%s repeats %s", target, reason)
			}
			seen[reason] = true
		}
		if !strings.Contains(page, "Show older entries") {
			break
		}
	}
	if len(seen) != entries {
		t.Errorf("the pages show %d entries, want %d", len(seen), entries)
	}
}

func TestAuditLogShowsWhatARetryHasLeft(t *testing.T) {
	withRetry(t, 30, "unknown", func(f *fixture, s *admin.Session, form url.Values, _ *atomic.Int64) {
		f.log("evt_other", deliverylog.Entry{})
		f.post(s, "/decide", form)
		f.shows("/audit", "30 events</b> on stripe", "still running, or its end was not recorded", "View the unfinished events")
		time.Sleep(time.Minute)
		f.shows("/audit", "10 of 30 failed, 20 skipped. It stopped because 10 retries in a row did not succeed; check the app")
		f.shows(f.linkOn("/audit", "View the unfinished events"), "evt_29")
	})
}

func TestAuditLogMarksAFailedRetryAndShowsItsStatus(t *testing.T) {
	withRetry(t, 1, "failed", func(f *fixture, s *admin.Session, form url.Values, _ *atomic.Int64) {
		f.log("evt_other", deliverylog.Entry{})
		f.post(s, "/decide", form)
		f.shows("/audit", `class="badge is-failed"`, "failed with status 500")
	})
}

func TestAuditLogNamesASkippedEvent(t *testing.T) {
	withRetry(t, 2, "fresh", func(f *fixture, s *admin.Session, form url.Values, _ *atomic.Int64) {
		f.log("evt_other", deliverylog.Entry{})
		f.put("evt_1", lock.Record{State: lock.StateUnknown})
		f.post(s, "/decide", form)
		f.shows("/audit", "1 of 2 succeeded, 1 skipped", `is-skipped">skipped</span>`, ">evt_1</a>", "The event has changed since it was shown")
		f.shows(f.eventPath("evt_1"), "Skipped by an operator")
		f.omits(f.eventPath("evt_1"), "s decision: ")
	})
}

func TestUnsentRetryIsAlarmingButNotFailed(t *testing.T) {
	withRetry(t, 2, "unreached", func(f *fixture, s *admin.Session, form url.Values, _ *atomic.Int64) {
		f.log("evt_other", deliverylog.Entry{})
		f.shows(f.post(s, "/decide", form), "Retry: 2 of 2 could not be sent", "card bad")
		f.shows("/audit", "2 of 2 could not be sent.", "View the unfinished events")
	})
}
