package agent

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

// A contest runs handlers and pages that compete for the accounts "a" and "b" of one object.
type contest struct {
	*site
	database database
	// webhooks receives the handlers' events. In a control run, it is the site itself.
	webhooks endpoint
	object   string
}

// Nothing crashes in these tests. Each must end in the same way with and without a transaction.
func TestCompetingRequestsEndAsTheyDoAlone(t *testing.T) {
	t.Parallel()
	for _, db := range transactionDatabases {
		t.Run(string(db), func(t *testing.T) {
			t.Parallel()
			s := newSite(t, siteOptions{database: db})
			if db == mariaDB && !strings.Contains(s.query(t, "SELECT VERSION()"), "MariaDB") {
				s.prepareMySQL(t)
			}
			// A lock for each event lets all handlers run at the same time.
			g := s.newGate(t, gateOptions{appLimit: time.Minute, route: []string{"lock: {key: {json: /id}}"}})
			for name, test := range contests() {
				t.Run(name+"/alone", func(t *testing.T) { test(s.newContest(t, db, s.endpoint), t) })
				t.Run(name+"/transaction", func(t *testing.T) { test(s.newContest(t, db, g.endpoint), t) })
			}
		})
	}
}

// prepareMySQL checks that the agent refuses only transactions on a stock MySQL server, which
// scripts/with-mysql uses in place of MariaDB. It then changes the setting that the reference names.
func (s *site) prepareMySQL(t *testing.T) {
	s.newGate(t, gateOptions{mode: agentproto.Track})
	s.wantAgentError(t, agentproto.ErrCannotGiveWay)
	s.startGate(t, gateOptions{}).awaitOutput(t, "not safe on this MySQL server", "status")
	s.query(t, "SET GLOBAL innodb_deadlock_detect = OFF")
}

// On SQLite, a page or worker that has read in a transaction cannot wait for a handler's write lock.
func TestTransactionIsRefusedOnSQLite(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{database: sqlite})
	for _, via := range []endpoint{s.endpoint, s.newGate(t, gateOptions{mode: agentproto.Track}).endpoint} {
		s.newContest(t, sqlite, via).testPageReadsFirst(t)
		s.newContest(t, sqlite, via).testWorkerTakesAJob(t)
	}
	s.wantAgentError(t, agentproto.ErrSingleWriter)
	s.checkCommand(t, commandRun{"", []string{"doctor"}, []string{"error +agent .*not safe if the app uses SQLite"}})
	s.startGate(t, gateOptions{}).awaitOutput(t, "not safe if the app uses SQLite", "status")
}

func contests() map[string]func(contest, *testing.T) {
	tests := map[string]func(contest, *testing.T){
		"block before writing":        func(c contest, t *testing.T) { c.testCacheLock(t, "block", false) },
		"block after writing":         func(c contest, t *testing.T) { c.testCacheLock(t, "block", true) },
		"loop after writing":          func(c contest, t *testing.T) { c.testCacheLock(t, "loop", true) },
		"cache lock as a throttle":    contest.testThrottle,
		"page that reads first":       contest.testPageReadsFirst,
		"worker that takes a job":     contest.testWorkerTakesAJob,
		"handlers in opposite orders": contest.testOppositeHandlers,
		"first write waits":           contest.testFirstWriteWaits,
		"page in the opposite order":  func(c contest, t *testing.T) { c.testOppositePage(t, 0) },
	}
	if *whole {
		// PostgreSQL looks for a deadlock when the page has waited for one second.
		tests["page that has waited"] = func(c contest, t *testing.T) { c.testOppositePage(t, 900*time.Millisecond) }
	}
	return tests
}

func (s *site) newContest(t *testing.T, db database, webhooks endpoint) contest {
	c := contest{s, db, webhooks, fmt.Sprint("contest_", lastEvent.Add(1))}
	wantSuccess(t, "opening the accounts", s.deliver(t, newEventFor(c.object, "open accounts")))
	return c
}

func (c contest) testOppositeHandlers(t *testing.T) {
	one := newEventFor(c.object, "credit each and ignore errors", "a", "b")
	other := newEventFor(c.object, "credit each and ignore errors", "b", "a")
	oneResponse, resumeOne := c.startUntil(t, c.webhooks, one, "credited a")
	otherResponse, resumeOther := c.startUntil(t, c.webhooks, other, "credited b")
	resumeOne()
	resumeOther()
	c.retryIfFailed(t, one, oneResponse)
	c.retryIfFailed(t, other, otherResponse)
	c.wantEntries(t, one, "a b")
	c.wantEntries(t, other, "b a")
	c.wantBalances(t, "2 2")
}

func (c contest) testOppositePage(t *testing.T, pageWaits time.Duration) {
	e := newEventFor(c.object, "credit each and ignore errors", "a", "b")
	response, resume := c.startUntil(t, c.webhooks, e, "credited a")
	page, resumePage := c.startUntil(t, c.endpoint, newEventFor(c.object, "credit all or none", "b", "a"), "credited b")
	resumePage()
	testenv.Eventually(t, "the page ends or waits", func() bool { return len(page) > 0 || c.updateIsWaiting(t) })
	time.Sleep(pageWaits)
	resume()
	wantSuccess(t, "the page", <-page)
	c.retryIfFailed(t, e, response)
	c.wantEntries(t, e, "a b")
	c.wantBalances(t, "2 2")
}

