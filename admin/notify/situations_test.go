package notify

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/provider"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
	"oncegate/verify"
)

const (
	payment     = "payment_intent.succeeded"
	ignored     = "charge.updated"
	retryWindow = 72 * time.Hour
)

// A shop follows the outcomes of deliveries through the store to the health report and the
// notifications, in simulated time. Its replicas take turns to receive the deliveries.
type shop struct {
	t        *testing.T
	store    *memstore.Store
	config   *config.Config
	load     fleet.Load
	replicas []shopReplica
	restarts bool // a replica restarts after each wait
	turn     int
	serial   int // numbers the events and the replicas
	messages []*message
}

type shopReplica struct {
	*admin.Service
	notifier *Notifier
}

// inEachShop runs test on one replica and on two, with and without restarts.
func inEachShop(t *testing.T, test func(*shop)) {
	for _, replicas := range []int{1, 2} {
		for _, restarts := range []bool{false, true} {
			if testing.Short() && restarts != (replicas == 1) {
				continue // try one replica that restarts, and two that do not
			}
			t.Run(fmt.Sprintf("replicas=%d,restarts=%v", replicas, restarts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(newShop(t, replicas, restarts)) })
			})
		}
	}
}

// newShop returns a shop whose route checks signatures, and has handled one payment.
func newShop(t *testing.T, replicas int, restarts bool) *shop {
	s := &shop{t: t, store: memstore.New(), restarts: restarts}
	s.config = &config.Config{
		Namespace: "shop", StateDir: t.TempDir(), Notify: []config.Channel{channel(t, "https://ops.example")},
		PublicURL: &url.URL{Host: "shop.example"}, ProbeInterval: time.Hour,
		Routes: []*config.Route{{Name: "stripe", Scope: "stripe", Handling: config.HandleDirect, RetriesFor: retryWindow, Verifier: &verify.Verifier{}}},
	}
	for range replicas {
		s.replicas = append(s.replicas, s.start())
	}
	s.succeed(payment)
	return s
}

func (s *shop) start() shopReplica {
	s.serial++
	id := fmt.Sprint("replica", s.serial)
	service := &admin.Service{
		Store: s.store, Catalog: s.store, Namespace: "shop", Tracker: fleet.NewTracker(),
		Config: func() *config.Config { return s.config },
		Self:   func() fleet.Replica { return fleet.Replica{ID: id, State: fleet.ReplicaUp, Load: s.load} },
		Scopes: func() []admin.Scope { return []admin.Scope{{Name: "stripe", RetryWindow: retryWindow}} },
	}
	notifier := New(service.Shared(), id, slog.New(slog.DiscardHandler))
	notifier.send = func(_ context.Context, _ config.Channel, m *message) error {
		if all := fmt.Sprint(*m); strings.Contains(all, "evt_") || strings.Contains(all, payment) {
			s.t.Errorf("a notification contains a value from an event:\n%s", all)
		}
		s.messages = append(s.messages, m)
		return nil
	}
	return shopReplica{service, notifier}
}

// wait lets time pass while the replicas check their health.
func (s *shop) wait(period time.Duration) {
	const checks = 4
	for range checks {
		time.Sleep(period / checks)
		for _, r := range s.replicas {
			r.notifier.Update(s.t.Context(), s.config, health.Check(s.t.Context(), r.Service))
		}
	}
	if s.restarts {
		s.replicas[0].notifier.Release(s.t.Context())
		s.replicas = append(s.replicas[1:], s.start())
	}
}

func (s *shop) record(report *outcome.Report) {
	time.Sleep(time.Millisecond)
	s.turn++
	report.Route = "stripe"
	report.Remote = netip.IPv6Loopback()
	if s.config.Routes[0].Verifier == nil {
		report.Signature = 0
	}
	s.replicas[s.turn%len(s.replicas)].Tracker.Record(report)
}

func (s *shop) newKey() string {
	s.serial++
	return fmt.Sprint("evt_", s.serial)
}

func verified(key, eventType string, result outcome.Result) *outcome.Report {
	return &outcome.Report{Key: key, Tags: []string{"type=" + eventType}, Result: result, Signature: outcome.SignatureValid, Payload: sha256.Sum256([]byte(key))}
}

