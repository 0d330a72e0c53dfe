package agent

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// newReplica starts oncegate with the route that the guide recommends. Replicas with the same
// stateDir share a store. No test can wait for their app_limit.
func (s *site) newReplica(t *testing.T, stateDir string, route ...string) *gate {
	t.Helper()
	route = append(route, "mode: inbox", "schedule: [1s]")
	g := s.startGate(t, gateOptions{noLock: true, stateDir: stateDir, appLimit: time.Hour, route: route})
	g.deliverUntilDone(t, newEvent("nothing"))
	return g
}

func TestEventsRunOneAtATime(t *testing.T) {
	t.Parallel()
	for _, db := range transactionDatabases {
		t.Run(string(db), func(t *testing.T) {
			t.Parallel()
			s, store := newSite(t, siteOptions{database: db}), testenv.DataDir(t)
			first := s.newReplica(t, store)
			if *whole || db == mariaDB {
				t.Run("burst on one replica", func(t *testing.T) { s.testBurst(t, first) })
			}
			second := s.newReplica(t, store)
			if *whole || db == postgres {
				t.Run("burst on two replicas", func(t *testing.T) { s.testBurst(t, first, second) })
			}
			t.Run("two objects of one order", func(t *testing.T) { s.testTwoObjects(t, first, second) })
			t.Run("a killed handler blocks nothing", func(t *testing.T) { s.testKilledHandler(t, first, second) })
			t.Run("a canceled ticket runs nothing", s.testCanceledTicket)
			t.Run("a slow handler keeps its turn", s.testSlowHandler)
		})
	}
}

func (s *site) testBurst(t *testing.T, replicas ...*gate) {
	failing := newEvent("write and end by", "exception")
	replicas[0].deliverUntilReached(t, failing, s.at(failing, named("start"), func(point) {}))

	var running atomic.Int32
	var events []harness.Event
	var responses []<-chan harness.Response
	for i := range 50 {
		e := newEvent("two writes")
		s.at(e, named("start"), func(point) {
			if n := running.Add(1); n > 1 {
				t.Errorf("%d handlers are running", n)
			}
			time.Sleep(20 * time.Millisecond)
		})
		s.at(e, named("sending"), func(point) { running.Add(-1) })
		events = append(events, e)
		responses = append(responses, replicas[i%len(replicas)].deliverInBackground(t, e))
	}
	for i, e := range events {
		wantSuccess(t, e.ID, <-responses[i])
		replicas[0].deliverUntilDone(t, e)
		s.wantEntries(t, e, bothWrites)
		if runs := s.timesPassed(e, "start"); runs != 1 {
			t.Errorf("%s ran %d times", e.ID, runs)
		}
	}
	s.wantEntries(t, failing, "")
}

func (s *site) testTwoObjects(t *testing.T, first, second *gate) {
	for order, via := range map[string][2]endpoint{"alone": {s.endpoint, s.endpoint}, "transaction": {first.endpoint, second.endpoint}} {
		one, other := newEvent("first or create", order), newEvent("first or create", order)
		ended := s.at(other, named("sending"), func(point) {})
		s.whileFrozen(t, via[0], one, "end", func() {
			wantSuccess(t, other.ID, via[1].deliver(t, other))
			waitBriefly(ended)
		})
		await(t, ended)
		testenv.Eventually(t, "the first handler ends", func() bool { return s.timesPassed(one, "sending") > 0 })
		s.wantSubscriptions(t, order, "1")
	}
}

// waitBriefly gives PHP time to reach a breakpoint that it may be unable to reach.
func waitBriefly(reached <-chan struct{}) {
	select {
	case <-reached:
	case <-time.After(time.Second):
	}
}

func (s *site) testKilledHandler(t *testing.T, first, second *gate) {
	for at, want := range map[string]string{"end": "", "sending": bothWrites} {
		killed := s.interrupt(t, first, "two writes", at)
		second.deliverUntilDone(t, newEvent("two writes"))
		s.wantEntries(t, killed, want)
	}
}

// A request can wait in PHP-FPM's queue after the web server has given up on it.
func (s *site) testCanceledTicket(t *testing.T) {
	e := newEvent("two writes")
	run := runTicket(e)
	if _, outcome, err := s.sendTicket(t, e, run.Cancellation()); err != nil || outcome.Result != agentproto.Absent {
		t.Fatalf("the cancellation got %+v and %v", outcome, err)
	}
	if _, _, err := s.sendTicket(t, e, run); !errors.Is(err, agentproto.ErrExpiredTicket) {
		t.Errorf("the canceled ticket got %v", err)
	}
	s.wantNotRun(t, e)
	s.wantAtomic(t, e)
}

func (s *site) testSlowHandler(t *testing.T) {
	scheme, addr, _ := strings.Cut(s.url, "://")
	wire := faults.NewWire(t, "127.0.0.1", addr, 0)
	g := s.newReplica(t, "", "upstream: "+scheme+"://"+wire.Addr)
	slow, next := newEvent("two writes"), newEvent("two writes")
	s.whileFrozen(t, g.endpoint, slow, "end", func() {
		wantSuccess(t, next.ID, g.deliver(t, next))
		wire.Set(faults.Mode{Down: true}) // oncegate loses the connection, and the handler continues
		wire.Set(faults.Mode{})
		g.deliverUntil(t, slow, func(c claimView) bool { return c.Status == "unknown" })
		time.Sleep(3 * time.Second) // oncegate asks the agent about the slow handler
		s.wantNotRun(t, next)
	})
	g.deliverUntilDone(t, next)
	s.wantEntries(t, slow, bothWrites)
}

// An external effect inside the app's own transaction makes the agent open a second connection.
func TestHandlersDoNotExhaustAConnectionPool(t *testing.T) {
	t.Parallel()
	const poolSize = 4
	const emulatePrepares = 20 // PDO::ATTR_EMULATE_PREPARES
	pooler, err := url.Parse(testenv.PgBouncer(t, servers.Postgres(t), fmt.Sprint("default_pool_size = ", poolSize)).URL(""))
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, siteOptions{env: map[string]string{
		"DB_PORT": pooler.Port(), "DB_SETTINGS": fmt.Sprintf(`{"options": {"%d": true}}`, emulatePrepares),
	}})
	for _, via := range []endpoint{s.endpoint, s.newReplica(t, "").endpoint} {
		var arrived atomic.Int32
		var events []harness.Event
		allArrived := make(chan struct{})
		for range poolSize {
			e := newEvent("act", "file cache", true)
			s.at(e, named("before action"), func(point) {
				if arrived.Add(1) == poolSize {
					close(allArrived)
				}
				waitBriefly(allArrived)
			})
			via.deliverInBackground(t, e)
			events = append(events, e)
		}
		await(t, allArrived)
		wantSuccess(t, "the page", s.deliver(t, newEvent("two writes")))
		for _, e := range events {
			testenv.Eventually(t, "the handler ends", func() bool { return s.timesPassed(e, "sending") > 0 })
			s.wantEntries(t, e, "order debit credit")
		}
	}
}
