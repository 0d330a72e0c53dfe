package differential

import (
	"flag"
	"os"
	"slices"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

var (
	whole = flag.Bool("whole", false, "run every handler on every database and through every entrance")

	binary  harness.Binary
	servers testenv.Set
)

func TestMain(m *testing.M) { os.Exit(binary.Run(m, servers.Run)) }

// allowedDifferences lists every handler that may differ on a calm day. Each may only see other
// values or events; its effects must still be the same.
var allowedDifferences = []struct {
	handler string
	mode    agentproto.Mode
	reason  string
}{
	{"reads ROW_COUNT()", agentproto.Track, "the agent saves its marker between the two statements"},
	{"reads ROW_COUNT()", agentproto.Transaction, "the agent runs its own SQL between the two statements"},
	{"forgets to commit", agentproto.Track, "the agent ends the transaction, which raises TransactionRolledBack"},
	{"returns early from a transaction that has only read", agentproto.Track, "the agent ends that transaction too"},
	{"writes, and looks for its job inside a transaction", agentproto.Transaction, "the push waits until a worker can see the earlier write"},
	{"calls a service that reads its rows, inside a transaction", agentproto.Transaction, "the agent cannot commit inside the app's transaction"},
}

// An ending is what must become of an event whose first attempt meets a failure.
type ending string

const (
	// heals means that the event ends as it does alone, with the effects of a calm day.
	heals ending = "heals"
	// asAlone means that the event ends as it does alone, but not as on a calm day.
	asAlone ending = "as alone"
	// held means that the event is held, after doing what its first attempt does alone.
	held ending = "held"
	// rolledBack means that the first attempt leaves nothing, although it does alone. The event
	// ends with the effects of a calm day.
	rolledBack ending = "rolled back"
)

// A handler is the description of an App\Handler.
type handler struct {
	Name         string
	NeedsRequest bool
	Preparation  *struct{}
	Failures     []struct {
		Name    failure
		Endings map[agentproto.Mode]ending
	}
}

func TestHandlers(t *testing.T) {
	t.Parallel()
	for _, db := range databases {
		t.Run(db.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, db)
			handlers := s.handlers(t)
			webhooks := newControl(s, s.webhooksTo(s.aloneURL))
			jobs := newControl(s, s.startWorker(t, agentproto.Off))
			for i, way := range []struct {
				name       string
				start      func(*testing.T, agentproto.Mode) entrance
				control    *control
				hasRequest bool
			}{
				{"webhook", s.startProxy, webhooks, true},
				{"inbox", s.startInbox, webhooks, true},
				{"consume", s.startConsumer, webhooks, false},
				{"job", s.startWorker, jobs, false},
			} {
				chosen := sample(handlers, db.name == postgres.name, i)
				if len(chosen) == 0 {
					continue
				}
				for _, mode := range db.modes {
					t.Run(way.name+"/"+string(mode), func(t *testing.T) {
						c := comparison{site: s, mode: mode, control: way.control, entrance: way.start(t, mode)}
						for _, h := range chosen {
							if way.hasRequest || !h.NeedsRequest {
								t.Run(h.Name, func(t *testing.T) { c.test(t, h) })
							}
						}
					})
				}
			}
		})
	}
}

// sample returns the handlers to run through the entrance with the given index.
func sample(all []handler, onMainDatabase bool, entrance int) (chosen []handler) {
	const every = 10
	isWebhook := entrance == 0
	switch {
	case *whole, onMainDatabase && isWebhook:
		return all
	case onMainDatabase, isWebhook:
		for i := entrance; i < len(all); i += every {
			chosen = append(chosen, all[i])
		}
	}
	return chosen
}

// A control runs handlers in the app alone, and remembers the results.
type control struct {
	site     *site
	entrance entrance
	results  map[[2]string]result // by handler and failure
}

func newControl(s *site, e entrance) *control {
	return &control{site: s, entrance: e, results: map[[2]string]result{}}
}

func (c *control) run(t *testing.T, h handler, f failure) result {
	key := [2]string{h.Name, string(f)}
	r, ok := c.results[key]
	if !ok {
		r = c.site.run(t, c.entrance, h, f)
		c.results[key] = r
	}
	if r.status != statusDone {
		t.Fatalf("alone, the event is %s, want done:\n%s", r.status, r.final)
	}
	return r
}

// A comparison runs handlers through one entrance in one mode, and compares them with a control.
type comparison struct {
	site     *site
	mode     agentproto.Mode
	entrance entrance
	control  *control
}

func (c *comparison) test(t *testing.T, h handler) {
	t.Run(string(calm), func(t *testing.T) { c.testDay(t, h, calm, heals) })
	for _, f := range h.Failures {
		t.Run(string(f.Name), func(t *testing.T) { c.testDay(t, h, f.Name, f.Endings[c.mode]) })
	}
}

func (c *comparison) testDay(t *testing.T, h handler, f failure, end ending) {
	calmDay := c.control.run(t, h, calm)
	alone := c.control.run(t, h, f)
	if f != calm {
		checkControl(t, alone, calmDay, end)
	}

	want := alone
	kinds := c.comparedKinds(t, h)
	switch end {
	case held:
		want = result{status: statusHeld, attempts: 1, final: alone.first}
	case rolledBack:
		want.final = calmDay.final
		kinds = effects
	}
	checkResult(t, c.site.run(t, c.entrance, h, f), want, kinds)
}

// checkResult compares two results. Of their records, it compares only the given kinds of line.
func checkResult(t *testing.T, got, want result, kinds []kind) {
	if got.status != want.status {
		t.Fatalf("the event is %s, want %s:\n%s", got.status, want.status, got.final)
	}
	if got.attempts != want.attempts {
		t.Errorf("the handler ran %d times, want %d", got.attempts, want.attempts)
	}
	if got.response != "" && got.response != want.response {
		t.Errorf("the response is %q, want %q", got.response, want.response)
	}
	if diff := got.final.only(kinds).diff(want.final.only(kinds)); diff != "" {
		t.Errorf("the app did something else under the agent:\n%s", diff)
	}
}

// checkControl checks that a failure does to the app alone what the handler declares.
func checkControl(t *testing.T, alone, calmDay result, end ending) {
	if slices.Equal(alone.final, calmDay.final) && alone.attempts == 1 {
		t.Fatal("the failure does not affect this handler")
	}
	diff := alone.final.only(effects).diff(calmDay.final.only(effects))
	if end == heals && diff != "" {
		t.Fatalf("the app alone does not heal:\n%s", diff)
	}
	if end == asAlone && diff == "" {
		t.Fatal("the app alone heals, so declare HEALS")
	}
}

func (c *comparison) comparedKinds(t *testing.T, h handler) []kind {
	for _, allowed := range allowedDifferences {
		if allowed.handler == h.Name && allowed.mode == c.mode {
			t.Logf("the handler may see other values or events, because %s", allowed.reason)
			return effects
		}
	}
	kinds := slices.Concat(effects, []kind{kindRead, kindValue})
	if c.mode != agentproto.Transaction {
		kinds = append(kinds, kindEvent)
	}
	return kinds
}