// settle saves the state of an event's claim, and returns the claim.
func (s *shop) settle(key, eventType string, state lock.State) lock.Record {
	next := lock.Record{Key: lock.KeyOf("shop", "stripe", key), State: state, Cause: lock.CauseResponded, Version: lock.NewVersion(), Tags: []string{"type=" + eventType}}
	found, err := s.store.Read(s.t.Context(), []lock.Key{next.Key})
	if err != nil {
		s.t.Fatal(err)
	}
	next.Attempt = found[0].Attempt + 1
	if _, err := s.store.Apply(s.t.Context(), []lock.Change{{Expect: found[0].Version, Next: next, Seen: true}}); err != nil {
		s.t.Fatal(err)
	}
	next.FirstSeen = found[0].FirstSeen
	return next
}

// attempt simulates an attempt that leaves the event in the given state, and returns key.
func (s *shop) attempt(key, eventType string, state lock.State) string {
	o := verified(key, eventType, outcome.Fresh)
	claim := s.settle(key, eventType, state)
	o.Attempt = claim.Attempt
	o.FailingFor = claim.FailingFor()
	if state != lock.StateDone {
		o.Result = outcome.Failed
		o.State = state
	}
	s.record(o)
	return key
}

func (s *shop) succeed(eventType string) string {
	return s.attempt(s.newKey(), eventType, lock.StateDone)
}

func (s *shop) fail(eventType string) string {
	return s.attempt(s.newKey(), eventType, lock.StateReleased)
}

func (s *shop) unverified(signature outcome.Signature) {
	s.record(&outcome.Report{Result: outcome.Unverified, Signature: signature})
}

// A verdict is the worst that a report contains.
type verdict string

const (
	allWell verdict = "no problem"
	warning verdict = "a warning"
	failing verdict = "a failure"
)

// want waits a minute. It then checks each replica's report, which must contain the given texts,
// and the number of notifications so far.
func (s *shop) want(want verdict, notifications int, texts ...string) {
	s.t.Helper()
	s.wait(time.Minute)
	for _, r := range s.replicas {
		report := health.Check(s.t.Context(), r.Service)
		got, shown := allWell, report.Headline
		for _, p := range report.AllProblems() {
			got = warning
			shown += "\n" + strings.Join(p.Lines(""), " ") + " " + p.Page
		}
		if report.Routes[0].State == health.Failing {
			got = failing
		}
		if got != want {
			s.t.Fatalf("got %s, want %s: %s", got, want, shown)
		}
		if strings.HasPrefix(shown, "Nothing needs attention") != (got == allWell) {
			s.t.Errorf("the headline does not fit %s: %s", got, shown)
		}
		for _, text := range texts {
			if !strings.Contains(shown, text) {
				s.t.Errorf("the report lacks %q: %s", text, shown)
			}
		}
	}
	if len(s.messages) != notifications {
		var subjects []string
		for _, m := range s.messages {
			subjects = append(subjects, m.Subject)
		}
		s.t.Fatalf("notifications = %q, want %d", subjects, notifications)
	}
}

func TestTypeThatKeepsFailingIsNotHiddenByOthers(t *testing.T) {
	for name, state := range map[string]lock.State{"failed": lock.StateReleased, "unknown": lock.StateUnknown, "in the inbox": lock.StateAccepted} {
		t.Run(name, func(t *testing.T) {
			inEachShop(t, func(s *shop) {
				var keys []string
				for minute := range 12 {
					keys = append(keys, s.attempt(s.newKey(), payment, state))
					s.succeed(ignored)
					if minute < 5 {
						s.want(warning, 0)
					} else {
						s.want(failing, 1, payment)
					}
				}
				s.succeed(payment)
				s.want(warning, 1, "12 events are waiting")
				for _, key := range keys {
					s.attempt(key, payment, lock.StateDone)
				}
				s.want(allWell, 2)
			})
		})
	}
}

func TestManyTypesDoNotDisplaceFailingOne(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.fail(payment)
		for i := range 200 {
			s.succeed(fmt.Sprint("other.", i))
		}
		s.wait(5 * time.Minute)
		s.fail(payment)
		s.want(failing, 1, payment)
	})
}

