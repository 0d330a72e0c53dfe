package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/storedrequest"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/memlock"
)

func TestDeadEventsAreDeliveredAgainKnowingly(t *testing.T) {
	store := memlock.New()
	for i := range 26 {
		r := lock.Record{Text: fmt.Sprint("evt_", i), State: lock.StateDead, Mark: lock.MarkAcknowledged, Version: lock.NewVersion(), Due: lock.Never, Request: lock.Seal([]byte("r"))}
		r.Key = lock.KeyOf("shop", "stripe", r.Text)
		if i == 0 {
			r.Mark |= lock.MarkDoubt
		}
		if _, err := store.Apply(t.Context(), []lock.Change{{Next: r}}); err != nil {
			t.Fatal(err)
		}
	}
	d := server.NewAdmin(store, store, nil, func() *config.Config { return &config.Config{Namespace: "shop"} })
	for _, c := range []struct {
		q     admin.Query
		flags decideFlags
		want  string
		dead  int64
	}{
		{admin.Query{Key: "stripe:evt_0", Limit: 10}, decideFlags{}, "may have taken effect; nothing was changed", 26},
		{admin.Query{State: "dead", Limit: 99}, decideFlags{yes: true}, "may have taken effect (--doubt yes): 1", 26},
		{admin.Query{State: "dead", Doubt: "no", Limit: 10}, decideFlags{yes: true}, "<nil>", 16},
		{admin.Query{State: "dead", Doubt: "no", Limit: 10}, decideFlags{yes: true, all: true}, "<nil>", 1},
		{admin.Query{Key: "stripe:evt_0", Limit: 10}, decideFlags{yes: true}, "<nil>", 0},
	} {
		run := &decisionRun{
			program: &program{stdout: io.Discard, stderr: io.Discard}, verb: decision.Reopen, flags: &c.flags, query: c.q, byKey: c.q.Key != "",
			request: admin.Decision{Verb: "reopen", Who: "alice", Reason: "r"}, kinds: map[string]int{},
		}
		err := run.next(t.Context(), d)
		for run.query.After != "" {
			err = run.next(t.Context(), d)
		}
		if left, _ := store.Backlogs(t.Context(), "shop"); !strings.Contains(fmt.Sprint(err), c.want) || left["stripe"].Dead != c.dead {
			t.Errorf("%+v: %v, %+v", c.q, err, left)
		}
	}
}

func TestEarlierDoubtIsAnotherKind(t *testing.T) {
	for _, c := range []struct {
		harmless lock.Record
		doubt    string // what selects it alone
	}{
		{lock.Record{State: lock.StateUnknown, Mark: lock.MarkDoubt}, "answered"},
		{lock.Record{State: lock.StateReleased, Retain: time.Hour}, "no"},
	} {
		store, timedOut := memlock.New(), c.harmless
		timedOut.Mark, timedOut.Unanswered = lock.MarkDoubt, 1
		for text, r := range map[string]lock.Record{"evt_harmless": c.harmless, "evt_timed_out": timedOut} {
			r.Key, r.Text, r.Version, r.Reason = lock.KeyOf("shop", "stripe", text), text, lock.NewVersion(), lock.ReasonAnswered
			if _, err := store.Apply(t.Context(), []lock.Change{{Next: r}}); err != nil {
				t.Fatal(err)
			}
		}
		d := server.NewAdmin(store, store, nil, func() *config.Config { return &config.Config{Namespace: "shop"} })
		for _, step := range []struct {
			yes         bool
			doubt, want string
		}{
			{false, "", `evt_timed_out +\w+ +answered\+doubt `},
			{true, "", `^these claims .*\(--doubt ` + c.doubt + ` leaves these out\): 1`},
			{true, c.doubt, `^evt_harmless of stripe: .*\n<nil>$`},
		} {
			var out strings.Builder
			run := &decisionRun{
				program: &program{stdout: &out, stderr: io.Discard}, verb: decision.Reopen, flags: &decideFlags{yes: step.yes},
				query:   admin.Query{State: c.harmless.State.String(), Why: lock.ReasonAnswered, Doubt: step.doubt, Limit: 9},
				request: admin.Decision{Verb: "reopen", Who: "alice", Reason: "r"}, kinds: map[string]int{},
			}
			fmt.Fprint(&out, run.next(t.Context(), d))
			if !regexp.MustCompile(step.want).MatchString(out.String()) {
				t.Errorf("%s, %+v:\n%s", c.harmless.State, step, &out)
			}
		}
	}
}

// releasedClaims is a desk with n released claims, each of which keeps a request with its body.
func releasedClaims(t *testing.T, n int, body func(i int) string) *admin.Service {
	store := memlock.New()
	for i := range n {
		kept := storedrequest.Marshal(&delivery.Delivery{Method: http.MethodPost, Target: "/", Body: []byte(body(i))})
		r := lock.Record{Text: fmt.Sprint("evt_", i), State: lock.StateReleased, Version: lock.NewVersion(), Retain: time.Hour, Request: lock.Seal(kept)}
		r.Key = lock.KeyOf("shop", "stripe", r.Text)
		if _, err := store.Apply(t.Context(), []lock.Change{{Next: r, Seen: true}}); err != nil {
			t.Fatal(err)
		}
	}
	c := &config.Config{Namespace: "shop", Routes: []*config.Route{{Name: "stripe", Scope: "stripe"}}}
	d := server.NewAdmin(store, store, nil, func() *config.Config { return c })
	d.Forwardable = func(lock.Key, []byte) ([]lock.Key, error) { return nil, nil }
	return d
}

