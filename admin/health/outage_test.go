package health_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// fill makes the store reject writes, and lets the replica know.
func (s *site) fill() {
	s.full = true
	s.service.WriteError = func() error { return errors.New("out of memory") }
}

// beat saves one heartbeat of another replica.
func (s *site) beat(host string) { s.beatWith(host, fleet.Load{}) }

func (s *site) beatWith(host string, load fleet.Load) {
	ctx, stop := context.WithTimeout(s.t.Context(), time.Second)
	defer stop()
	fleet.NewMember(s.service.Shared(), fleet.MemberOptions{
		Host: host, Counter: &fleet.Counter{}, Log: slog.New(slog.DiscardHandler),
		Load:     func() fleet.Load { return load },
		Rejected: func() []deliverylog.RejectionSample { return nil },
	}).Run(ctx)
}

func wantText(t *testing.T, text string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			t.Errorf("%q lacks %q", text, phrase)
		}
	}
}

func wantNoText(t *testing.T, text, phrase string) {
	t.Helper()
	if strings.Contains(text, phrase) {
		t.Errorf("%q contains %q", text, phrase)
	}
}

func TestEventsAreCountedWhileTheStoreRejectsWrites(t *testing.T) {
	withSite(t, func(s *site) {
		s.putClaim("stripe", lock.StateDead)
		s.fill()
		s.deliver("evt_2", outcome.Unavailable) // only this replica's memory has it
		report := s.want(health.Failing, health.KindStore, health.KindDead)
		if report.Unfinished != 2 {
			s.t.Errorf("got %d unfinished events, want 2", report.Unfinished)
		}
		wantText(s.t, strings.Join(report.Problems[0].Lines(""), " "), "can be read", "out of memory")
	})
}

func TestCountsAreUnknownWhileTheStoreCannotBeRead(t *testing.T) {
	withSite(t, func(s *site) {
		s.putClaim("stripe", lock.StateDead)
		s.down = true
		report := s.want(health.Failing, health.KindStore)
		if route := report.Routes[0]; report.Unfinished != health.Unknown || route.Unfinished != health.Unknown || route.Unreached {
			s.t.Errorf("got %+v, want unknown counts and no claim that the route is unreached", report)
		}
	})
}

func TestOnlyAReplicaThatWentSilentBeforeTheOutageIsMissing(t *testing.T) {
	withSite(t, func(s *site) {
		s.beat("crashed")
		time.Sleep(time.Minute)
		s.beat("running")
		s.fill()
		time.Sleep(time.Minute)
		want := map[string]string{"": fleet.ReplicaUp, "running": fleet.ReplicaUnknown, "crashed": fleet.ReplicaMissing}
		for _, r := range s.service.Status(s.t.Context()).Replicas {
			if r.State != want[r.Host] {
				s.t.Errorf("the replica %q is %s, want %s", r.Host, r.State, want[r.Host])
			}
		}
	})
}

func TestCommandNoticesAFullStoreBeforeTheReplicasGoMissing(t *testing.T) {
	withSite(t, func(s *site) {
		s.service.Self = nil
		s.beat("web1")
		s.want(health.Unconfirmed)
		s.full = true
		time.Sleep(fleet.LateAfter)
		s.want(health.Failing, health.KindStore)
	})
}

// PostgreSQL on a full disk can still update a heartbeat, so only a replica with deliveries notices.
func TestIdleReplicaReportsThatAnotherCannotRecordEvents(t *testing.T) {
	withSite(t, func(s *site) {
		s.service.WriteError = func() error { return nil }
		s.beatWith("busy", fleet.Load{StoreUnusable: true})
		wantText(s.t, s.want(health.Failing, health.KindStore).Problems[0].Detail, "oncegate on busy")

		s.service.OwnWritesOnly = true
		s.want(health.Unconfirmed)

		s.service.OwnWritesOnly = false
		time.Sleep(time.Minute) // it has gone missing
		s.want(health.Unconfirmed)
	})
}

func TestStoppedOncegateWithoutFactsHasUnknownCounts(t *testing.T) {
	withSite(t, func(s *site) {
		report := health.Evaluate(&health.Facts{Now: time.Now(), Config: s.config, Unread: true})
		if kind := report.Problems[0].Kind; kind != health.KindStopped || report.Unfinished != health.Unknown {
			s.t.Errorf("got the problem %q and %d unfinished events, want a stopped oncegate and an unknown count", kind, report.Unfinished)
		}
	})
}

func TestOutageIsDescribedByEachRoutesMode(t *testing.T) {
	for _, c := range []struct {
		handling     config.Handling
		fallback     config.Fallback
		neverRetries bool
		state        health.State
		want         string
	}{
		{config.HandleOff, config.FallbackReject, false, health.Off, "The mode is off"},
		{config.HandleObserve, config.FallbackReject, false, health.Observing, "The mode is observe"},
		{config.HandleTurns, config.FallbackReject, false, health.Failing, "without taking turns"},
		{config.HandleInbox, config.FallbackReject, false, health.Failing, "so that the provider retries"},
		{config.HandleDirect, config.FallbackForward, true, health.Failing, "forwarded without a claim"},
		{config.HandleDirect, config.FallbackReject, true, health.Failing, "redeliver them"},
	} {
		withSite(t, func(s *site) {
			s.route.Handling = c.handling
			s.route.OnStoreOutage = c.fallback
			s.route.NeverRetries = c.neverRetries
			s.down = true
			route := s.want(c.state, health.KindStore).Routes[0]
			wantText(s.t, route.Outage, c.want)
			wantNoText(s.t, route.NextStep, "test event") // the store knows whether one has arrived
		})
	}
}

func TestRefusedEventsAreNotBlamedOnTheApp(t *testing.T) {
	for result, want := range map[outcome.Result]string{outcome.Unavailable: "store was unavailable", outcome.Overload: "no room"} {
		withSite(t, func(s *site) {
			s.deliver("evt_1", outcome.Fresh)
			s.deliver("evt_2", result)
			advice := s.want(health.Protected).Routes[0].Problems[0].NextStep
			wantText(s.t, advice, want)
			wantNoText(s.t, advice, "app's log")

			s.putClaim("stripe", lock.StateReleased)
			wantText(s.t, s.want(health.Protected).Routes[0].Problems[0].NextStep, want, "app's log")
		})
	}
}

func TestEveryRejectedDeliveryOfAnEventIsCounted(t *testing.T) {
	withSite(t, func(s *site) {
		s.deliver("evt_1", outcome.Unkeyed)
		s.deliver("evt_1", outcome.Unkeyed)
		wantText(s.t, s.want(health.Failing, health.KindRejected).Routes[0].Reason, "2 verified deliveries were rejected")
	})
}

func TestUnfinishedIsALowerBoundOnceEventsWithoutAClaimAreDropped(t *testing.T) {
	for events, want := range map[int]bool{fleet.MaxRejected - 1: false, fleet.MaxRejected + 50: true} {
		withSite(t, func(s *site) {
			for i := range events {
				s.deliver(fmt.Sprint("evt_", i), outcome.Unavailable)
			}
			if report := health.Check(s.t.Context(), s.service); report.AtLeast != want {
				s.t.Errorf("%d events are counted as %d with AtLeast = %t, want %t", events, report.Unfinished, report.AtLeast, want)
			}
		})
	}
}
