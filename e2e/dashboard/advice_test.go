package dashboard

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var advisedCommand = regexp.MustCompile("`oncegate ((?:inbox|events retry) [^`]+)`")

// follow runs the commands in the output of `oncegate status` that change an inbox or its events.
func (s *site) follow(advice string) {
	for _, command := range advisedCommand.FindAllStringSubmatch(advice, -1) {
		s.t.Log(command[0], s.gate.cli(strings.Fields(command[1])...))
	}
}

func TestAdviceAboutASecretKeepsTheWaitingEventsAlive(t *testing.T) {
	t.Parallel()
	var repaired atomic.Bool
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		switch {
		case repaired.Load():
			return harness.Reply{Status: 200}
		case strings.Contains(string(r.Body), "evt_unknown"):
			return harness.Reply{Status: 500}
		}
		return harness.Reply{Status: 429}
	})
	s := &site{t: t, gate: &gate{t: t, Gate: binary.Serve(t, harness.Config{
		Upstream: app.URL,
		Top:      fmt.Sprintf("store_timeout: 20s\nadmin_tokens: {ops: {token: %s}}\n", token),
		Routes:   harness.StripeRoute + "    mode: inbox\n    on_unknown: retry\n    max_unknown_attempts: 0\n    schedule: [3s]\n",
	})}}
	waitForEvent := func(key, status string) {
		t.Helper()
		testenv.EventuallyWithin(t, waitLimit, key+" to be "+status, func() bool {
			return strings.Contains(s.gate.cli("events", "list", "--status", status), key)
		})
	}
	for _, status := range []string{"unknown", "pending"} {
		s.gate.deliver(payment("evt_"+status, "1"), "accepted")
		waitForEvent("evt_"+status, status)
	}

	s.reconfigure(harness.Secret, "whsec_that_the_provider_has_rolled")
	repaired.Store(true)
	before := len(app.Requests())
	var advice string
	s.waitForStatus(func(text string, _ int) bool {
		advice = text
		return strings.Contains(text, "--re-sign")
	})
	if got := app.Requests()[before:]; slices.ContainsFunc(got, func(r *harness.Request) bool { return strings.Contains(string(r.Body), "evt_") }) {
		t.Error("an event ran without its secret, before it was confirmed")
	}
	// The advice says to repeat a command that skips an event.
	testenv.EventuallyWithin(t, waitLimit, "both events to be done", func() bool {
		s.follow(advice)
		return strings.Count(s.gate.cli("events", "list", "--status", "done"), "evt_") == 2
	})
}
