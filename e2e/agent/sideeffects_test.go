package agent

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"oncegate/e2e/harness"
	"oncegate/transport/agentproto"
)

// These tests cover the differences that are listed in docs/reference/agent.md.

// whileFrozen delivers the event to ep, pauses PHP at the named [point], and calls during. It then
// resumes PHP and checks that the delivery succeeds.
func (s *site) whileFrozen(t *testing.T, ep endpoint, e harness.Event, name string, during func()) {
	t.Helper()
	reached, resume := s.freezeAt(t, e, named(name))
	response := ep.deliverInBackground(t, e)
	await(t, reached)
	during()
	resume()
	if got := <-response; !got.OK() {
		t.Fatalf("the frozen delivery got %v", got)
	}
}

// wantSubscriptions checks how many rows the "check, then insert" handlers wrote for the object.
func (s *site) wantSubscriptions(t *testing.T, object, want string) {
	t.Helper()
	if got := s.query(t, "SELECT COUNT(*) FROM entries WHERE name = '"+object+"'"); got != want {
		t.Errorf("%s: got %s rows, want %s", object, got, want)
	}
}

func (s *site) wantRowsAndEffects(t *testing.T, when string, e harness.Event, rows string, effects int) {
	t.Helper()
	if gotRows, got := s.entries(t, e), s.countEffects(t, e); gotRows != rows || got != effects {
		t.Errorf("%s: got rows %q and %d effects, want %q and %d", when, gotRows, got, rows, effects)
	}
}

func TestSideEffects(t *testing.T) {
	t.Parallel()
	s := newSiteWithServices(t, mariaDB)
	g := s.newGate(t, gateOptions{appLimit: time.Minute})
	for name, test := range map[string]func(*testing.T, *site, *gate){
		"writes become visible later":            testWritesBecomeVisibleLater,
		"events for one object do not race":      testEventsForOneObjectDoNotRace,
		"a page needs the object lock":           testPageNeedsObjectLock,
		"a check after a row lock sees new rows": testCheckAfterRowLockSeesNewRows,
		"an absent row is not locked":            testAbsentRowIsNotLocked,
		"a Redis job sees earlier rows":          testRedisJobSeesEarlierRows,
		"shutdown writes are rolled back":        testShutdownWritesAreRolledBack,
		"an undetected effect repeats":           testUndetectedEffectRepeats,
	} {
		t.Run(name, func(t *testing.T) { test(t, s, g) })
	}
}

func testWritesBecomeVisibleLater(t *testing.T, s *site, g *gate) {
	control, e := newEvent("two writes"), newEvent("two writes")
	s.whileFrozen(t, s.endpoint, control, "end", func() { s.wantRowsAndEffects(t, "control", control, "payment enrolment", 0) })
	s.whileFrozen(t, g.endpoint, e, "end", func() { s.wantRowsAndEffects(t, "before the commit", e, "", 0) })
	s.wantRowsAndEffects(t, "after the commit", e, "payment enrolment", 0)
}

func testEventsForOneObjectDoNotRace(t *testing.T, s *site, g *gate) {
	for _, c := range []struct {
		object        string
		first, second endpoint
		want          string
	}{
		{"control", s.endpoint, s.endpoint, "1"},
		{"second_event_bypasses_lock", g.endpoint, s.endpoint, "2"},
		{"object_lock", g.endpoint, g.endpoint, "1"},
	} {
		first, second := newEventFor(c.object, "check, then insert"), newEventFor(c.object, "check, then insert")
		s.whileFrozen(t, c.first, first, "end", func() { c.second.deliver(t, second) })
		c.second.deliverUntilSettled(t, second)
		s.wantSubscriptions(t, c.object, c.want)
	}
}

