package agent

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/agent"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

func TestOutboxSendsAfterAnOutage(t *testing.T) {
	sample := []outboxSetup{{agent.Track, sqlite}, {agent.Transaction, mariaDB}}
	onOutboxSites(t, sample, func(t *testing.T, s *outboxSite) {
		g := s.newGate(t, gateOptions{mode: s.mode})
		s.smtp.set(mailDown)
		s.tenantSMTP.set(mailDown)
		s.redis.Kill(t)
		for _, step := range []string{"mail", "job"} {
			if e := outboxEvent("write", step, "write"); s.deliver(t, e).OK() || s.entries(t, e) != "row" {
				t.Errorf("without oncegate, a failed %s should stop the handler halfway", step)
			}
		}

		tenant := outboxEvent("mail", "job")
		wantOK(t, g.deliverToHost(t, "tenant.example", tenant))
		both := outboxEvent("write", "mail", "job", "write")
		attachment := outboxEvent("attachment")
		mailable := outboxEvent("mailable", "queued mail on sync")
		delayed := outboxEvent("delayed job")
		before := time.Now()
		for _, e := range []harness.Event{both, attachment, mailable, delayed} {
			wantOK(t, g.deliver(t, e))
		}
		after := time.Now()
		if rows := s.entries(t, mailable); rows != "" {
			t.Errorf("MessageSent was raised for unsent mail, and wrote %q", rows)
		}
		for payload := range strings.FieldsSeq(s.query(t, "SELECT payload FROM oncegate_outbox")) {
			if plain, err := base64.StdEncoding.DecodeString(payload); err != nil || !bytes.HasPrefix(plain, []byte(`{"iv":`)) {
				t.Fatalf("an item is not encrypted: %.40s", payload)
			}
		}

		// A new oncegate with an empty store knows neither the items nor the tenant's host.
		g.Kill(t)
		g = s.startGate(t, gateOptions{mode: s.mode})
		separate := outboxEvent("mail")
		wantOK(t, g.deliverToHost(t, "separate.example", separate))
		wantOK(t, g.deliver(t, newEvent("nothing")))
		g.awaitUnsent(t, 9)
		s.smtp.set(mailUp)
		s.tenantSMTP.set(mailUp)
		s.redis.Start(t)
		s.awaitEmptyOutbox(t)
		g.awaitUnsent(t, 0)

		s.want(t, both, "row row", 1, 1)
		s.want(t, mailable, "sent sent", 2, 0)
		s.want(t, separate, "", 1, 0)
		s.want(t, tenant, "", 0, 0)
		if len(s.tenantSMTP.mails(tenant)) != 1 || len(s.jobs(t, "tenant:", tenant)) != 1 {
			t.Error("the tenant's mail and job did not use its mail server and Redis prefix")
		}
		wantCompleteMail(t, s.smtp.mails(attachment))
		_, score, _ := strings.Cut(s.redisCommand(t, "ZRANGE", "queues:"+delayed.ID+":delayed", "0", "-1", "WITHSCORES"), "\n")
		if at, _ := strconv.ParseInt(score, 10, 64); at < before.Unix()+3600 || at > after.Unix()+3602 {
			t.Errorf("the delayed job starts at %q, want an hour after %d", score, before.Unix())
		}
	})
}

