package agent

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/transport/agentproto"
)

func TestAgent(t *testing.T) {
	t.Parallel()
	for server, modPHP := range map[string]bool{"PHP-FPM": false, "mod_php": true} {
		if modPHP && !harness.HasModPHP() {
			continue
		}
		t.Run(server, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, siteOptions{modPHP: modPHP})
			s.installMarkerTable(t)
			t.Run("invalid ticket runs nothing", s.testInvalidTickets)
			t.Run("app sees the original request", s.testOriginalRequest)
			t.Run("multipart body is accepted", s.testMultipartBody)
			t.Run("only a successful handler commits", s.testHandlerEndings)
			t.Run("request without ticket is unchanged", func(t *testing.T) {
				control := newSite(t, siteOptions{modPHP: modPHP, noAgent: true})
				e := newEvent("describe process")
				wantSameBody(t, s.deliver(t, e), control.deliver(t, e))
			})
			t.Run("missing key runs nothing", func(t *testing.T) {
				if err := os.Remove(s.keyFile); err != nil {
					t.Fatal(err)
				}
				s.wantAgentError(t, agentproto.ErrUnreadableKey)
			})
		})
	}
}

func (s *site) testInvalidTickets(t *testing.T) {
	e := newEvent("two writes")
	for name, c := range map[string]struct {
		change func(*agentproto.Ticket)
		want   agentproto.Error
	}{
		"expired":        {func(ticket *agentproto.Ticket) { ticket.Deadline = time.Now().Unix() - 1 }, agentproto.ErrExpiredTicket},
		"another body":   {func(ticket *agentproto.Ticket) { ticket.SetRequest(ticket.Method, ticket.URL, nil) }, agentproto.ErrWrongBody},
		"another method": {func(ticket *agentproto.Ticket) { ticket.Method = http.MethodPut }, agentproto.ErrWrongBody},
	} {
		ticket := runTicket(e)
		c.change(ticket)
		if response, _, err := s.sendTicket(t, e, ticket); response.OK() || !errors.Is(err, c.want) {
			t.Errorf("%s: got %v and %v, want %v", name, response, err, c.want)
		}
	}
	forged := e.Delivery()
	forged.Header.Set(agentproto.TicketHeader, agentproto.Key("not "+ticketKey).SignTicket(runTicket(e)))
	for _, path := range []string{agentproto.Path, harness.WebhookPath} {
		response := s.sender.Send(t.Context(), s.url+path, forged)
		if response.Status != http.StatusForbidden || response.Header.Get(agentproto.ErrorHeader) != string(agentproto.ErrBadTicket) {
			t.Errorf("a forged ticket for %s got %v", path, response)
		}
	}
	s.wantNotRun(t, e)
}

func (s *site) testOriginalRequest(t *testing.T) {
	e := newEvent("describe request")
	ticket := runTicket(e)
	ticket.URL += "?shop=a%20b&ids[]=1&ids[]=2"
	got, _, err := s.sendTicket(t, e, ticket)
	if err != nil {
		t.Fatal(err)
	}
	wantSameBody(t, got, s.sender.Send(t.Context(), s.url+ticket.URL, e.Delivery()))
}

func (s *site) testMultipartBody(t *testing.T) {
	e := newEvent("nothing")
	e.Body = []byte("--b\r\nContent-Disposition: form-data; name=\"order\"\r\n\r\n42\r\n--b--\r\n")
	key, ticket, delivery := agentproto.Key(ticketKey), runTicket(e), e.Delivery()
	ticket.URL = "/form"
	delivery.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	send := func() harness.Response {
		delivery.Header.Set(agentproto.TicketHeader, key.SignTicket(ticket))
		return s.sender.Send(t.Context(), s.url+agentproto.Path, delivery)
	}
	if _, err := key.ParseOutcome(send().Header, ticket); !errors.Is(err, agentproto.ErrWrongBody) {
		t.Errorf("a ticket for another kind of body got %v, want %v", err, agentproto.ErrWrongBody)
	}
	ticket.Multipart = true
	response := send()
	if outcome, err := key.ParseOutcome(response.Header, ticket); err != nil || !outcome.Atomic() || string(response.Body) != "42" {
		t.Errorf("got %v, %+v and %v; want a commit and the form's value", response, outcome, err)
	}
}