// rerunAll has a command rerun all that is released, by the API of a desk.
func rerunAll(ctx context.Context, d *admin.Service, flags ...string) (code int, output string) {
	tokens := []api.Token{{Name: "admin", Secret: "the-token-of-this-test"}}
	api := httptest.NewServer(api.New(api.Options{Service: d, Tokens: func() []api.Token { return tokens }, Log: slog.New(slog.DiscardHandler)}))
	defer api.Close()
	var out strings.Builder
	args := append([]string{"claims", "rerun", "--state=released", "--reason=r", "--yes", "--all", "--admin", api.URL}, flags...)
	code = Run(ctx, args, []string{"ONCEGATE_ADMIN_TOKEN=" + tokens[0].Secret}, nil, &out, &out)
	return code, out.String()
}

func TestRerunSaysWhatRan(t *testing.T) {
	for _, c := range []struct {
		app        string // its answers in turn: fresh, unknown, or none before the command's time is over
		code, runs int
		want       string
	}{
		{"fffff", exitDone, 5, `^(.*now done.*\n){5}$`},
		{"fffuf", exitFailed, 5, `1 of 5`},
		{"ufuuf", exitFailed, 4, `three before it failed\n.*4 of 5`},
		{"ff-ff", exitUnavailable, 3, `^(.*now done.*\n){2}evt_. of stripe: not known whether it ran.*\n(.*left as it was.*\n){2}oncegate: `},
	} {
		ctx, timeIsOver := context.WithCancel(t.Context())
		d := releasedClaims(t, len(c.app), func(i int) string { return fmt.Sprint(i) })
		var runs atomic.Int64
		d.Rerun = func(context.Context, string, []byte) (admin.Run, error) {
			switch c.app[runs.Add(1)-1] {
			case 'u':
				return admin.Run{Result: "unknown", Status: 500}, nil
			case '-':
				timeIsOver()
			}
			return admin.Run{Result: "fresh", Status: 200}, nil
		}
		began := time.Now()
		code, output := rerunAll(ctx, d, "--rate=50")
		if code != c.code || int(runs.Load()) != c.runs || !regexp.MustCompile(c.want).MatchString(output) {
			t.Errorf("%s: exit code %d after %d runs:\n%s", c.app, code, runs.Load(), output)
		}
		if took := time.Since(began); took < time.Duration(c.runs-1)*time.Second/50 {
			t.Errorf("%s: it took %s, in spite of --rate", c.app, took)
		}
		timeIsOver()
	}
}

// Each decision forwards a batch again, so its events go into one, from whichever page.
func TestRerunKeepsABatchTogether(t *testing.T) {
	const batches, events = 11, 100
	d := releasedClaims(t, batches*events, func(i int) string { return fmt.Sprint(i % batches) })
	d.Rerun = func(context.Context, string, []byte) (admin.Run, error) { return admin.Run{Result: "fresh"}, nil }
	var together atomic.Int64
	d.Decided = func(_ decision.Verb, of admin.Decision, _ admin.Outcome) {
		if len(of.Claims) == events {
			together.Add(1)
		}
	}
	if code, _ := rerunAll(t.Context(), d); code != exitDone || together.Load() != batches*events {
		t.Errorf("exit code %d; %d events were decided on with their batch", code, together.Load())
	}
}

func TestFailedBatchIsOneFailure(t *testing.T) {
	const batches, events = 5, 4
	d := releasedClaims(t, batches*events, func(i int) string { return fmt.Sprint(i % batches) })
	tried := map[string]bool{}
	d.Rerun = func(_ context.Context, _ string, request []byte) (admin.Run, error) {
		tried[string(request)] = true
		return admin.Run{Result: "failed"}, nil
	}
	if code, _ := rerunAll(t.Context(), d); code == exitDone || len(tried) != admin.MostFailures {
		t.Errorf("exit code %d, after %d requests", code, len(tried))
	}
}

func TestPagesOfADecision(t *testing.T) {
	for _, c := range []struct {
		name    string
		q       admin.Query
		all     bool
		decided int
		want    string
	}{
		{"--since stays", admin.Query{SeenWithin: 61 * time.Second}, true, 5, "^<nil>$"},
		{"--until stays", admin.Query{NotSeenFor: 61 * time.Second}, true, 0, "no claim is selected"},
		{"without --all", admin.Query{}, false, 2, "--all goes on past these"},
		{"no next page", admin.Query{Quick: true}, true, 2, "no next page.*\n.*not everything"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := releasedClaims(t, 5, func(int) string { return "" })
				time.Sleep(time.Minute)
				var notes strings.Builder
				c.q.Limit = 2
				run := &decisionRun{
					program: &program{stdout: io.Discard, stderr: &notes}, verb: decision.Erase, flags: &decideFlags{yes: true, all: c.all}, query: c.q,
					request: admin.Decision{Verb: "erase", Who: "alice", Reason: "r"}, began: time.Now(),
				}
				if c.q.NotSeenFor > 0 {
					time.Sleep(time.Minute)
				}
				err := run.next(t.Context(), d)
				for run.query.After != "" {
					err = run.next(t.Context(), d)
				}
				if err == nil {
					err = run.end()
				}
				fmt.Fprint(&notes, err)
				if run.tried != c.decided || !regexp.MustCompile(c.want).MatchString(notes.String()) {
					t.Errorf("%d were decided on: %s", run.tried, &notes)
				}
			})
		})
	}
}