func (p endpoint) deliverToHost(t *testing.T, host string, e harness.Event) harness.Response {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.url+harness.WebhookPath, bytes.NewReader(e.Body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header = e.Delivery().Header
	request.Host = host
	return p.sender.Do(request)
}

// wantCompleteMail checks the result of the step "attachment".
func wantCompleteMail(t *testing.T, mails []receivedMail) {
	t.Helper()
	if len(mails) != 1 {
		t.Fatalf("got %d mails, want 1", len(mails))
	}
	m := mails[0]
	if !strings.Contains(m.text, base64.StdEncoding.EncodeToString([]byte("the invoice"))) {
		t.Errorf("the deleted file is not attached:\n%s", m.text)
	}
	if image := strings.TrimPrefix(m.header.Get("X-Image"), "cid:"); strings.Count(m.text, image) < 2 {
		t.Errorf("the embedded image has lost its ID:\n%s", m.text)
	}
	if m.recipients != 2 || m.header.Get("Bcc") != "" {
		t.Errorf("got %d recipients, want a visible and a hidden one:\n%s", m.recipients, m.text)
	}
}

func TestOutboxRules(t *testing.T) {
	sample := []outboxSetup{{agent.Track, postgres}, {agent.Transaction, mariaDB}}
	onOutboxSites(t, sample, func(t *testing.T, s *outboxSite) {
		g := s.newGate(t, gateOptions{mode: s.mode, appLimit: testenv.WaitLimit})
		for name, test := range map[string]func(*testing.T, *outboxSite, *gate){
			"items share the fate of earlier writes": testItemsShareFateOfWrites,
			"items leave before the next effect":     testItemsLeaveBeforeNextEffect,
			"some mail and jobs stay effects":        testSomeItemsStayEffects,
			"each mail uses its own account":         testMailUsesItsOwnAccount,
			"read-only Redis doubles no write":       testReadOnlyRedisDoublesNothing,
		} {
			t.Run(name, func(t *testing.T) { test(t, s, g) })
		}
	})
}

func testItemsShareFateOfWrites(t *testing.T, s *outboxSite, g *gate) {
	for _, c := range []struct {
		event       harness.Event
		rows        string
		mails, jobs int
	}{
		{outboxEvent("mail", "job"), "", 1, 1},
		{outboxEvent("begin", "write", "mail", "job", "commit"), "row", 1, 1},
		{outboxEvent("begin", "write", "mail", "job", "roll back"), "", 0, 0},
		{outboxEvent("mail", "begin", "write", "job", "roll back"), "", 1, 0},
		{outboxEvent("begin", "mail", "begin", "job", "roll back", "commit"), "", 1, 0},
		{outboxEvent("begin", "unique job", "roll back", "begin", "unique job", "commit"), "", 0, 1},
		{outboxEvent("unique job", "begin", "roll back", "unique job"), "", 0, 1},
		{outboxEvent("collected job"), "", 0, 1},
		{outboxEvent("many jobs"), "", 0, 105},
		{outboxEvent("write", "mailable"), "row sent", 1, 0},
	} {
		wantOK(t, g.deliver(t, c.event))
		s.want(t, c.event, c.rows, c.mails, c.jobs)
	}

	for rows, e := range map[string]harness.Event{"row": outboxEvent("write", "mail", "job", "throw"), "": outboxEvent("mail", "job", "throw")} {
		g.deliver(t, e)
		if s.mode == agent.Transaction {
			s.want(t, e, "", 0, 0)
			continue
		}
		if response := g.deliverUntilSettled(t, e); response.OK() {
			t.Errorf("got %v, want the event to be held", response)
		}
		s.want(t, e, rows, 1, 1)
	}
	s.awaitEmptyOutbox(t)
}

func testItemsLeaveBeforeNextEffect(t *testing.T, s *outboxSite, g *gate) {
	for want, e := range map[string]harness.Event{
		"mailed pushed called mailed": outboxEvent("report pushes", "mail", "job", "call", "mail"),
		"called mailed called pushed": outboxEvent("report pushes", "call", "mail", "begin", "write", "job", "call", "commit"),
	} {
		wantOK(t, g.deliver(t, e))
		effects := slices.DeleteFunc(s.points(e), func(name string) bool { return !slices.Contains(strings.Fields(want), name) })
		if got := strings.Join(effects, " "); got != want {
			t.Errorf("got the order %q, want %q", got, want)
		}
	}
}

func testSomeItemsStayEffects(t *testing.T, s *outboxSite, g *gate) {
	sent := func(e harness.Event) [4]int {
		return [4]int{len(s.smtp.mails(e)), len(s.tenantSMTP.mails(e)), len(s.jobs(t, "", e)), len(s.jobs(t, "tenant:", e))}
	}
	for _, steps := range [][]any{
		{"large attachment"},
		{"mailer of its own"},
		{"configure mailer", "mail"},
		{"replace transport", "mail"},
		{"change transport", "mail"},
		{"configure prefix", "job"},
		{"set prefix", "job"},
		{"jobs in bulk"},
		{"unique job"},
	} {
		steps = append(steps, "throw")
		control, e := outboxEvent(steps...), outboxEvent(steps...)
		s.deliver(t, control)
		response := g.deliverUntilSettled(t, e)
		if got, want := sent(e), sent(control); response.OK() || got != want || want == [4]int{} {
			t.Errorf("%q: got %v after sending %v, want it held after sending %v", steps, response, got, want)
		}
	}
}

func testMailUsesItsOwnAccount(t *testing.T, s *outboxSite, g *gate) {
	e := outboxEvent("mail", "change transport", "mail")
	wantOK(t, g.deliver(t, e))
	s.awaitEmptyOutbox(t)
	if usual, tenant := len(s.smtp.mails(e)), len(s.tenantSMTP.mails(e)); usual != 1 || tenant != 1 {
		t.Errorf("the mail servers received %d and %d mails, want one each", usual, tenant)
	}
}

func testReadOnlyRedisDoublesNothing(t *testing.T, s *outboxSite, g *gate) {
	for _, via := range []endpoint{s.endpoint, g.endpoint} {
		e := newEvent("retry a transaction that pushes")
		s.redisCommand(t, "REPLICAOF", "127.0.0.1", "1")
		s.at(e, named("try 2"), func(point) { s.redisCommand(t, "REPLICAOF", "NO", "ONE") })
		wantOK(t, via.deliver(t, e))
		s.redisCommand(t, "REPLICAOF", "NO", "ONE")
		testenv.Eventually(t, "the job is pushed", func() bool { return len(s.jobs(t, "", e)) > 0 })
		s.want(t, e, "row", 0, 1)
	}
}

func TestOutboxSurvivesKills(t *testing.T) {
	sample := []outboxSetup{{agent.Track, sqlite}, {agent.Transaction, postgres}}
	onOutboxSites(t, sample, func(t *testing.T, s *outboxSite) {
		control := outboxEvent("write", "mail", "job")
		s.killAt(t, control, named("end"))
		s.deliver(t, control)
		s.deliver(t, control)
		s.want(t, control, "row row", 2, 2)

		g := s.newGate(t, gateOptions{mode: s.mode})
		onlyJob := s.killEverywhere(t, g, "report pushes", "job")
		everything := s.killEverywhere(t, g, "report pushes", "write", "mail", "job", "write")
		held := map[string]bool{}
		for _, e := range slices.Concat(onlyJob, everything) {
			held[e.ID] = !g.deliverUntilSettled(t, e).OK()
		}
		s.awaitEmptyOutbox(t)

		for _, e := range onlyJob {
			if uuids := s.jobs(t, "", e); held[e.ID] || len(slices.Compact(uuids)) != 1 {
				t.Errorf("after %q: held is %t with the jobs %q; want one job", s.points(e), held[e.ID], uuids)
			}
		}
		var repeatedMail, repeatedJob bool
		for _, e := range everything {
			var messageIDs []string
			for _, m := range s.smtp.mails(e) {
				messageIDs = append(messageIDs, m.header.Get("Message-ID"))
			}
			uuids := s.jobs(t, "", e)
			repeatedMail = repeatedMail || len(messageIDs) > 1
			repeatedJob = repeatedJob || len(uuids) > 1
			points := s.points(e)
			// Even a held event sends what its handler got to.
			for step, ids := range map[string][]string{"did mail": slices.Compact(messageIDs), "did job": slices.Compact(uuids)} {
				if len(ids) > 1 || slices.Contains(points, step) != (len(ids) == 1) {
					t.Errorf("after %q: the step %q sent %q", points, step, ids)
				}
			}
			if held[e.ID] && s.mode == agent.Track && !slices.Contains(points, "sending") {
				continue
			}
			if rows := s.entries(t, e); held[e.ID] || rows != "row row" {
				t.Errorf("after %q: held is %t with the rows %q", points, held[e.ID], rows)
			}
		}
		if !repeatedMail || !repeatedJob {
			t.Error("no kill came between sending an item and deleting it")
		}
	})
}

// killEverywhere returns one event for each point of a handler, whose first attempt was killed there.
func (s *outboxSite) killEverywhere(t *testing.T, g *gate, steps ...any) (killed []harness.Event) {
	t.Helper()
	sample := outboxEvent(steps...)
	wantOK(t, g.deliver(t, sample))
	for i := range s.points(sample) {
		e := outboxEvent(steps...)
		reached := s.killAt(t, e, numbered(i))
		g.deliver(t, e)
		await(t, reached)
		killed = append(killed, e)
	}
	return killed
}

func TestOutboxItemHasOneSender(t *testing.T) {
	sample := []outboxSetup{{agent.Track, postgres}, {agent.Track, mariaDB}, {agent.Track, sqlite}}
	onOutboxSites(t, sample, func(t *testing.T, s *outboxSite) {
		s.installMarkerTable(t)
		wantOK(t, s.deliver(t, newEvent("update", "DROP TABLE oncegate_outbox")))
		s.installMarkerTable(t)
		operate := func(op agent.Operation) {
			ticket := runTicket(harness.Event{})
			ticket.Operation = op
			ticket.Retention = 1
			ticket.Outbox.Send = true
			if response, _, err := s.sendTicket(t, harness.Event{}, ticket); err != nil {
				t.Errorf("%s got %v: %v", op, response, err)
			}
		}
		s.smtp.set(mailDown)
		e := outboxEvent("mail", "mail", "mail", "mail")
		ticket := runTicket(e)
		ticket.Mode = s.mode
		if response, o, err := s.sendTicket(t, e, ticket); err != nil || !o.Unsent {
			t.Fatalf("got %v, %+v and %v; want unsent items", response, o, err)
		}
		markerSurvivesPruning := func() bool {
			wantOK(t, s.deliver(t, newEvent("update", "UPDATE oncegate_markers SET updated_at = 0")))
			operate(agent.Prune)
			return strings.Contains(s.query(t, "SELECT id FROM oncegate_markers"), ticket.Marker)
		}
		if !markerSurvivesPruning() {
			t.Error("the marker of unsent items was pruned")
		}

		wantOK(t, s.deliver(t, newEvent("update", "UPDATE oncegate_outbox SET due_at = 0")))
		s.smtp.set(mailSilent)
		connected := s.at(silence, named("connected"), func(point) {})
		var first, others sync.WaitGroup
		first.Go(func() { operate(agent.Outbox) })
		await(t, connected)
		for range 4 {
			others.Go(func() { operate(agent.Outbox) })
		}
		others.Wait()
		if n := len(s.points(silence)); n != 1 {
			t.Errorf("%d PHP processes waited for the silent mail server, want 1", n)
		}
		wantOK(t, s.deliver(t, newEvent("two writes")))
		s.smtp.set(mailUp)
		first.Wait()
		operate(agent.Outbox)
		s.want(t, e, "", 4, 0)
		if markerSurvivesPruning() {
			t.Error("the marker was kept although its items have been sent")
		}
	})
}

func TestOutboxReportsRefusedMailToTheOperator(t *testing.T) {
	onOutboxSites(t, []outboxSetup{{agent.Track, postgres}}, func(t *testing.T, s *outboxSite) {
		g := s.newGate(t, gateOptions{mode: s.mode})
		s.smtp.set(mailRefusing)
		retried, discarded := outboxEvent("mailable"), outboxEvent("mail")
		wantOK(t, g.deliver(t, retried))
		wantOK(t, g.deliver(t, discarded))
		// Make the items old, and keep them from being retried automatically.
		wantOK(t, s.deliver(t, newEvent("update", "UPDATE oncegate_outbox SET created_at = created_at - 3600, due_at = due_at + 3600")))
		items := g.awaitUnsent(t, 2).Items
		testenv.Eventually(t, "status fails because of the items", func() bool {
			out, status := g.tryCommand(t, "status")
			return status != 0 && strings.Contains(out, "2 mails or jobs have not been sent")
		})
		out, _ := g.tryCommand(t, "outbox")
		for _, want := range []string{items[0].ID, retried.ID, `App\Mail\Receipt`, "mailer smtp"} {
			if !strings.Contains(out, want) || strings.Contains(out, "student@") {
				t.Errorf("want %q and no address in:\n%s", want, out)
			}
		}

		wantExit := func(want int, flags ...string) {
			t.Helper()
			if out, status := g.tryCommand(t, append([]string{"outbox"}, flags...)...); status != want {
				t.Fatalf("outbox %v exited with %d, want %d:\n%s", flags, status, want, out)
			}
		}
		wantExit(2, "--retry", "unknown")
		wantExit(2, "--discard", items[0].ID)
		wantExit(0, "--discard", items[1].ID, "--reason", "a typo in the address")
		g.awaitUnsent(t, 1)
		s.smtp.set(mailUp)
		wantExit(0, "--retry", items[0].ID)
		s.awaitEmptyOutbox(t)
		g.awaitUnsent(t, 0)
		s.want(t, retried, "sent", 1, 0)
		s.want(t, discarded, "", 0, 0)
	})
}

func TestOutboxOfQueueWorker(t *testing.T) {
	onOutboxSites(t, []outboxSetup{{agent.Transaction, postgres}}, func(t *testing.T, s *outboxSite) {
		g := s.startWorker(t)
		s.smtp.set(mailDown)
		s.redis.Kill(t)
		job, queuedMail := newEvent("outbox in a job", "write", "mail", "job"), outboxEvent("queued mail")
		wantOK(t, s.deliver(t, job))
		wantOK(t, s.deliver(t, queuedMail))
		testenv.Eventually(t, "Laravel retries the queued mail", func() bool { return s.query(t, "SELECT id FROM jobs WHERE attempts > 1") != "" })
		g.awaitUnsent(t, 2)

		s.smtp.set(mailUp)
		s.redis.Start(t)
		s.awaitEmptyOutbox(t)
		g.awaitUnsent(t, 0)
		testenv.Eventually(t, "the queue is empty", func() bool { return s.query(t, "SELECT id FROM jobs") == "" })
		s.want(t, job, "row", 1, 1)
		s.want(t, queuedMail, "sent", 1, 0)
	})
}

// startWorker starts a queue worker, and an oncegate that does not use the agent for webhooks.
func (s *outboxSite) startWorker(t *testing.T) *gate {
	t.Helper()
	const token = "the-claims-token-of-the-outbox-tests"
	socket := "unix:" + testenv.Dir(t) + "/claims.sock"
	g := s.startGate(t, gateOptions{mode: agent.Off, top: "claims: " + socket + "\nclaims_tokens: {workers: {token: " + token + ", scopes: [jobs, 'jobs/*']}}\n" +
		"scopes: {jobs: {app_limit: 5m, agent: " + string(s.mode) + "}}"})
	if err := os.Chmod(strings.TrimPrefix(socket, "unix:"), 0o666); err != nil {
		t.Fatal(err)
	}
	// The wrapper needs this file, which Debian's Laravel does not have.
	if os.Mkdir(s.root+"/vendor", 0o755) == nil {
		writeFile(t, s.root+"/vendor/autoload.php", "<?php require __DIR__.'/../bootstrap/autoload.php';")
	}
	php, err := exec.LookPath("php")
	if err != nil {
		t.Fatal(err)
	}
	testenv.Run(t, testenv.Command{
		Name: "worker", Path: php, Dir: s.root, Unprivileged: true,
		Args: []string{s.agentDir + "/artisan", "queue:work", "--sleep=1", "--tries=100", "--backoff=1"},
		Env:  []string{"ONCEGATE_CLAIMS=" + socket, "ONCEGATE_CLAIMS_TOKEN=" + token},
	})
	return g
}
