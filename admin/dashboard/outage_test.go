package dashboard

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

func (f *fixture) omits(target, phrase string) {
	f.Helper()
	if body := f.get(target); strings.Contains(body, phrase) {
		f.Errorf("%s contains %q: %s", target, phrase, body)
	}
}

func TestEveryScreenShowsThatTheStoreRejectsWrites(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateDead})
	f.omits("/", "data-outage")
	f.service.WriteError = func() error { return errors.New("out of memory") }
	for _, path := range []string{"/", "/waiting", "/events", "/routes", "/inbox", "/queues", "/rejected", "/audit", f.eventPath("evt_1")} {
		f.shows(path, `role="status"><b>oncegate cannot write to the store.`)
	}
	f.shows("/", "out of memory", "<dt>Need a person</dt><dd><b>1</b>")
	f.shows("/status", "The store cannot be used", "out of memory")
}

type brokenCatalog struct{ lock.Catalog }

func (brokenCatalog) List(context.Context, lock.Filter, lock.Cursor, int) ([]lock.Record, error) {
	return nil, lock.ErrUnavailable
}

func TestCountThatCannotBeReadIsUnknown(t *testing.T) {
	f := newFixture(t)
	f.service.Catalog = brokenCatalog{f.service.Catalog}
	for _, path := range []string{"/", "/routes"} {
		f.shows(path, "<dt>Need a person</dt><dd><b>unknown</b>", "<dt>Unfinished</dt><dd><b>unknown</b>")
	}
	f.shows("/status", "The store cannot be used")
}

type brokenLog struct{ deliverylog.Store }

func (brokenLog) Find(context.Context, deliverylog.Query) ([]deliverylog.Entry, error) {
	return nil, lock.ErrUnavailable
}

func TestOverviewShowsTheHealthWithoutTheDeliveryLog(t *testing.T) {
	f := newFixture(t)
	f.log("evt_1", deliverylog.Entry{Result: "fresh"})
	f.service.DeliveryLog = brokenLog{f.service.DeliveryLog}
	f.shows("/", "<h2>Health</h2>", "could not be read")
	f.omits("/", "No recent events")
}

func TestRouteThatIsOffDoesNotClaimToHaveNoDeliveries(t *testing.T) {
	f := newFixture(t)
	f.service.Settings().Routes[0].Handling = config.HandleOff
	for _, path := range []string{"/", "/routes"} {
		f.shows(path, "not counted while the mode is off")
		f.omits(path, "No deliveries")
	}
}

func TestFailingInboxGivesItsReason(t *testing.T) {
	f := newFixture(t)
	f.service.Settings().Routes[0].Handling = config.HandleInbox
	f.put("evt_1", lock.Record{State: lock.StateAccepted, Cause: lock.CauseUnsent, Attempt: 1, Flags: lock.FlagAcknowledged, Request: []byte{1}})
	f.shows("/inbox", "1 event is waiting for a retry", "No replica is delivering")
}

func TestOldCountsShowTheirAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for i := range 2001 {
			f.put(time.Duration(i).String(), lock.Record{State: lock.StateUnknown})
		}
		f.shows("/", "<b>2,000&#43;</b>")
		if err := f.service.Recount(t.Context()); err != nil {
			t.Fatal(err)
		}
		f.omits("/", "last counted")
		time.Sleep(time.Minute)
		f.shows("/", "<b>2,001</b>", "last counted", "1m00s ago")
	})
}

func TestHealthCheckWorksWhileSlowPagesFillEverySlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.log("evt_1", deliverylog.Entry{Result: "fresh"})
		f.service.DeliveryLog = stalledLog{f.service.DeliveryLog}
		f.replica = f.start()
		for range maxConcurrent {
			go f.get("/")
		}
		synctest.Wait()
		revision := func() string {
			began := time.Now()
			w := f.send(admin.NewSession(viewer, "", time.Hour).Cookie(), "/health", nil)
			if w.Code != http.StatusOK || time.Since(began) > 0 {
				t.Fatalf("got the status %d after %v, want 200 at once", w.Code, time.Since(began))
			}
			return regexp.MustCompile(`data-revision="\w+"`).FindString(w.Body.String())
		}
		healthy := revision()
		f.put("evt_1", lock.Record{State: lock.StateDead})
		failing := revision()
		f.put("evt_2", lock.Record{State: lock.StateDead})
		if more := revision(); failing == healthy || more != failing {
			t.Errorf("got %s, %s and %s, want a change for the first dead event only", healthy, failing, more)
		}
		time.Sleep(2 * readTimeout)
	})
}

type stalledLog struct{ deliverylog.Store }

func (stalledLog) Find(ctx context.Context, _ deliverylog.Query) ([]deliverylog.Entry, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}
