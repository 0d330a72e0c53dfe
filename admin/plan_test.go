package admin_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/lock"
)

func TestPlanChangesNothing(t *testing.T) {
	withShop(t, inBatches, func(t *testing.T, s *shop) {
		s.deliver(500, "a", "b")
		before := s.decision(admin.ActionRetry, "a", "b")
		for _, action := range admin.Actions() {
			s.plan(s.decision(action, "a"))
		}
		if after := s.decision(admin.ActionRetry, "a", "b"); !slices.Equal(before.Events, after.Events) || len(s.audit.entries) > 0 {
			t.Errorf("planning changed a claim, or wrote the audit entries %+v", s.audit.entries)
		}
		s.App.WantCount(1)
	})
}

func TestPlanKnowsTheRoutesMode(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		s.deliver(500, "a")
		s.wantNote(s.plan(s.decision(admin.ActionMarkDone, "a")), "do not reach the app")
		s.reconfigure(oldSecret + ", mode: observe")
		s.wantNote(s.plan(s.decision(admin.ActionMarkDone, "a")), "later deliveries reach the app")

		retry := s.decision(admin.ActionRetry, "a")
		s.wantNote(s.plan(retry), "Skipped, because the route is not enforced")
		if e := find(t, s.svc, admin.Query{Limit: 1}).Events[0]; slices.Contains(e.Allowed, admin.ActionRetry) {
			t.Errorf("the event allows %v, want no retry", e.Allowed)
		}
		s.decide(retry, "1 of 1 skipped", 0)
		retry.NextDelivery = true
		s.decide(retry, "nothing was sent for 1 event", 0)
	})
}

func TestRetryAfterARotationNeedsANewSignature(t *testing.T) {
	for mode, want := range map[string]string{"enforce": "1 of 1 succeeded", "inbox": "1 of 1 scheduled"} {
		withShop(t, oldSecret+", mode: "+mode, func(t *testing.T, s *shop) {
			s.deliver(500, "a")
			retry := s.decision(admin.ActionRetry, "a")
			if plan := s.plan(retry); !plan.Steps[0].Applies() {
				t.Errorf("%s, before the rotation: got %+v, want a step that applies", mode, plan.Steps[0])
			}
			s.reconfigure(newSecret + ", mode: " + mode)
			if o := s.decide(retry, "1 of 1 skipped", 0)[0]; !slices.Equal(o.Needs, []admin.Need{admin.NeedResign}) {
				t.Errorf("%s: the outcome needs %v, want a new signature", mode, o.Needs)
			}
			s.plan(retry).Confirm(&retry, admin.Needs()...)
			s.decide(retry, want, 1)
			s.wantState(lock.StateDone, "a")
		})
	}
}

func TestRetryThatOnlyEndsADelayWarnsOfAnOldSignature(t *testing.T) {
	withShop(t, inBatches+", mode: inbox", func(t *testing.T, s *shop) {
		s.deliver(429, "a", "b")
		s.reconfigure(newSecret + ", each: /events, mode: inbox")
		retry := s.decision(admin.ActionRetry, "a", "b")
		if step := s.plan(retry).Steps[0]; !step.Applies() || !step.Unverified {
			t.Errorf("got %+v, want a step that applies, with a warning", step)
		}
		retry.Resign = true
		s.decide(retry, "2 of 2 scheduled", 1)
	})
}

func TestPlanNeedsForceWhileTheAppMayBeRunning(t *testing.T) {
	withShop(t, oldSecret+", app_limit: 1h", func(t *testing.T, s *shop) {
		s.deliver(504, "a")
		retry := s.decision(admin.ActionRetry, "a")
		plan := s.plan(retry)
		if step := plan.Steps[0]; !slices.Equal(step.Needs, []admin.Need{admin.NeedForce}) || step.RetryMethod != admin.RetrySend {
			t.Errorf("got %+v, want a request that needs force", step)
		}
		s.decide(retry, "1 of 1 skipped", 0)
		plan.Confirm(&retry, admin.NeedForce)
		s.decide(retry, "1 of 1 succeeded", 1)
	})
}