func (c contest) testPageReadsFirst(t *testing.T) {
	c.requestDuringHandler(t, newEventFor(c.object, "read and then credit", "b"))
	c.wantBalances(t, "1 1")
}

func (c contest) testWorkerTakesAJob(t *testing.T) {
	wantSuccess(t, "queueing the job", c.deliver(t, newEventFor(c.object, "push to the object's queue")))
	c.requestDuringHandler(t, newEventFor(c.object, "pop from the object's queue"))
	if got := c.query(t, "SELECT attempts FROM jobs WHERE queue = '"+c.object+"'"); got != "1" {
		t.Errorf("the job's attempts are %q, want 1", got)
	}
}

// requestDuringHandler sends request to the app while a handler that has credited "a" is running.
func (c contest) requestDuringHandler(t *testing.T, request harness.Event) {
	t.Helper()
	response, resume := c.startUntil(t, c.webhooks, newEventFor(c.object, "credit each and ignore errors", "a"), "credited a")
	page, resumePage := c.startUntil(t, c.endpoint, request, "start")
	resumePage()
	time.Sleep(500 * time.Millisecond)
	resume()
	wantSuccess(t, "the competing request", <-page)
	wantSuccess(t, "the first delivery", <-response)
}

// A handler that has locked nothing cannot cause a deadlock, so it has no reason to give way.
func (c contest) testFirstWriteWaits(t *testing.T) {
	page, resumePage := c.startUntil(t, c.endpoint, newEventFor(c.object, "credit all or none", "a"), "credited a")
	response := c.webhooks.deliverInBackground(t, newEventFor(c.object, "credit each and ignore errors", "a"))
	testenv.Eventually(t, "the handler waits", func() bool { return c.updateIsWaiting(t) })
	time.Sleep(time.Second)
	resumePage()
	wantSuccess(t, "the page", <-page)
	wantSuccess(t, "the first delivery", <-response)
	c.wantBalances(t, "2 0")
}

func (c contest) testCacheLock(t *testing.T, how string, writesFirst bool) {
	page, resumePage := c.startUntil(t, c.endpoint, newEventFor(c.object, "hold the cache lock"), "locked")
	e := newEventFor(c.object, "wait for the cache lock", how, writesFirst)
	response, resume := c.startUntil(t, c.webhooks, e, "locking")
	resume()
	time.Sleep(500 * time.Millisecond)
	resumePage()
	wantSuccess(t, "the page", <-page)
	c.retryIfFailed(t, e, response)
	c.wantEntries(t, e, "payment")
	if writesFirst {
		c.wantBalances(t, "2 0")
	} else if runs := c.timesPassed(e, "start"); runs != 1 {
		t.Errorf("the handler ran %d times, although it could have waited", runs)
	}
}

// A handler that skips its work when a lock is taken does not wait, so it must not be stopped.
func (c contest) testThrottle(t *testing.T) {
	for _, want := range []string{"payment first taken", "payment taken"} {
		e := newEventFor(c.object, "try the cache lock twice")
		wantSuccess(t, "the first delivery", c.webhooks.deliver(t, e))
		c.wantEntries(t, e, want)
	}
}

// startUntil delivers the event to ep, and returns when PHP has paused at the named [point].
func (s *site) startUntil(t *testing.T, ep endpoint, e harness.Event, name string) (response <-chan harness.Response, resume func()) {
	t.Helper()
	reached, resume := s.freezeAt(t, e, named(name))
	response = ep.deliverInBackground(t, e)
	await(t, reached)
	return response, resume
}

func (c contest) retryIfFailed(t *testing.T, e harness.Event, first <-chan harness.Response) {
	t.Helper()
	if response := <-first; !response.OK() {
		wantSuccess(t, "the last delivery", c.webhooks.deliverUntilSettled(t, e))
	}
}

func (c contest) updateIsWaiting(t *testing.T) bool {
	if c.database == postgres {
		return c.query(t, "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'") != ""
	}
	return c.query(t, "SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE 'update `accounts`%'") != ""
}

func (c contest) wantBalances(t *testing.T, want string) {
	t.Helper()
	if got := c.query(t, "SELECT balance FROM accounts WHERE id LIKE '"+c.object+"/%' ORDER BY id"); got != want {
		t.Errorf("the balances are %s, want %s", got, want)
	}
}

func wantSuccess(t *testing.T, request string, response harness.Response) {
	t.Helper()
	if !response.OK() {
		t.Errorf("%s got %v", request, response)
	}
}

func testShutdownWritesAreRolledBack(t *testing.T, s *site, g *gate) {
	for _, c := range []struct {
		via    endpoint
		status int
		want   string
	}{
		{s.endpoint, http.StatusInternalServerError, "payment late later"},
		{g.endpoint, http.StatusInternalServerError, ""},
		{g.endpoint, http.StatusOK, "payment late later"},
	} {
		e := newEvent("write at shutdown", c.status)
		ended := s.at(e, named("shut down"), func(point) {})
		c.via.deliver(t, e)
		await(t, ended)
		s.wantEntries(t, e, c.want)
	}
}
