package dashboard

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

func TestEmptyListOfFailedEventsLinksToTheOtherFailures(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown})
	f.shows(f.linkOn("/events?status=failed", "View all unfinished events"), "evt_1")
}

func TestProgressCountsTheEventsOfABatch(t *testing.T) {
	withRetry(t, 6, "fresh", func(f *fixture, s *admin.Session, form url.Values, _ *atomic.Int64) {
		f.service.Forwardable = func(lock.Key, []byte) (keys []lock.Key, _ error) {
			for i := range 6 {
				keys = append(keys, lock.KeyOf("shop", "stripe", fmt.Sprint("evt_", i)))
			}
			return keys, nil
		}
		f.service.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
			time.Sleep(2 * quickDecision)
			return admin.Run{Result: "fresh"}, nil
		}
		form["event"] = form["event"][:1]
		f.shows(previewURL(form), "Confirm: retry 6 events")
		f.shows(f.post(s, "/decide", form), "0 of 6 events handled")
		time.Sleep(time.Minute)
	})
}

func TestFullListOfRejectionsSaysAtLeast(t *testing.T) {
	for deliveries, want := range map[int]bool{fleet.MaxRejected - 1: false, fleet.MaxRejected + 50: true} {
		f := newFixture(t)
		f.service.Tracker = fleet.NewTracker()
		for i := range deliveries {
			payload := sha256.Sum256(fmt.Append(nil, i))
			f.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Unkeyed, Signature: outcome.SignatureValid, Payload: payload})
		}
		page := f.get("/rejected")
		if got := strings.Contains(page, "At least 100 verified"); got != want || !strings.Contains(page, "verified deliveries were rejected") {
			t.Errorf("after %d rejections, the page says \"at least\": %t, want %t", deliveries, got, want)
		}
	}
}
