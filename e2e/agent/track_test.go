package agent

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// trackedHandlers make their first change in each possible way. A complete run of any of them
// leaves bothWrites and calls the API once.
var trackedHandlers = []string{
	"read, update nothing, write:payment, HTTP client, write:enrolment",
	"begin, begin, write:undone, roll back, write:payment, write:enrolment, commit, HTTP client",
	"read, HTTP client, write:payment, write:enrolment",
	"begin, write:payment, HTTP client, write:enrolment, commit",
	"begin, read, HTTP client, write:payment, write:enrolment, commit",
}

func TestTrackedHandlerNeverRepeatsAChange(t *testing.T) {
	t.Parallel()
	for _, db := range databases {
		t.Run(string(db), func(t *testing.T) {
			t.Parallel()
			s := newSiteWithServices(t, db)
			s.addPointsToTracker(t)
			s.installMarkerTable(t)
			t.Run("killed", s.testTrackedKills)
			t.Run("overtaken", s.testOvertaken)
			t.Run("late", s.testLateAttempts)
			t.Run("killed around mail and jobs", s.testKillsAroundSends)
			t.Run("marker deleted", s.testDeletedMarker)
			t.Run("only works after the response", s.testOnlyWorksAfterResponse)
			t.Run("duplicate in an ignored table", s.testDuplicateInIgnoredTable)
			if db != sqlite {
				t.Run("frozen with the marker locked", s.testFrozenBeforeCommit)
				t.Run("connection closed", s.testTrackedConnectionClosed)
			}
			if db == mariaDB {
				t.Run("write after a deadlock", s.testWriteAfterDeadlock)
			}
		})
	}
}

// addPointsToTracker makes the site's copy of the agent report its own steps to the probe.
func (s *site) addPointsToTracker(t *testing.T) {
	t.Helper()
	for _, p := range []struct{ file, statement, name string }{
		{"Marker/Marker", "$this->checkClaim();", "deadline check"},
		{"Marker/Marker", "$this->delete($db, $this->ticket->marker);", "DELETE"},
		{"Run", "$this->orExit(fn () => $this->mode()->beforeExternalEffect());", "marker"},
		{"Modes/Tracker", "$result = $commit();", "COMMIT"},
		{"Modes/Tracker", "$db->commit();", "COMMIT"},
	} {
		path := s.agentDir + "/Agent/" + p.file + ".php"
		source, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(source), p.statement) {
			t.Fatalf("cannot find %s in %s (error: %v)", p.statement, path, err)
		}
		probed := fmt.Sprintf(`\App\Probe::point('before %s'); %s \App\Probe::point('after %[1]s');`, p.name, p.statement)
		writeFile(t, path, strings.ReplaceAll(string(source), p.statement, probed))
	}
}

// trackedPoints runs the handler once, and returns the indexes at which to interrupt it: the first
// point with each of the names, or every point if -whole is set.
func (s *site) trackedPoints(t *testing.T, handler string, names ...string) (indexes []int) {
	t.Helper()
	e := steps(handler)
	s.attempt(t, e, ticketIn(agentproto.Track, e))
	points := s.points(e)
	for i, name := range points {
		sampled := slices.Contains(names, name) && slices.Index(points, name) == i
		if *whole || sampled {
			indexes = append(indexes, i)
		}
	}
	if len(indexes) < len(names) {
		t.Fatalf("%q passes %q, which lacks some of %q", handler, points, names)
	}
	return indexes
}

// killTracked runs a new event, and kills PHP at the point with the given index.
func (s *site) killTracked(t *testing.T, handler string, index int) harness.Event {
	t.Helper()
	e := steps(handler)
	killed := s.killAt(t, e, numbered(index))
	s.attempt(t, e, ticketIn(agentproto.Track, e))
	await(t, killed)
	return e
}

// work describes the rows that the event has saved and the calls that it has made.
func (s *site) work(t *testing.T, e harness.Event) string {
	t.Helper()
	return s.entries(t, e) + strings.Repeat(" call", s.timesPassed(e, "received"))
}

// wantDoneOnce runs the event of one of trackedHandlers again, and checks its total work.
func (s *site) wantDoneOnce(t *testing.T, e harness.Event) {
	t.Helper()
	if got := s.attempt(t, e, ticketIn(agentproto.Track, e)); !strings.HasPrefix(got, "committed: ") {
		t.Errorf("%s: got %q, want it to be committed", e.Body, got)
	}
	if got := s.work(t, e); got != bothWrites+" call" {
		t.Errorf("%s did %q, and passed %q", e.Body, got, s.points(e))
	}
}