func TestEraseTellsWhatALaterDeliveryMeets(t *testing.T) {
	for status, want := range map[int]admin.LaterDelivery{200: admin.LaterReplayed, 429: admin.LaterRuns, 500: admin.LaterRejected} {
		withShop(t, oldSecret, func(t *testing.T, s *shop) {
			s.deliver(status, "a")
			erase := s.decision(admin.ActionErase, "a")
			if got := s.plan(erase).Steps[0].Later; got != want {
				t.Errorf("after a %d: got %q, want %q", status, got, want)
			}
			s.decide(erase, "1 of 1 succeeded", 0)
			s.deliver(200, "a")
			if ran := s.App.Count() == 2; ran != (want == admin.LaterRuns) {
				t.Errorf("after a %d, the next delivery ran: %t", status, ran)
			}
		})
	}
}

func TestEraseNamesTheCopiesOfOtherReplicas(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		s.deliver(200, "a")
		c := *s.svc.Settings()
		c.Store.Kind = "redis"
		s.svc.Config = func() *config.Config { return &c }
		for replicas := range 2 {
			if s.plan(s.decision(admin.ActionErase, "a")).OtherLogs {
				t.Errorf("with %d replicas, the plan names other logs", replicas)
			}
			startReplica(t, s.svc)
		}
		s.wantNote(s.plan(s.decision(admin.ActionErase, "a")), "Other replicas keep a copy")
	})
}

func TestPlanSaysWhatItCouldNotCheck(t *testing.T) {
	withShop(t, inBatches, func(t *testing.T, s *shop) {
		s.deliver(500, "a", "b")
		s.svc.Forwardable, s.svc.Resend = nil, nil
		plan := s.plan(s.decision(admin.ActionRetry, "a"))
		s.wantNote(plan, "Only a running oncegate can check")
		s.wantSiblings(plan, admin.FateHeld, "b")
	})
	withShop(t, oldSecret+", mode: inbox", func(t *testing.T, s *shop) {
		s.deliver(500, "a")
		c, route := *s.svc.Settings(), *s.svc.Settings().Routes[0]
		route.Verifier, route.LacksSecrets = nil, true
		c.Routes = []*config.Route{&route}
		s.svc.Config = func() *config.Config { return &c }
		retry := s.decision(admin.ActionRetry, "a")
		s.wantNote(s.plan(retry), "Not checked: the stored request's signature")
		s.decide(retry, "1 of 1 scheduled", 1)
	})
}

func TestPlanStopsCheckingAfter32MiB(t *testing.T) {
	withShop(t, oldSecret+", max_body: 8MiB", func(t *testing.T, s *shop) {
		keys := numbered(10)
		for _, key := range keys {
			s.deliverPadded(500, 4<<20, key)
		}
		s.reconfigure(newSecret + ", max_body: 8MiB")
		retry := s.decision(admin.ActionRetry, keys...)
		plan := s.plan(retry)
		if got := plan.Count(admin.NeedResign); got != 8 {
			t.Errorf("checked %d requests, want 8", got)
		}
		s.wantNote(plan, "For 2 events: Not checked", "32 MiB")
		s.decide(retry, "10 of 10 skipped", 0)
	})
}

func TestRefusedRetryKeepsItsStatusInTheOutcome(t *testing.T) {
	withShop(t, oldSecret+", store_requests: full", func(t *testing.T, s *shop) {
		s.deliver(200, "a")
		s.App.Reply(429, "")
		o := s.decide(s.decision(admin.ActionRetry, "a"), "1 of 1 failed", 1)[0]
		if got := display.Outcome(&o); !strings.HasPrefix(got, "still done: sent the stored request, but the app responded with an error") {
			t.Errorf("got %q, want a refusal that left the event done", got)
		}
	})
}

func TestRetrySendsNothingThatItsPlanSkipped(t *testing.T) {
	const slow = oldSecret + ", app_limit: 1m"
	for obstacle, settings := range map[string]string{"the mode": slow + ", mode: observe", "the secret": newSecret, "force": slow} {
		t.Run(obstacle, func(t *testing.T) {
			withShop(t, slow, func(_ *testing.T, s *shop) {
				s.deliver(504, "a")
				s.reconfigure(settings)
				retry := s.decision(admin.ActionRetry, "a")
				s.plan(retry).Confirm(&retry)
				s.reconfigure(slow)
				time.Sleep(2 * time.Minute)
				s.decide(retry, "1 of 1 skipped", 0)
				s.plan(retry).Confirm(&retry)
				s.decide(retry, "1 of 1 succeeded", 1)
			})
		})
	}
}