func testPageNeedsObjectLock(t *testing.T, s *site, g *gate) {
	locking := s.newGate(t, gateOptions{
		appLimit: time.Minute,
		top: "objects: {order: {wait: 1m}}\n" +
			"pages: {subscribe: {path: /subscribe, lock: {object: order, key: {query: object}}}}",
		route: []string{"lock: {object: order, key: {json: /data/object/id}}"},
	})
	for _, c := range []struct {
		object string
		via    endpoint
		freeze time.Duration // how long the test pauses the webhook, unless the page request ends first
		want   string
	}{
		{"page_control", s.endpoint, time.Minute, "1"},
		{"page_without_lock", g.endpoint, time.Minute, "2"},
		{"page_with_lock", locking.endpoint, time.Second, "1"},
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.via.url+"/subscribe?object="+c.object, nil)
		if err != nil {
			t.Fatal(err)
		}
		var page harness.Response
		loaded := make(chan struct{})
		s.whileFrozen(t, c.via, newEventFor(c.object, "check, then insert"), "end", func() {
			go func() {
				defer close(loaded)
				page = c.via.sender.Do(request)
			}()
			select {
			case <-loaded:
			case <-time.After(c.freeze):
			}
		})
		<-loaded
		if !page.OK() {
			t.Errorf("%s: the page returned %v", c.object, page)
		}
		s.wantSubscriptions(t, c.object, c.want)
	}
}

func testCheckAfterRowLockSeesNewRows(t *testing.T, s *site, g *gate) {
	for _, c := range []struct {
		object           string
		via              endpoint
		inOneTransaction bool
		want             string
	}{
		{"row_control", s.endpoint, false, "1"},
		{"row_repeatable_read", s.endpoint, true, "2"},
		{"row_agent", g.endpoint, false, "1"},
	} {
		s.query(t, "INSERT INTO accounts (id) VALUES ('"+c.object+"')")
		s.whileFrozen(t, c.via, newEventFor(c.object, "lock, check, then insert", c.inOneTransaction), "before lock", func() {
			s.deliverUntilSettled(t, newEventFor(c.object, "lock, check, then insert"))
		})
		s.wantSubscriptions(t, c.object, c.want)
	}
}

func testAbsentRowIsNotLocked(t *testing.T, s *site, g *gate) {
	const lockWaitTimeout = 1205
	conn, err := s.db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.ExecContext(t.Context(), "SET innodb_lock_wait_timeout = 1"); err != nil {
		t.Fatal(err)
	}
	insertWhileLocked := func(via endpoint, object string) (err error) {
		s.whileFrozen(t, via, newEventFor(object, "lock, check, then insert"), "after lock", func() {
			_, err = conn.ExecContext(t.Context(), "INSERT INTO accounts (id) VALUES (?)", object)
		})
		return err
	}
	if err := insertWhileLocked(s.endpoint, "absent_control"); !errors.Is(err, &mysql.MySQLError{Number: lockWaitTimeout}) {
		t.Errorf("without oncegate, the insert returned %v, want a lock wait timeout", err)
	}
	if err := insertWhileLocked(g.endpoint, "absent_agent"); err != nil {
		t.Errorf("with oncegate, the insert failed: %v", err)
	}
}

func testRedisJobSeesEarlierRows(t *testing.T, s *site, g *gate) {
	for _, action := range []string{"Redis job", "Redis jobs in bulk"} {
		for _, c := range []struct {
			name          string
			via           endpoint
			inTransaction bool
			point, rows   string
			jobs          int
		}{
			{"control", s.endpoint, true, "after action", "order", 1},
			{"inside the app's transaction", g.endpoint, true, "after action", "", 0},
			{"after the app's transaction", g.endpoint, true, "sending", "order debit credit", 1},
			{"without the app's transaction", g.endpoint, false, "sending", "order debit credit", 1},
		} {
			e := newEvent("act", action, c.inTransaction)
			s.whileFrozen(t, c.via, e, c.point, func() { s.wantRowsAndEffects(t, action+", "+c.name, e, c.rows, c.jobs) })
		}
	}
}

func testUndetectedEffectRepeats(t *testing.T, s *site, _ *gate) {
	holding := s.newGate(t, gateOptions{mode: agentproto.Off, route: []string{"on_unknown: hold"}})
	g := s.newGate(t, gateOptions{})
	control, e := newEvent("act", "undetected"), newEvent("act", "undetected")
	s.killAt(t, control, named("after action"))
	s.killAt(t, e, named("after action"))
	holding.deliver(t, control)
	g.deliverUntilSettled(t, e)
	holding.deliverUntilSettled(t, control)
	s.wantRowsAndEffects(t, "with hold", control, "order debit", 1)
	s.wantRowsAndEffects(t, "with the transaction", e, "order debit credit", 2)
}