func TestEventWithoutTypeFailsItsRouteUntilDecision(t *testing.T) {
	inEachShop(t, func(s *shop) {
		key := s.fail("")
		s.wait(time.Hour)
		s.attempt(key, "", lock.StateReleased)
		s.want(failing, 1)
		s.settle(key, "", lock.StateRunning)
		s.want(failing, 1)
		s.settle(key, "", lock.StateDone)
		s.want(allWell, 2)
		s.fail("")
		s.want(warning, 2, "1 event is waiting")
	})
}

func TestRefusalFailsAtOnceAndIsReportedOnce(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.load.Refusals = map[string]fleet.Refusal{"stripe": {Reason: "The key rule has changed.", NextStep: "Run `oncegate store accept-key`."}}
		for range 10 {
			s.want(failing, 1, "accept-key")
			s.record(verified(s.newKey(), payment, outcome.Unavailable))
		}
	})
}

func TestRejectedEventIsClearedOnlyByItsOwnSuccess(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.record(verified("evt_odd", payment, outcome.Malformed))
		s.want(failing, 1)
		s.wait(3 * time.Hour)
		s.succeed(payment)
		s.want(failing, 1)
		s.attempt("evt_odd", payment, lock.StateDone)
		s.want(allWell, 2)
	})
}

func TestOneRejectedEventDoesNotSilenceFailingPayments(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.record(verified("evt_odd", ignored, outcome.Malformed))
		s.want(failing, 1)
		for range 2 {
			s.wait(time.Hour)
			s.fail(payment)
		}
		s.want(failing, 2, payment)
	})
}

func TestEventThatRanUnlockedWarnsWithoutNotification(t *testing.T) {
	inEachShop(t, func(s *shop) {
		o := verified("evt_odd", payment, outcome.Fresh)
		o.Unlocked = true
		s.record(o)
		s.succeed(payment)
		s.want(warning, 0, "object lock", "evt_odd")
		s.wait(24 * time.Hour)
		s.want(allWell, 0)
	})
}

func TestShortDeployWarnsUntilRetriesRunShort(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.load.AppErrors = map[string]fleet.Check{"stripe": fleet.NewCheck("status 503")}
		keys := []string{s.fail(payment), s.fail(payment), s.fail(ignored)}
		s.want(warning, 0)
		s.load.AppErrors = nil
		s.wait(time.Hour)
		s.want(warning, 0, "3 events are waiting")
		s.attempt(keys[0], payment, lock.StateDone)
		s.want(warning, 0, "2 events are waiting")
		s.wait(retryWindow * 3 / 4)
		s.want(failing, 1, "2 events are waiting")
	})
}

func TestLongOutageOfAppIsReportedOnce(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.load.AppErrors = map[string]fleet.Check{"stripe": fleet.NewCheck("connection refused")}
		for range 4 {
			s.wait(10 * time.Minute)
			s.fail(payment)
			s.want(failing, 1)
		}
	})
}

func TestEarlyEventsThatHealOnlyWarn(t *testing.T) {
	inEachShop(t, func(s *shop) {
		for range 3 {
			early := s.fail(payment)
			s.succeed(payment)
			for range 2 {
				s.wait(10 * time.Minute)
				s.attempt(early, payment, lock.StateReleased)
				s.want(warning, 0, "1 event is waiting")
			}
			s.attempt(early, payment, lock.StateDone)
			s.want(allWell, 0)
		}
	})
}

func TestStuckEventFailsBesideSuccessesUntilItFinishes(t *testing.T) {
	inEachShop(t, func(s *shop) {
		key := s.fail(payment)
		s.succeed(payment)
		s.wait(time.Hour)
		s.settle(key, payment, lock.StateRunning)
		s.want(warning, 0)
		s.attempt(key, payment, lock.StateReleased)
		s.succeed(payment)
		s.want(failing, 1, payment)
		s.wait(30 * time.Hour)
		s.settle(key, payment, lock.StateRunning)
		s.want(failing, 2)
		s.attempt(key, payment, lock.StateDone)
		s.want(allWell, 3)
	})
}

func TestStuckEventWithoutSignatureOrClaimLapsesAfterADay(t *testing.T) {
	for name, fail := range map[string]func(*shop){
		"no signature": func(s *shop) {
			s.config.Routes[0].Verifier = nil
			s.attempt("evt_odd", payment, lock.StateReleased)
		},
		"no claim": func(s *shop) { s.record(verified("evt_odd", payment, outcome.Unavailable)) },
	} {
		t.Run(name, func(t *testing.T) {
			inEachShop(t, func(s *shop) {
				for range 2 {
					s.wait(time.Hour)
					fail(s)
					s.succeed(payment)
				}
				s.want(failing, 1)
				s.wait(24 * time.Hour)
				s.want(warning, 1)
			})
		})
	}
}

