package health_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/engine"
	"oncegate/engine/storedrequest"
	"oncegate/lock"
	"oncegate/lock/inbox"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// An inboxRotation is a site with two servers and an inbox whose events keep waiting. An event's
// request is the secret that signed it.
type inboxRotation struct {
	*site
	running map[string]*inboxProcess // by host
	signed  []string                 // the secret of each event, oldest first
	paused  bool
}

type inboxProcess struct {
	*dispatch.Inbox
	secret string
	own    fleet.OwnTracker
	member *fleet.Member
	kill   func()
}

var inboxPolicy = lock.Policy{Lease: time.Minute, Retention: time.Hour}

func (p *inboxProcess) load(secret string) {
	p.secret = secret
	p.own.SetSecrets("stripe", secret)
	postpone := func(_ context.Context, e *inbox.DueEvent) (engine.Result, error) {
		if string(e.Request) != secret {
			return engine.Result{}, storedrequest.ErrUnverified
		}
		return engine.Result{Kind: outcome.Busy, RetryAfter: time.Hour}, nil
	}
	p.SetScopes(map[string]*dispatch.Scope{"stripe": {
		Inbox: config.Inbox{Concurrency: 1}, On: true, Policy: inbox.NewPolicy(&inboxPolicy, inbox.Retries{MaxAge: retryWindow}),
		Deliver: postpone, DryRun: postpone, SecretsIDs: map[string]string{"stripe": secret},
	}})
}

func (r *inboxRotation) start(host, secret string) {
	log := slog.New(slog.DiscardHandler)
	gate := lock.NewGate(r.Store, lock.Options{})
	p := &inboxProcess{Inbox: dispatch.New(dispatch.Options{Gate: gate, Store: r.Store, Namespace: "shop", Log: log})}
	p.member = fleet.NewMember(r.service.Shared(), fleet.MemberOptions{
		Host: host, Counter: new(fleet.Counter), Log: log,
		Load:     func() fleet.Load { return fleet.Load{Own: p.own.Signals(), Workers: p.Workers()} },
		Rejected: func() []deliverylog.RejectionSample { return nil },
	})
	p.load(secret)
	p.Start()
	ctx, cancel := context.WithCancel(r.t.Context())
	var heartbeats sync.WaitGroup
	heartbeats.Go(func() { p.member.Run(ctx) })
	p.kill = sync.OnceFunc(func() {
		cancel()
		p.Stop()
		r.must(gate.Close(context.Background()))
		p.Wait()
		heartbeats.Wait()
	})
	r.t.Cleanup(p.kill)
	r.running[host] = p
}

func (r *inboxRotation) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

var inboxMoves = []string{"restart", "overlapping deploy", "kill and restart", "reload", "delivery", "pause or resume"}

// play applies one of inboxMoves to a server. The first four give it the secret.
func (r *inboxRotation) play(what, host, secret string) {
	p := r.running[host]
	stop := func() {
		p.kill()
		r.must(p.member.Leave(r.t.Context()))
	}
	switch what {
	case "restart":
		stop()
		r.start(host, secret)
	case "overlapping deploy":
		r.start(host, secret)
		time.Sleep(2 * fleet.Interval)
		stop()
	case "kill and restart":
		p.kill()
		time.Sleep(time.Second)
		r.start(host, secret)
	case "reload":
		p.load(secret)
	case "delivery":
		id := fmt.Sprint("evt_", len(r.signed))
		req := &lock.Request{Policy: &inboxPolicy, Items: []lock.Item{{Key: lock.KeyOf("shop", "stripe", id), Text: id}}}
		req.Request = func() []byte { return []byte(p.secret) }
		r.must(p.Accept(r.t.Context(), req, inbox.AcceptOptions{}).Err)
		r.signed = append(r.signed, p.secret)
	default:
		r.paused = !r.paused
		r.must(dispatch.Pause.Set(r.t.Context(), r.service.Shared(), "stripe", r.paused, "alice", "rotation"))
	}
}

// lacks reports whether no running server has the secret.
func (r *inboxRotation) lacks(secret string) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(r.running)), func(p *inboxProcess) bool { return p.secret == secret })
}

// untruth returns a statement of the health report that contradicts the servers' secrets, or "".
func (r *inboxRotation) untruth() string {
	verdict := func() (advises, fails bool) {
		for _, p := range health.Check(r.t.Context(), r.service).AllProblems() {
			if strings.Contains(p.NextStep, "--re-sign") {
				return true, !p.Warning
			}
		}
		return false, false
	}
	time.Sleep(2 * fleet.Interval)
	if advises, _ := verdict(); advises && !slices.ContainsFunc(r.signed, r.lacks) {
		return "no secret verifies the events"
	}
	time.Sleep(6 * fleet.Interval) // until a killed server counts as missing
	switch advises, fails := verdict(); {
	case !advises && r.lacks(r.signed[0]):
		return "no event waits for a secret"
	case advises && fails == r.paused:
		return fmt.Sprintf("failure = %t, while paused = %t", fails, r.paused)
	}
	return ""
}

func TestInboxReportIsTrueAfterEachStepOfARotation(t *testing.T) {
	hosts, secrets := []string{"web1", "web2"}, []string{"old", "new", "new"}
	for seed := range uint64(20) {
		withSite(t, func(s *site) {
			s.route.Handling = config.HandleInbox
			s.service.Self = nil
			r := &inboxRotation{site: s, running: map[string]*inboxProcess{}}
			for _, host := range hosts {
				r.start(host, "old")
			}
			if seed%2 == 0 {
				r.play("pause or resume", "", "")
				time.Sleep(dispatch.SwitchDelay)
			}
			r.play("delivery", "web1", "")
			random := rand.New(rand.NewPCG(seed, 0))
			pick := func(from []string) string { return from[random.IntN(len(from))] }
			var history [][]string
			for range 12 {
				what, host, secret := pick(inboxMoves), pick(hosts), pick(secrets)
				history = append(history, []string{what, host, secret})
				r.play(what, host, secret)
				if statement := r.untruth(); statement != "" {
					s.t.Errorf("seed %d: the report wrongly shows %q after %q", seed, statement, history)
					return
				}
			}
		})
	}
}