func TestRetrySendsNoSiblingThatItsPlanLacked(t *testing.T) {
	withShop(t, inBatches+", batch: split", func(_ *testing.T, s *shop) {
		s.deliver(200, "a")
		s.deliver(500, "a", "b")
		retry := s.decision(admin.ActionRetry, "b")
		s.plan(retry).Confirm(&retry)
		s.reconfigure(inBatches + ", batch: whole")
		s.decide(retry, "1 of 1 skipped", 0)
	})
}

func TestConfirmationCountsOnlyWhereThePlanAskedForIt(t *testing.T) {
	withShop(t, oldSecret, func(_ *testing.T, s *shop) {
		s.deliver(500, "a")
		s.reconfigure(newSecret)
		s.deliver(500, "b")
		retry := s.decision(admin.ActionRetry, "a", "b")
		s.plan(retry).Confirm(&retry, admin.NeedResign)
		s.reconfigure("secrets: the_secret_after_a_leak")
		s.decide(retry, "1 of 2 succeeded, 1 skipped", 1)
		s.wantState(lock.StateUnknown, "b")
	})
}

func TestPlanSaysThatAWaitingBatchRunsAReopenedEvent(t *testing.T) {
	withShop(t, inBatches+", mode: inbox", func(t *testing.T, s *shop) {
		s.deliver(429, "a", "b")
		s.decide(s.decision(admin.ActionDiscard, "a"), "1 of 1 succeeded", 0)
		retry := s.decision(admin.ActionRetry, "a")
		retry.NextDelivery = true
		s.wantNote(s.plan(retry), "waiting in the inbox, that batch runs it too")
	})
}

func TestApprovalWithAnUnknownNeedIsAnError(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		s.deliver(500, "a")
		retry := s.decision(admin.ActionRetry, "a")
		retry.Approved = []admin.Approval{{Ref: retry.Events[0], Needs: []admin.Need{"resign"}}}
		if _, err := s.svc.Decide(t.Context(), retry); !errors.Is(err, admin.ErrQuery) {
			t.Errorf("got %v, want ErrQuery", err)
		}
		s.App.WantCount(1)
	})
}

func TestRetryOfABrokersDeadLetterSaysToMoveItBack(t *testing.T) {
	withShop(t, oldSecret, func(t *testing.T, s *shop) {
		s.deliver(429, "a")
		seen := s.Claim("a")
		dead := *seen
		dead.Version = lock.NewVersion()
		dead.Request = nil
		dead.Schedule.Exhausted = true
		_, err := s.Store.Apply(t.Context(), []lock.Change{{Expect: seen.Version, Next: dead}})
		s.check(err)
		retry := s.decision(admin.ActionRetry, "a")
		s.wantNote(s.plan(retry), "move the message back")
		s.wantNote(s.plan(retry), "other Kafka groups")
		o := s.decide(retry, "nothing was sent for 1 event", 0)[0]
		if got := display.Outcome(&o); !strings.Contains(got, "move the message back") {
			t.Errorf("got %q, want the advice to move the message back", got)
		}
	})
}

func TestRetryOnAnObservedRouteStillWarnsOfADuplicate(t *testing.T) {
	withShop(t, oldSecret+", store_requests: full", func(t *testing.T, s *shop) {
		s.deliver(200, "a")
		s.reconfigure(oldSecret + ", store_requests: full, mode: observe")
		events, err := s.svc.Events(t.Context(), s.decision(admin.ActionRetry, "a").Events)
		s.check(err)
		if !events[0].RetryMayDuplicate {
			t.Error("RetryMayDuplicate is false for a done event, although next_delivery can reopen it")
		}
	})
}

func TestErasingTheRequestOfAnUnfinishedEventWarns(t *testing.T) {
	withShop(t, inBatches+", store_requests: full", func(t *testing.T, s *shop) {
		s.deliver(500, "held")
		s.wantNote(s.plan(s.decision(admin.ActionErase, "held")), "oncegate can no longer send it")
		s.deliver(200, "done")
		s.deliver(500, "copied", "sibling")
		for _, step := range s.plan(s.decision(admin.ActionErase, "done", "copied")).Steps {
			if step.LosesRequest {
				t.Errorf("the plan warns about the event %q", step.Key)
			}
		}
	})
}
