package health_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
	"oncegate/verify"
)

// A rotation is a site with two servers, whose provider signs with the secret "new".
type rotation struct {
	t        *testing.T
	registry fleet.Registry
	running  map[string]*process // by host
	// accepted and rejected count the deliveries, and so are the truth that a report must match.
	accepted, rejected int
}

type process struct {
	secret  string
	started time.Time
	shared  *fleet.Tracker
	own     fleet.OwnTracker
}

// A move is something that happens to one server: "new" and "old" restart it with that secret.
type move struct{ host, what string }

// play applies m, and reports whether that was possible.
func (r *rotation) play(m move) bool {
	time.Sleep(time.Minute)
	p := r.running[m.host]
	switch {
	case m.what == "new" || m.what == "old":
		p = &process{secret: m.what, started: time.Now(), shared: fleet.NewTracker()}
		p.shared.Add("stripe", &fleet.Signals{SecretsID: p.secret})
		p.own.SetSecrets("stripe", p.secret)
		r.running[m.host] = p
	case p == nil:
		return false
	case m.what == "stop":
		delete(r.running, m.host)
		return len(r.running) > 0
	case m.what == "one delivery":
		r.deliver(p)
	default:
		for range fleet.PersistentCount {
			r.deliver(p)
			time.Sleep(time.Minute)
		}
	}
	if err := p.shared.Save(r.t.Context(), r.registry); err != nil {
		r.t.Fatal(err)
	}
	return true
}

func (r *rotation) deliver(p *process) {
	report := &outcome.Report{Route: "stripe", Result: outcome.Unverified, Signature: outcome.SignatureWrong}
	if p.secret == "new" {
		report = &outcome.Report{Route: "stripe", Result: outcome.Fresh, Signature: outcome.SignatureValid, Key: "evt_1", Attempt: 1}
		r.accepted++
	} else {
		r.rejected++
	}
	p.shared.Record(report)
	p.own.Record(report)
}

// untruths returns the statements of the health report that contradict what has happened.
func (r *rotation) untruths() (found []string) {
	route := &config.Route{Name: "stripe", Scope: "stripe", Handling: config.HandleDirect, Verifier: &verify.Verifier{}}
	route.SecretsID = "new" // the command that asks for the report has read the corrected configuration
	facts := &health.Facts{Now: time.Now(), Config: &config.Config{Routes: []*config.Route{route}}}
	loaded := map[string]bool{}
	for host, p := range r.running {
		loaded[p.secret] = true
		facts.Replicas = append(facts.Replicas, fleet.Replica{
			Host: host, State: fleet.ReplicaUp, Started: p.started, LastSeen: facts.Now, Load: fleet.Load{Own: p.own.Signals()},
		})
	}
	var err error
	if facts.Signals, err = r.registry.Signals(r.t.Context(), []string{"stripe"}); err != nil {
		r.t.Fatal(err)
	}
	report := health.Evaluate(facts)
	state := report.Routes[0].State
	hasWorked := loaded["new"] && r.accepted > 0
	keepsRejecting := loaded["old"] && r.rejected >= fleet.PersistentCount
	var advice string
	for _, p := range report.AllProblems() {
		advice += p.NextStep
	}
	advisesRestart := strings.Contains(advice, "has changed since oncegate loaded it")
	_, blamed, _ := strings.Cut(reasonsOf(report), "Signatures fail on ")
	blames := func(host string) bool { return strings.Contains(blamed, host) }
	var healthy []string
	for host, p := range r.running {
		if p.secret == "new" {
			healthy = append(healthy, host)
		}
	}
	for statement, untrue := range map[string]bool{
		"signatures pass again":   loaded["old"] && strings.Contains(reasonsOf(report), "pass again"),
		"not yet confirmed":       hasWorked && state == health.Unconfirmed,
		"protected":               !hasWorked && state == health.Protected,
		"not failing":             keepsRejecting && state != health.Failing,
		"failing":                 !loaded["old"] && state == health.Failing,
		"a restart is needed":     advisesRestart && loaded["new"],
		"no restart is needed":    !advisesRestart && !loaded["new"] && state == health.Failing,
		"a healthy server fails":  slices.ContainsFunc(healthy, blames),
		"two problems":            len(report.AllProblems()) > 1,
		"no provider has reached": r.accepted+r.rejected > 0 && strings.Contains(report.Headline, "No provider"),
	} {
		if untrue {
			found = append(found, statement)
		}
	}
	return found
}

func TestReportIsTrueInEveryOrderOfARotation(t *testing.T) {
	const length = 4
	var moves []move
	for _, host := range []string{"web1", "web2"} {
		for _, what := range []string{"new", "old", "stop", "one delivery", "three deliveries"} {
			moves = append(moves, move{host, what})
		}
	}
	synctest.Test(t, func(t *testing.T) {
		var tried, wrong int
		examples := map[string][]string{} // by statement, shortest first
		for queue := [][]move{{{"web1", "new"}, {"web2", "new"}}}; len(queue) > 0; queue = queue[1:] {
			history := queue[0]
			r := &rotation{t: t, registry: fleet.Registry{Store: memstore.New(), Namespace: "shop"}, running: map[string]*process{}}
			if slices.ContainsFunc(history, func(m move) bool { return !r.play(m) }) {
				continue
			}
			tried++
			found := r.untruths()
			wrong += min(len(found), 1)
			for _, statement := range found {
				examples[statement] = append(examples[statement], fmt.Sprint(history[2:]))
			}
			for i := 0; i < len(moves) && len(history) < 2+length; i++ {
				queue = append(queue, append(slices.Clone(history), moves[i]))
			}
		}
		t.Logf("%d of %d histories have an untrue report", wrong, tried)
		for statement, histories := range examples {
			t.Errorf("the report wrongly shows %q after %d histories, such as %s", statement, len(histories), histories[0])
		}
	})
}