func (s *site) testTrackedKills(t *testing.T) {
	control := steps(trackedHandlers[0])
	s.killAt(t, control, named("received"))
	s.deliverUntilSettled(t, control)
	if got, want := s.work(t, control), "payment "+bothWrites+" call call"; got != want {
		t.Errorf("the app alone did %q, want %q", got, want)
	}

	var kills, held int
	for _, handler := range trackedHandlers {
		for _, index := range s.trackedPoints(t, handler, "before COMMIT", "after COMMIT", "received") {
			kills++
			e := s.killTracked(t, handler, index)
			before := s.work(t, e)
			outcome := s.attempt(t, e, ticketIn(agentproto.Track, e))
			if !strings.HasPrefix(outcome, "partial") {
				s.wantDoneOnce(t, e)
				continue
			}
			held++
			listsCall := strings.Contains(outcome, calledAPI)
			aboutToCall := listsCall && s.timesPassed(e, "before marker") > 0
			// The marker lacks the writes that follow its last external effect.
			wroteBeforeCall := slices.Contains(trackedHandlers[:2], handler)
			listsWrite := strings.Contains(outcome, "entries")
			switch {
			case s.timesPassed(e, "start") > 1:
				t.Errorf("%q ran again after a kill at point %d", handler, index)
			case before == "" && !aboutToCall:
				t.Errorf("%q is %q after a kill at point %d, but did nothing", handler, outcome, index)
			case strings.Contains(before, "call") && !listsCall,
				listsWrite && !strings.Contains(before, "payment"),
				wroteBeforeCall && !listsWrite:
				t.Errorf("%q did %q before a kill at point %d, but is %q", handler, before, index, outcome)
			}
		}
	}
	t.Logf("%d kills, after which %d events are partial", kills, held)
}

// testOvertaken freezes an attempt while a second attempt runs the same event.
func (s *site) testOvertaken(t *testing.T) {
	count := 0
	for _, handler := range trackedHandlers {
		for _, index := range s.trackedPoints(t, handler, "start", "before COMMIT") {
			count++
			e := steps(handler)
			reached, resume := s.freezeAt(t, e, numbered(index))
			first := s.attemptInBackground(t, e, ticketIn(agentproto.Track, e))
			await(t, reached)
			second := s.attemptInBackground(t, e, ticketIn(agentproto.Track, e))
			select {
			case <-second:
			case <-time.After(time.Second): // it may be waiting for the first attempt's locks
			}
			resume()
			<-first
			<-second
			s.wantDoneOnce(t, e)
		}
	}
	t.Logf("%d frozen attempts", count)
}

func (s *site) testLateAttempts(t *testing.T) {
	deadline := time.Now().Add(2 * crashAppLimit)
	var finishers []func()
	for _, handler := range trackedHandlers {
		e := steps(strings.ReplaceAll("try:"+handler, ", ", ", try:"))
		ticket := ticketIn(agentproto.Track, e)
		ticket.Deadline = deadline.Unix()
		_, resume := s.freezeAt(t, e, named("start"))
		outcome := s.attemptInBackground(t, e, ticket)
		finishers = append(finishers, func() {
			resume()
			// On a busy machine, the ticket can expire before the handler starts.
			if got := <-outcome; got != "rolled_back" && got != agentproto.ErrExpiredTicket.Error() {
				t.Errorf("%q ended as %q after its deadline", handler, got)
			}
			s.wantDoneOnce(t, e)
		})
	}
	time.Sleep(time.Until(deadline))
	for _, finish := range finishers {
		finish()
	}
}

// The database's idle timeout must free the marker of an attempt that freezes before its COMMIT.
func (s *site) testFrozenBeforeCommit(t *testing.T) {
	for _, handler := range trackedHandlers[:2] {
		e := steps(strings.TrimPrefix(handler, "read, update nothing, "))
		ticket := ticketIn(agentproto.Track, e)
		ticket.Timeout = int64(crashAppLimit.Seconds())
		reached, resume := s.freezeAt(t, e, named("before COMMIT"))
		first := s.attemptInBackground(t, e, ticket)
		await(t, reached)
		s.wantDoneOnce(t, e)
		resume()
		<-first
		s.wantDoneOnce(t, e)
	}
}

// Laravel reconnects if its connection is closed outside a transaction, and so must the agent.
func (s *site) testTrackedConnectionClosed(t *testing.T) {
	list := []string{"HTTP client", "write:payment", "write:enrolment"}
	for range 2 {
		slices.Reverse(list[:2])
		for i := range len(list) + 1 {
			handler := strings.Join(slices.Insert(slices.Clone(list), i, "disconnect"), ", ")
			control, e := steps(handler), steps(handler)
			alone := s.deliver(t, control)
			outcome := s.attempt(t, e, ticketIn(agentproto.Track, e))
			if alone.OK() != strings.HasPrefix(outcome, "committed") || s.work(t, e) != s.work(t, control) {
				t.Errorf("%q is %q and did %q; alone it got %v and did %q", handler, outcome, s.work(t, e), alone, s.work(t, control))
			}
		}
	}
}

