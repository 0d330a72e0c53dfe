package dashboard

import (
	"fmt"
	"regexp"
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
		Routes:   harness.StripeRoute + "    mode: inbox\n    on_unknown: retry\n    schedule: [1h]\n",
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
	s.gate.deliver(forged(), "unverified")
	waitForAdvice := func(phrase string) (advice string) {
		t.Helper()
		s.waitForStatus(func(text string, _ int) bool {
			advice = text
			return strings.Contains(text, phrase)
		})
		return advice
	}

	before, _, _ := strings.Cut(waitForAdvice("give oncegate the new one"), "give oncegate the new one")
	s.follow(before)
	s.reconfigure(harness.Secret, "whsec_that_the_provider_has_rolled")
	repaired.Store(true)
	s.follow(waitForAdvice("oncegate inbox resume"))
	waitForEvent("evt_unknown", "done")
	waitForEvent("evt_pending", "done")
}
