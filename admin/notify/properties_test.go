package notify

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin/health"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

var histories = flag.Uint64("histories", 12, "the number of random histories for each property")

// A move is one thing that happens to a route.
type move int

const (
	nothing move = iota
	newSuccess
	newFailure
	newFailureWithoutClaim
	newRejection // of a verified delivery
	retryFails
	retrySucceeds
	retryIsHeld
	decision
	wrongSignature
	missingSignature
	missingKey
	probeArrives
	probeIsBlocked
)

// A turn is a move, two places for additional moves, and the pause that follows.
type turn struct {
	before, move, after move
	eventType           string
	choice              int // selects an unfinished event and a replica
	pause               time.Duration
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// randomHistory uses only some of the moves, because in a history with all of them the route would
// always be failing.
func randomHistory(r *rand.Rand, signed bool) (turns []turn) {
	moves := []move{newSuccess, retrySucceeds, decision}
	troubles := []move{newFailureWithoutClaim, retryIsHeld, probeArrives, probeIsBlocked, missingKey}
	if signed {
		troubles = []move{newFailureWithoutClaim, retryIsHeld, probeArrives, probeIsBlocked, newRejection, wrongSignature, missingSignature}
	}
	for _, trouble := range troubles {
		if r.IntN(3) == 0 {
			moves = append(moves, trouble, trouble)
		}
	}
	if r.IntN(4) > 0 {
		moves = append(moves, newFailure, newFailure, retryFails, retryFails)
	}
	for range 30 {
		pause := pick(r, 20*time.Second, time.Minute, time.Minute, 3*time.Minute, 8*time.Minute, 40*time.Minute, 70*time.Minute)
		if r.IntN(30) == 0 {
			pause = 25 * time.Hour
		}
		turns = append(turns, turn{move: pick(r, moves...), eventType: pick(r, payment, payment, ignored), choice: r.IntN(1000), pause: pause})
	}
	return turns
}

// adding returns a copy of turns with some of the given moves added.
func adding(r *rand.Rand, turns []turn, moves ...move) []turn {
	turns = slices.Clone(turns)
	for i := range turns {
		turns[i].before = pick(r, nothing, pick(r, moves...))
		turns[i].after = pick(r, nothing, pick(r, moves...))
	}
	return turns
}

// An unfinishedEvent is what the test itself knows about an event that has failed.
type unfinishedEvent struct {
	key, eventType string
	claimed, held  bool
	rejection      outcome.Result // if there is no claim
	first, last    time.Time      // its failures
}

// A snapshot is the state at the end of a turn.
type snapshot struct {
	at         time.Time
	report     *health.Report
	unfinished []unfinishedEvent
	messages   []*message // those sent during the turn
}

// A trial is a route on some replicas, and a source of histories for it.
type trial struct {
	t        *testing.T
	random   *rand.Rand
	replicas int
	restarts bool
	signed   bool
	public   bool
}

func inEachTrial(t *testing.T, test func(*trial)) {
	t.Parallel()
	seeds := *histories
	if testing.Short() {
		seeds = min(seeds, 2)
	}
	for seed := range seeds {
		for _, replicas := range []int{1, 2} {
			t.Run(fmt.Sprintf("seed=%d,replicas=%d", seed, replicas), func(t *testing.T) {
				test(&trial{t: t, random: rand.New(rand.NewPCG(seed, 0)), replicas: replicas, restarts: seed%2 == 1, signed: seed%3 > 0})
			})
		}
	}
}

// play returns a snapshot for each turn. A turn's times do not depend on its moves.
func (tr *trial) play(turns []turn) (snapshots []snapshot) {
	synctest.Test(tr.t, func(t *testing.T) {
		p := &player{shop: newShop(t, tr.replicas, tr.restarts)}
		if !tr.signed {
			p.config.Routes[0].Verifier = nil
		}
		p.config.Routes[0].Public = tr.public
		for _, turn := range turns {
			for i, m := range []move{turn.before, turn.move, turn.after} {
				next := time.Now().Add(time.Second)
				p.turn = turn.choice + i
				p.play(m, turn)
				time.Sleep(time.Until(next))
			}
			p.messages = nil
			p.wait(turn.pause)
			report := health.Check(t.Context(), p.replicas[turn.choice%tr.replicas].Service)
			snapshots = append(snapshots, snapshot{time.Now(), report, slices.Clone(p.unfinished), p.messages})
		}
	})
	return snapshots
}

type player struct {
	*shop
	unfinished []unfinishedEvent
}

func (p *player) play(m move, t turn) {
	fresh := unfinishedEvent{key: p.newKey(), eventType: t.eventType, first: time.Now()}
	switch m {
	case nothing:
	case newSuccess:
		p.succeed(t.eventType)
	case newFailure:
		fresh.claimed = true
		p.unfinished = append(p.unfinished, p.failed(fresh))
	case newFailureWithoutClaim:
		fresh.rejection = outcome.Unavailable
		p.unfinished = append(p.unfinished, p.failed(fresh))
	case newRejection:
		fresh.rejection = outcome.Malformed
		p.unfinished = append(p.unfinished, p.failed(fresh))
	case wrongSignature:
		p.unverified(outcome.SignatureWrong)
	case missingSignature:
		p.unverified(outcome.SignatureMissing)
	case missingKey:
		p.record(&outcome.Report{Result: outcome.Unkeyed})
	case probeArrives:
		p.probe("")
	case probeIsBlocked:
		p.probe("status 403")
	default:
		if len(p.unfinished) > 0 {
			p.continueEvent(m, t.choice%len(p.unfinished))
		}
	}
}

func (p *player) failed(e unfinishedEvent) unfinishedEvent {
	e.last = time.Now()
	if e.claimed {
		p.attempt(e.key, e.eventType, lock.StateReleased)
	} else {
		p.record(verified(e.key, e.eventType, e.rejection))
	}
	return e
}

func (p *player) continueEvent(m move, i int) {
	switch e := &p.unfinished[i]; {
	case m == decision && e.claimed:
		p.settle(e.key, e.eventType, lock.StateDone)
		p.unfinished = slices.Delete(p.unfinished, i, i+1)
	case e.held:
	case m == retrySucceeds:
		p.attempt(e.key, e.eventType, lock.StateDone)
		p.unfinished = slices.Delete(p.unfinished, i, i+1)
	case m == retryFails:
		*e = p.failed(*e)
	case m == retryIsHeld && e.claimed:
		e.held = true
		p.attempt(e.key, e.eventType, lock.StateDead)
	}
}

func (s *shop) probe(failure string) {
	signals := &fleet.Signals{PublicURL: fleet.NewCheck(failure)}
	if failure == "" {
		signals.Reached = time.Now()
	}
	s.replicas[s.turn%len(s.replicas)].Tracker.Add("stripe", signals)
}

func ofKind(kinds ...health.Kind) func(health.Problem) bool {
	return func(p health.Problem) bool { return slices.Contains(kinds, p.Kind) }
}

var (
	aboutEvents   = ofKind(health.KindErrors, health.KindRetries, health.KindHeld, health.KindDead, health.KindLost, health.KindRejected)
	aboutRequests = ofKind(health.KindSignatures, health.KindUnverified)
)

func TestSuccessesNeverHideRejectedOrUnfinishedDeliveries(t *testing.T) {
	inEachTrial(t, func(tr *trial) {
		turns := randomHistory(tr.random, tr.signed)
		alone, mixed := tr.play(turns), tr.play(adding(tr.random, turns, newSuccess))
		for i := range turns {
			problems := alone[i].report.AllProblems()
			reported := slices.ContainsFunc(problems, aboutEvents) || slices.ContainsFunc(problems, aboutRequests)
			if reported && strings.HasPrefix(mixed[i].report.Headline, "Nothing needs attention") {
				tr.t.Fatalf("turn %d: successes hide %+v", i, problems)
			}
		}
	})
}

func TestUnverifiedRequestsNeverHideOrDelayFailures(t *testing.T) {
	inEachTrial(t, func(tr *trial) {
		tr.signed = true
		turns := randomHistory(tr.random, tr.signed)
		alone, mixed := tr.play(turns), tr.play(adding(tr.random, turns, wrongSignature, wrongSignature, missingSignature))
		for i := range turns {
			for _, p := range alone[i].report.Failures() {
				if !slices.ContainsFunc(mixed[i].report.Failures(), ofKind(p.Kind)) {
					tr.t.Fatalf("turn %d: unverified requests hide %+v", i, p)
				}
			}
			if got, want := news(mixed[i].messages), news(alone[i].messages); !slices.Equal(got, want) {
				tr.t.Fatalf("turn %d: with unverified requests, the notifications are %q, want %q", i, got, want)
			}
		}
	})
}

// news lists what messages say, except about unverified requests.
func news(messages []*message) (lines []string) {
	for _, m := range messages {
		for _, p := range slices.DeleteFunc(slices.Clone(m.Problems), aboutRequests) {
			lines = append(lines, p.Reason)
		}
		for _, p := range slices.DeleteFunc(slices.Clone(m.Resolved), aboutRequests) {
			lines = append(lines, "Resolved: "+p.Reason)
		}
	}
	return lines
}

func TestEventThatFailsAgainAfterAnHourIsNotified(t *testing.T) {
	inEachTrial(t, func(tr *trial) {
		var notified time.Time // zero after a recovery
		turns := randomHistory(tr.random, tr.signed)
		for i, s := range tr.play(turns) {
			for _, m := range s.messages {
				if slices.ContainsFunc(m.Problems, aboutEvents) {
					notified = s.at
				} else if slices.ContainsFunc(m.Resolved, aboutEvents) {
					notified = time.Time{}
				}
			}
			for _, e := range s.unfinished {
				lapses := !e.claimed || !tr.signed
				if e.last.Sub(e.first) < time.Hour || lapses && s.at.Sub(e.last) >= 24*time.Hour {
					continue
				}
				if !slices.ContainsFunc(s.report.Failures(), aboutEvents) {
					tr.t.Fatalf("turn %d: no failure for %+v: %+v", i, e, s.report)
				}
				hadTime := turns[i].pause > 30*time.Minute
				if hadTime && s.at.Sub(notified) > reminderInterval+turns[i].pause {
					tr.t.Fatalf("turn %d: no notification for %+v", i, e)
				}
			}
		}
	})
}

func TestIdempotencyKeyClientsCannotMakeRetriesFail(t *testing.T) {
	inEachTrial(t, func(tr *trial) {
		tr.signed = false
		tr.public = true
		for i, s := range tr.play(randomHistory(tr.random, tr.signed)) {
			if slices.ContainsFunc(s.report.Notifiable(), ofKind(health.KindErrors, health.KindRetries, health.KindLost, health.KindUnverified)) {
				tr.t.Fatalf("turn %d: %+v", i, s.report)
			}
		}
	})
}

func TestUnfinishedEventsAreNeverCalledResolved(t *testing.T) {
	inEachTrial(t, func(tr *trial) {
		about := map[health.Kind][]unfinishedEvent{} // the events of each kind's latest message
		for i, s := range tr.play(randomHistory(tr.random, tr.signed)) {
			for _, m := range s.messages {
				for _, p := range m.Resolved {
					for _, e := range about[p.Kind] {
						if slices.ContainsFunc(s.unfinished, func(u unfinishedEvent) bool { return u.key == e.key }) {
							tr.t.Fatalf("turn %d: %q, although %+v is unfinished", i, m.Subject, e)
						}
					}
				}
				for _, p := range m.Problems {
					about[p.Kind] = slices.DeleteFunc(slices.Clone(s.unfinished), func(e unfinishedEvent) bool { return !e.countsFor(p.Kind, s.at) })
				}
			}
		}
	})
}

// countsFor reports whether a problem of the given kind includes the event.
func (e unfinishedEvent) countsFor(kind health.Kind, now time.Time) bool {
	switch {
	case e.held:
		return kind == health.KindDead
	case e.rejection == outcome.Malformed:
		return kind == health.KindRejected
	case now.Sub(e.first) > retryWindow/2:
		return false // the event may have become held or lost
	}
	return kind == health.KindErrors || kind == health.KindRetries
}