func TestExpiredRejectionIsNotCalledResolved(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.record(verified("evt_odd", payment, outcome.Malformed))
		s.want(failing, 1)
		s.wait(8 * 24 * time.Hour)
		s.want(allWell, 1)
	})
}

func TestOldRejectionDoesNotPostponeRecoveryOfOtherEvents(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.record(verified("evt_odd", payment, outcome.Malformed))
		s.want(failing, 1)
		s.wait(4 * 24 * time.Hour)
		key := s.attempt(s.newKey(), payment, lock.StateDead)
		s.want(failing, 2)
		s.settle(key, payment, lock.StateDone)
		s.want(warning, 3)
	})
}

func TestRejectionsBesideAcceptedDeliveriesWarnOnceADay(t *testing.T) {
	for name, report := range map[string]outcome.Report{
		"wrong signature": {Result: outcome.Unverified, Signature: outcome.SignatureWrong},
		"no signature":    {Result: outcome.Unverified, Signature: outcome.SignatureMissing},
		"no key":          {Result: outcome.Unkeyed},
		"reused key":      {Result: outcome.Mismatch, Key: "evt_odd"},
	} {
		t.Run(name, func(t *testing.T) {
			inEachShop(t, func(s *shop) {
				rejectFor := func(hours int) {
					for range hours {
						s.record(&report)
						s.succeed(payment)
						s.wait(time.Hour)
					}
				}
				rejectFor(12)
				s.want(warning, 1, "12 in the last day")
				rejectFor(24)
				s.want(warning, 2, "23 in the last day")
				s.wait(23 * time.Hour)
				sent := len(s.messages)
				s.want(allWell, sent)
			})
		})
	}
}

func TestForgeriesDoNotHideOrDelayChangeOfSecret(t *testing.T) {
	inEachShop(t, func(s *shop) {
		for range 3 {
			s.unverified(outcome.SignatureWrong)
			s.succeed(payment)
		}
		s.want(warning, 1)
		for range 3 {
			s.wait(30 * time.Second)
			s.unverified(outcome.SignatureWrong)
		}
		s.want(failing, 2, "none has passed", "give oncegate the new one, and restart it")
	})
}

func TestForgeriesDoNotDelayNotificationOfDeadEvent(t *testing.T) {
	inEachShop(t, func(s *shop) {
		for range 3 {
			s.wait(30 * time.Second)
			s.unverified(outcome.SignatureWrong)
		}
		s.want(failing, 1)
		s.settle("evt_odd", payment, lock.StateDead)
		s.want(failing, 2)
	})
}

func TestJunkAndSilenceCauseNoAlarm(t *testing.T) {
	inEachShop(t, func(s *shop) {
		for range 5 {
			s.record(&outcome.Report{Result: outcome.Malformed})
			s.want(allWell, 0)
		}
		s.wait(30 * 24 * time.Hour)
		s.want(allWell, 0)
	})
}

func TestFirstWrongSignatureNotifiesIfTheEventIsLost(t *testing.T) {
	for _, handling := range []config.Handling{config.HandleDirect, config.HandleInbox} {
		inEachShop(t, func(s *shop) {
			s.useProvider("github", handling)
			s.unverified(outcome.SignatureWrong)
			s.want(warning, 1)
			if got := fmt.Sprint(*s.messages[0]); !strings.Contains(got, "redeliver") {
				s.t.Errorf("the notification does not say to redeliver:\n%s", got)
			}
			s.unverified(outcome.SignatureWrong)
			s.unverified(outcome.SignatureWrong)
			s.wait(time.Hour)
			s.want(failing, len(s.messages), "redeliver")
		})
	}
}

func TestOneUnverifiedRequestThatLosesNothingDoesNotNotify(t *testing.T) {
	for name, c := range map[string]struct {
		provider  string
		handling  config.Handling
		signature outcome.Signature
	}{
		"the provider retries":  {"stripe", config.HandleDirect, outcome.SignatureWrong},
		"Discord's own check":   {"discord-interactions", config.HandleDirect, outcome.SignatureWrong},
		"the route is observed": {"github", config.HandleObserve, outcome.SignatureWrong},
		"a scanner":             {"github", config.HandleDirect, outcome.SignatureMissing},
	} {
		t.Run(name, func(t *testing.T) {
			inEachShop(t, func(s *shop) {
				s.useProvider(c.provider, c.handling)
				s.unverified(c.signature)
				s.want(warning, 0)
			})
		})
	}
}