// A deadlock ends MariaDB's transaction, so the next write of an app that catches it commits at once.
func (s *site) testWriteAfterDeadlock(t *testing.T) {
	s.query(t, "INSERT INTO accounts (id) VALUES ('a'), ('b')")
	victim := steps("begin, credit:a, point:locked, try:credit:b, write:late, throw")
	winner := steps("begin, write:x, write:y, write:z, credit:b, point:locked, credit:a, commit")
	reached, resume := s.freezeAt(t, victim, named("locked"))
	s.at(winner, named("locked"), func(point) { resume() })
	outcome := s.attemptInBackground(t, victim, ticketIn(agentproto.Track, victim))
	await(t, reached)
	s.deliver(t, winner)
	if got, want := <-outcome, "partial: update accounts (rolled back), update accounts (rejected), insert entries"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	s.wantEntries(t, victim, "late")
}

// After a kill, an event either completes with one row and one mail or job, or is held with at
// most one of each.
func (s *site) testKillsAroundSends(t *testing.T) {
	for _, send := range []string{"mail", "Redis job", "dispatch"} {
		handlers := []string{"begin, write:payment, " + send + ", commit"}
		if *whole {
			handlers = append(handlers, "write:payment, "+send, send+", write:payment")
		}
		for _, handler := range handlers {
			for _, index := range s.trackedPoints(t, handler, "after insert", "before COMMIT") {
				e := s.killTracked(t, handler, index)
				when := fmt.Sprintf("%q, killed at point %d", handler, index)
				rows, sent := s.entries(t, e), s.countEffects(t, e)
				if outcome := s.attempt(t, e, ticketIn(agentproto.Track, e)); !strings.HasPrefix(outcome, "partial") {
					s.wantRowsAndEffects(t, when, e, "payment", 1)
					continue
				}
				s.wantRowsAndEffects(t, when+" and held", e, rows, sent)
				if rows == "" && s.timesPassed(e, "before marker") == 0 && sent == 0 {
					t.Errorf("%s: the event is held, but did nothing", when)
				}
			}
		}
	}
}

func (s *site) testOnlyWorksAfterResponse(t *testing.T) {
	e := steps("after response:write:late")
	s.wantAttempt(t, agentproto.Track, e, "committed")
	s.wantAttempt(t, agentproto.Track, e, "committed")
	if runs := s.timesPassed(e, "start"); runs != 1 {
		t.Errorf("the handler ran %d times", runs)
	}
	testenv.Eventually(t, "the late row is written", func() bool { return s.entries(t, e) == "late" })
}