func (s *site) testHandlerEndings(t *testing.T) {
	for _, c := range []struct {
		ending           string
		status           int
		reported, marker agentproto.Result
		rows, exception  string
	}{
		{"late work, then exception", 500, agentproto.RolledBack, agentproto.Absent, "", "RuntimeException"},
		{"inner request, then exception", 500, agentproto.RolledBack, agentproto.Absent, "", "RuntimeException"},
		{"exception", 500, agentproto.RolledBack, agentproto.Absent, "", "RuntimeException"},
		{"fatal error", 500, agentproto.RolledBack, agentproto.Absent, "", "ErrorException"},
		{"status 422", 422, agentproto.RolledBack, agentproto.Absent, "", ""},
		{"exit with 400", 400, agentproto.RolledBack, agentproto.Absent, "", ""},
		{"early 400", 400, agentproto.Busy, agentproto.Absent, "", ""},
		{"early 200, then exception", 200, agentproto.Partial, agentproto.Partial, "payment", ""},
		{"exit", 200, agentproto.Committed, agentproto.Committed, "payment", ""},
		{"echo", 200, agentproto.Committed, agentproto.Committed, "payment", ""},
	} {
		t.Run(c.ending, func(t *testing.T) {
			e := newEvent("write and end by", c.ending)
			response, outcome, err := s.sendTicket(t, e, runTicket(e))
			if err != nil || response.Status != c.status || outcome.Result != c.reported {
				t.Fatalf("got %v, %+v and %v; want %d and %s", response, outcome, err, c.status, c.reported)
			}
			if want := c.exception + " at handlers/agent.php:"; c.exception != "" && !strings.HasPrefix(outcome.Exception.String(), want) {
				t.Errorf("the exception is %q, want %q", outcome.Exception, want)
			}
			testenv.Eventually(t, "the marker is "+string(c.marker), func() bool {
				query := runTicket(e)
				query.Operation = agentproto.Query
				_, outcome, err := s.sendTicket(t, e, query)
				return err == nil && outcome.Result == c.marker
			})
			s.wantEntries(t, e, c.rows)
		})
	}
}

func TestMissingAgentCompletesNoEvent(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{noAgent: true})
	// Make the app return 200 for the path to which oncegate sends tickets, as an app with a
	// catch-all route would.
	writeFile(t, s.root+"/routes/web.php", `<?php
		Illuminate\Support\Facades\Route::any('_oncegate/{page}', fn () => 'shop')->withoutMiddleware('web');`)
	g := s.startGate(t, gateOptions{})
	e := newEvent("two writes")
	if response, _, _ := s.sendTicket(t, e, runTicket(e)); !response.OK() {
		t.Fatalf("the catch-all route returned %v", response)
	}
	if response := g.deliver(t, e); response.OK() || g.statusOf(t, e) == "done" {
		t.Errorf("got %v, and the event is %s", response, g.statusOf(t, e))
	}
	s.wantNotRun(t, e)
	testenv.Eventually(t, "oncegate logs the fix", func() bool { return len(g.Log("auto_prepend_file")) > 0 })
}

func TestAgentRejectsUnsupportedSetups(t *testing.T) {
	t.Parallel()
	t.Run("preload", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, siteOptions{ini: []string{"opcache.preload=" + phpFile(t, ""), "opcache.preload_user=nobody"}})
		s.wantAgentError(t, agentproto.ErrPreload)
	})
	t.Run("Octane", func(t *testing.T) {
		t.Parallel()
		// Octane is not installed, so set the variable by which it identifies its workers.
		s := newSite(t, siteOptions{ini: []string{"oncegate.prepend_file=" + phpFile(t, `$_SERVER['LARAVEL_OCTANE'] = 1;`)}})
		s.wantAgentError(t, agentproto.ErrOctane)
	})
	t.Run("not Laravel", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, siteOptions{})
		writeFile(t, s.root+"/public/index.php", "<?php echo 'another app';")
		s.wantAgentError(t, agentproto.ErrNotLaravel)
	})
}

func TestAgentRunsPreviousPrependFile(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{ini: []string{"oncegate.prepend_file=" + phpFile(t, `$prepended = 'global';`)}})
	s.installMarkerTable(t)
	e := newEvent("write prepended variable")
	s.deliver(t, e)
	s.wantAtomic(t, e)
	s.wantEntries(t, e, "global global")
}

func TestAgentWorksWithComposerAndCachedConfiguration(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{})
	writeFile(t, s.root+"/bootstrap/autoload.php", `<?php
		require_once 'Illuminate/autoload.php';
		require_once '/usr/share/php/Composer/Autoload/ClassLoader.php';
		$loader = new Composer\Autoload\ClassLoader();
		$loader->addPsr4('App\\', dirname(__DIR__).'/app');
		$loader->addPsr4('Illuminate\\', dirname(stream_resolve_include_path('Illuminate/autoload.php')));
		$loader->register(true);`)
	s.artisan(t, "config:cache")
	s.artisan(t, "route:cache")
	writeFile(t, s.root+"/.env", "")
	s.checkKilledRunRollsBack(t)
}