// useProvider gives the shop's route a built-in preset.
func (s *shop) useProvider(name string, handling config.Handling) {
	preset, err := provider.Catalog{}.Get(name)
	if err != nil {
		s.t.Fatal(err)
	}
	route := s.config.Routes[0]
	route.Preset = preset
	route.NeverRetries = preset.Retries.Never
	route.Handling = handling
}

// blockProbes simulates a probe that is blocked, once a minute.
func (s *shop) blockProbes(minutes int) {
	for range minutes {
		s.wait(time.Minute)
		s.probe("status 403")
	}
}

func TestProbesThatStopArrivingFailUntilADeliveryDoes(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.probe("")
		s.blockProbes(5)
		s.want(warning, 0, "status 403")
		s.blockProbes(1)
		s.want(failing, 1, "do not reach")
		s.succeed(payment)
		s.blockProbes(10)
		s.replicas[0].Tracker.Add("stripe", &fleet.Signals{SecretsID: "rotated"})
		s.want(warning, 2)
		s.probe("")
		s.want(allWell, 2)
	})
}

func TestRouteThatAloneDoesNotRespondFails(t *testing.T) {
	inEachShop(t, func(s *shop) {
		for range 6 {
			s.wait(time.Minute)
			s.probe("timed out")
			s.replicas[0].Tracker.Add("stripe", &fleet.Signals{SiteResponded: time.Now()})
		}
		s.want(failing, 1, "NetworkPolicy")
	})
}

func TestAllowlistThatWasAlwaysThereSendsNothing(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.blockProbes(10)
		s.want(warning, 0, "could not check")
	})
}

// The other address may be one of the probe_urls, or the public host with the other scheme.
func TestAllowlistAtAnotherAddressSendsNothing(t *testing.T) {
	inEachShop(t, func(s *shop) {
		for range 10 {
			s.wait(time.Minute)
			s.replicas[0].Tracker.Add("stripe", &fleet.Signals{PublicURL: fleet.NewCheck("status 403"), Reached: time.Now()})
		}
		s.want(warning, 0, "could not check")
		s.blockProbes(5)
		s.want(failing, 1, "do not reach")
	})
}

func TestSwallowedFailureIsNotifiedOnceForEachHost(t *testing.T) {
	call := func(host string, result agentproto.StepResult) agentproto.Step {
		return agentproto.Step{Kind: agentproto.StepCall, Verb: "POST", Name: host, Result: result}
	}
	inEachShop(t, func(s *shop) {
		succeedAfter := func(steps ...agentproto.Step) {
			o := verified(s.newKey(), payment, outcome.Fresh)
			o.Agent = &agentproto.Outcome{Result: agentproto.Committed, Steps: steps}
			s.record(o)
		}
		down := call("carrier.example", agentproto.StepUncertain)
		succeedAfter(down, call("carrier.example", agentproto.StepDone), call("crm.example", agentproto.StepRejected))
		s.want(allWell, 0)
		for range 4 {
			succeedAfter(down, call("crm.example", agentproto.StepDone))
			s.want(warning, 1, "POST carrier.example", "finish it by hand")
			s.wait(12 * time.Hour)
		}
		succeedAfter(agentproto.Step{Kind: agentproto.StepMail, Name: "Receipt", Result: agentproto.StepNotSent})
		s.want(warning, 2, "mail Receipt (not sent)")
		s.wait(25 * time.Hour)
		s.want(allWell, 2)
		for i := range 100 {
			succeedAfter(call(fmt.Sprint("customer", i, ".example"), agentproto.StepUncertain))
		}
		s.want(warning, 3)
		if n := len(s.messages[2].Problems); n > 11 {
			s.t.Errorf("got %d warnings, want them bounded", n)
		}
	})
}