func (s *site) testDuplicateInIgnoredTable(t *testing.T) {
	e := steps("try:insert unique, throw")
	for _, want := range []string{"rolled_back", "partial: found a duplicate in an ignored table"} {
		ticket := ticketIn(agentproto.Track, e)
		ticket.IgnoreTables = []string{"accounts"}
		if got := s.attempt(t, e, ticket); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFullConnectionPoolDoesNotHangAHandler(t *testing.T) {
	t.Parallel()
	pooler, err := url.Parse(testenv.PgBouncer(t, servers.Postgres(t), "default_pool_size = 1").URL(""))
	if err != nil {
		t.Fatal(err)
	}
	const emulatePrepares = `{"options": {"20": true}}`
	s := newSite(t, siteOptions{env: map[string]string{"DB_PORT": pooler.Port(), "DB_SETTINGS": emulatePrepares}})
	s.installMarkerTable(t)

	const sendInTransaction = "begin, write:payment, try:mail, commit"
	for _, mode := range []agentproto.Mode{agentproto.Track, agentproto.Transaction} {
		e := steps(sendInTransaction)
		s.wantAttempt(t, mode, e, "rolled_back")
		s.wantEntries(t, e, "")
		// The event can run again, and a send outside the transaction needs no second connection.
		s.wantAttempt(t, mode, withSteps(e, "begin, write:payment, commit, mail"), "committed: insert entries, mail message")
	}
	// Neither does a run whose marker is already saved.
	s.wantAttempt(t, agentproto.Track, steps("write:order, "+sendInTransaction), "committed: insert entries, mail message")
}

func TestTrackHoldsOnlyEventsThatChangedSomething(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	s.installMarkerTable(t)
	for name, route := range map[string][]string{"enforce": nil, "inbox": {"mode: inbox", "schedule: [200ms]"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := s.newGate(t, gateOptions{mode: agentproto.Track, route: append(route, "ignore_tables: [accounts]")})
			send := func(e harness.Event) { g.deliver(t, e) }
			s.checkOnlyChangesAreHeld(t, g, send, func(e harness.Event) { g.deliverUntilSettled(t, e) })
		})
	}
	t.Run("no attempt follows a broken connection before app_limit", func(t *testing.T) {
		t.Parallel()
		g := s.newGate(t, gateOptions{mode: agentproto.Track, appLimit: 10 * time.Minute, upstream: s.fastCGI})
		e := s.interrupt(t, g, "two writes", "start")
		if response := g.deliver(t, e); response.OK() || s.timesPassed(e, "start") != 1 {
			t.Errorf("the next delivery got %v, and PHP passed %q", response, s.points(e))
		}
	})
	t.Run("consume", func(t *testing.T) {
		t.Parallel()
		g, publish := s.startTrackedConsumer(t)
		s.checkOnlyChangesAreHeld(t, g, publish, func(harness.Event) {})
	})
}

// checkOnlyChangesAreHeld kills three events at different points. resend does whatever the
// events' sender would do after a failure.
func (s *site) checkOnlyChangesAreHeld(t *testing.T, g *gate, send, resend func(harness.Event)) {
	t.Helper()
	var checks []func()
	for _, c := range []struct{ point, status, rows string }{
		{"logged", "done", bothWrites},
		{"halfway", "held", "payment"},
		{"sending", "done", bothWrites},
	} {
		e := steps("log, point:logged, write:payment, point:halfway, write:enrolment")
		killed := s.killAt(t, e, named(c.point))
		send(e)
		await(t, killed)
		send(newEvent("nothing")) // a success keeps the circuit breaker closed
		checks = append(checks, func() {
			resend(e)
			if shown := g.awaitShown(t, e, ": "+c.status+";"); c.status == "held" && !strings.Contains(shown, "insert entries") {
				t.Errorf("the held event does not show its activity:\n%s", shown)
			}
			s.wantEntries(t, e, c.rows)
		})
	}
	for _, check := range checks {
		check()
	}
}

func (s *site) startTrackedConsumer(t *testing.T) (g *gate, publish func(harness.Event)) {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "payments"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	process := binary.Serve(t, harness.Config{Command: "consume", Upstream: s.url, Routes: " {}", Top: fmt.Sprintf(`
app_limit: 10s
lease: 5s
agent_key_file: %s
queues:
  payments:
    kafka: {brokers: %q, topic: payments, group: shop}
    path: %s
    key: {json: /id}
    agent: track
    ignore_tables: [accounts]
`, s.keyFile, broker.ListenAddrs()[0], harness.WebhookPath)})
	return &gate{Gate: process}, func(e harness.Event) {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "payments", Value: e.Body}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// Each of these races can end differently in a transaction; see TestSideEffects.
func TestTrackedRacesEndAsTheyDoAlone(t *testing.T) {
	t.Parallel()
	s := newSiteWithServices(t, mariaDB)
	g := s.newGate(t, gateOptions{mode: agentproto.Track, appLimit: time.Minute})
	for name, via := range map[string]endpoint{"alone": s.endpoint, "track": g.endpoint} {
		t.Run(name, func(t *testing.T) {
			e := newEvent("two writes")
			s.whileFrozen(t, via, e, "end", func() { s.wantEntries(t, e, bothWrites) })

			for i, c := range []struct {
				handler, point   string
				inOneTransaction bool
				rival            endpoint // a request to the site itself has no ticket, like a page
				rows             string
			}{
				{"check, then insert", "end", false, via, "1"},
				{"check, then insert", "end", false, s.endpoint, "1"},
				{"check, then insert", "before insert", false, via, "2"},
				{"lock, check, then insert", "before lock", false, via, "1"},
				{"lock, check, then insert", "before lock", true, via, "2"},
			} {
				object := fmt.Sprint(name, i)
				s.query(t, "INSERT INTO accounts (id) VALUES ('"+object+"')")
				s.whileFrozen(t, via, newEventFor(object, c.handler, c.inOneTransaction), c.point, func() {
					c.rival.deliverUntilSettled(t, newEventFor(object, c.handler))
				})
				s.wantSubscriptions(t, object, c.rows)
			}

			s.whileFrozen(t, via, newEventFor("absent", "lock, check, then insert"), "after lock", func() {
				const lockWaitTimeout = 1205
				const insert = "SET STATEMENT innodb_lock_wait_timeout = 0 FOR INSERT INTO accounts (id) VALUES ('absent')"
				if _, err := s.db.ExecContext(t.Context(), insert); !errors.Is(err, &mysql.MySQLError{Number: lockWaitTimeout}) {
					t.Errorf("inserting a row that the handler has locked returned %v, want a lock wait timeout", err)
				}
			})
		})
	}
}
