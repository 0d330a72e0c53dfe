package janitor_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/janitor"
)

// A failingMarker is a slow lock.Resolver that always fails. It counts the reads of each event.
type failingMarker map[string]int

func (m failingMarker) Ask(_ context.Context, q lock.Question) (lock.Answer, error) {
	m[q.Claim.Text]++
	time.Sleep(2 * time.Second)
	return lock.Answer{}, errors.New("down")
}

func TestUnreadableMarkers(t *testing.T) {
	runInFakeTime(t, "every marker is tried, and other work continues", func(t *testing.T, f *fixture) {
		g, reads := f.Gate(), failingMarker{}
		f.Run(g, request("old")).Settle(done(""))
		time.Sleep(2 * time.Hour)
		const events = 100
		for i := range events {
			req := request(fmt.Sprint("evt_", i))
			req.Policy.Agent = true
			f.Run(g, req).Settle(broken)
		}
		j := janitor.Start(g, f.Store, janitor.Options{
			Namespace: "shop", Lease: 12 * time.Second,
			Policies: map[string]*lock.Policy{"stripe": {Agent: true, Marker: reads}},
			Failed:   func(err error) { t.Errorf("a round failed: %v", err) },
		})
		time.Sleep(10 * time.Minute)
		j.Close()
		if rec := f.Record("old"); rec.Exists() {
			t.Error("the expired claim was not purged")
		}
		if len(reads) != events {
			t.Errorf("read the markers of %d events, want %d", len(reads), events)
		}
	})
}