func TestDuplicatesOfRunningAndFinishedEventsDoNotCount(t *testing.T) {
	inEachShop(t, func(s *shop) {
		done := s.succeed(payment)
		s.settle("evt_slow", payment, lock.StateRunning)
		for range 7 {
			s.record(verified(done, payment, outcome.Unavailable))
			s.record(verified("evt_slow", payment, outcome.Busy))
			s.want(allWell, 0)
		}
	})
}

func TestDoubtfulSuccessWarnsWithLinkToEvent(t *testing.T) {
	threw := verified("evt_odd", payment, outcome.Fresh)
	threw.Agent = &agentproto.Outcome{Result: agentproto.Committed, Exception: &agentproto.Exception{Class: "TypeError"}}
	differed := verified("evt_odd", payment, outcome.Replay)
	differed.Mismatch = true
	for text, report := range map[string]*outcome.Report{"TypeError": threw, "body differed": differed} {
		t.Run(text, func(t *testing.T) {
			inEachShop(t, func(s *shop) {
				s.record(report)
				s.succeed(payment)
				s.want(warning, 1, text, "evt_odd", lock.KeyOf("shop", "stripe", "evt_odd").Digest.String())
				s.wait(24 * time.Hour)
				s.want(allWell, 1)
			})
		})
	}
}

func TestEveryUnsuccessfulResultFailsItsRoute(t *testing.T) {
	successful := []outcome.Result{outcome.Fresh, outcome.Accepted, outcome.Replay, outcome.Waited, outcome.Handshake}
	for _, result := range append(outcome.Results(), "added_later") {
		for _, claimed := range []bool{false, true} {
			neverClaims := fleet.RejectedDelivery{Result: string(result)}.Permanent()
			if slices.Contains(successful, result) || claimed && neverClaims {
				continue
			}
			t.Run(fmt.Sprintf("%s,claimed=%v", result, claimed), func(t *testing.T) {
				inEachShop(t, func(s *shop) {
					for range 2 {
						o := verified(s.newKey(), payment, result)
						o.Status = 503
						o.Lost = result == outcome.Unclaimed
						if claimed {
							o.State = lock.StateReleased
							o.Attempt = s.settle(o.Key, payment, o.State).Attempt
						} else {
							o.Key = ""
						}
						s.record(o)
						s.succeed(ignored)
						s.wait(5 * time.Minute)
					}
					s.want(failing, 1)
				})
			})
		}
	}
}

func TestSecondFailingTypeIsReportedOnce(t *testing.T) {
	const refund = "charge.refunded"
	inEachShop(t, func(s *shop) {
		failForAnHour := func(types ...string) {
			for range 6 {
				for _, eventType := range types {
					s.fail(eventType)
				}
				s.succeed(ignored)
				s.wait(10 * time.Minute)
			}
		}
		failForAnHour(payment)
		s.want(failing, 1)
		failForAnHour(payment, refund)
		s.want(failing, 2, "2 types")
		s.succeed(refund)
		failForAnHour(payment)
		s.want(failing, 2)
		s.succeed(payment)
		s.want(warning, 2)
	})
}

// fillInbox stores more untried events than a health check reads.
func (s *shop) fillInbox() {
	for i := range 300 {
		next := lock.Record{Key: lock.KeyOf("shop", "stripe", fmt.Sprint("evt_new", i)), State: lock.StateAccepted, Version: lock.NewVersion()}
		if _, err := s.store.Apply(s.t.Context(), []lock.Change{{Next: next, Seen: true}}); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestBusyInboxDoesNotReviveResolvedFailures(t *testing.T) {
	inEachShop(t, func(s *shop) {
		for range 2 {
			s.settle(s.fail(payment), payment, lock.StateDone) // an operator's decision
			s.wait(2 * time.Hour)
		}
		s.fillInbox()
		s.want(allWell, 0)
	})
}

func TestBusyInboxDoesNotHideFailingType(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.fillInbox()
		for range 2 {
			s.wait(time.Hour)
			// The event has no record, like one that the health check does not read.
			o := verified(s.newKey(), payment, outcome.Failed)
			o.Attempt = 1
			s.record(o)
		}
		s.want(failing, 1, payment)
	})
}

func TestClientsOfPublicRouteCannotMakeItFail(t *testing.T) {
	inEachShop(t, func(s *shop) {
		s.config.Routes[0].Public = true
		for range 5 {
			s.record(&outcome.Report{Result: outcome.Unkeyed})
			s.wait(time.Hour)
		}
		s.want(allWell, 0)
	})
}