func TestAgentWorksThroughPgBouncer(t *testing.T) {
	t.Parallel()
	pooler, err := url.Parse(testenv.PgBouncer(t, servers.Postgres(t)).URL(""))
	if err != nil {
		t.Fatal(err)
	}
	const emulatePrepares = 20 // PDO::ATTR_EMULATE_PREPARES, which apps need with transaction pooling
	s := newSite(t, siteOptions{env: map[string]string{
		"DB_PORT": pooler.Port(), "DB_SETTINGS": fmt.Sprintf(`{"options": {"%d": true}}`, emulatePrepares),
	}})
	s.checkKilledRunRollsBack(t)
}

func (s *site) checkKilledRunRollsBack(t *testing.T) {
	t.Helper()
	s.installMarkerTable(t)
	e := newEvent("purchase", true)
	s.killAt(t, e, named("end"))
	if response, _, err := s.sendTicket(t, e, runTicket(e)); !errors.Is(err, agentproto.ErrNoOutcome) {
		t.Errorf("the killed run got %v and %v", response, err)
	}
	s.wantEntries(t, e, "")
	s.wantAtomic(t, e)
	s.wantEntries(t, e, purchaseRows)
}

// phpFile returns the path of a new file that contains the PHP code.
func phpFile(t *testing.T, code string) string {
	t.Helper()
	path := testenv.Dir(t) + "/file.php"
	writeFile(t, path, "<?php "+code)
	return path
}

// runTicket returns a valid ticket that runs the event.
func runTicket(e harness.Event) *agentproto.Ticket {
	ticket := agentproto.NewTicket(agentproto.Run, "tests", "direct", testenv.WaitLimit)
	ticket.SetEvent(e.ID, 0)
	ticket.SetRequest(http.MethodPost, harness.WebhookPath, e.Body)
	return ticket
}

// sendTicket signs the ticket and sends it to the agent with the event, as oncegate would.
func (s *site) sendTicket(t *testing.T, e harness.Event, ticket *agentproto.Ticket) (harness.Response, *agentproto.Outcome, error) {
	key := agentproto.Key(ticketKey)
	delivery := e.Delivery()
	delivery.Header.Set(agentproto.TicketHeader, key.SignTicket(ticket))
	response := s.sender.Send(t.Context(), s.url+agentproto.Path, delivery)
	outcome, err := key.ParseOutcome(response.Header, ticket)
	return response, outcome, err
}

func (s *site) installMarkerTable(t *testing.T) {
	t.Helper()
	ticket := agentproto.NewTicket(agentproto.Install, "tests", "direct", testenv.WaitLimit)
	ticket.Mode = agentproto.Track
	if response, _, err := s.sendTicket(t, harness.Event{}, ticket); err != nil {
		t.Fatalf("installing the marker table got %v: %v", response, err)
	}
}

// wantAtomic runs the event with a ticket, and checks that it commits without an external effect.
func (s *site) wantAtomic(t *testing.T, e harness.Event) {
	t.Helper()
	testenv.Eventually(t, "the marker is not locked", func() bool {
		response, outcome, err := s.sendTicket(t, e, runTicket(e))
		if err != nil || outcome.Result != agentproto.Busy && !outcome.Atomic() {
			t.Fatalf("got %v, %+v and %v; want an atomic commit", response, outcome, err)
		}
		return outcome.Atomic()
	})
}

// wantAgentError checks that the agent responds to a valid ticket with the error want, without
// running the handler. Requests without a ticket must still succeed.
func (s *site) wantAgentError(t *testing.T, want agentproto.Error) {
	t.Helper()
	e := newEvent("two writes")
	if response, _, err := s.sendTicket(t, e, runTicket(e)); response.OK() || !errors.Is(err, want) {
		t.Errorf("got %v and %v, want %v", response, err, want)
	}
	s.wantNotRun(t, e)
	if response := s.deliver(t, e); !response.OK() {
		t.Errorf("a request without a ticket got %v", response)
	}
}

func (s *site) wantNotRun(t *testing.T, e harness.Event) {
	t.Helper()
	if points := s.points(e); len(points) > 0 {
		t.Errorf("the handler ran, and passed %q", points)
	}
}

func wantSameBody(t *testing.T, got, control harness.Response) {
	t.Helper()
	if !got.OK() || !bytes.Equal(got.Body, control.Body) {
		t.Errorf("got %d %s\nwant %d %s", got.Status, got.Body, control.Status, control.Body)
	}
}
