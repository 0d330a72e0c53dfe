package dashboard

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestOperatorFinishesHalfDoneOrders follows docs/guides/runbook.md without reading the app's log.
func TestOperatorFinishesHalfDoneOrders(t *testing.T) {
	t.Parallel()
	s := newParcelShop(t)
	for number := bookedThenKilled; number >= bookedThenTimedOut; number-- {
		s.deliver(order(number), "failed")
	}
	tb := s.tab(newBrowser(t), "alice", "/")
	testenv.EventuallyWithin(t, waitLimit, "the killed attempt to be held", func() bool {
		return s.send(harness.WebhookPath, order(bookedThenKilled)).Result() == "held"
	})

	s.checkGroups(tb)
	s.checkSteps(tb)
	s.retryInVain(tb, carrierUnavailable)
	for number := bookedThenTimedOut; number <= bookedThenKilled; number++ {
		s.finish(tb, number)
		s.deliver(order(number), "replay")
		for _, table := range []string{"payments", "parcels", "receipts"} {
			if got := s.count(table, number); got != 1 {
				t.Errorf("order %d has %d %s, want 1", number, got, table)
			}
		}
	}
	if lines := s.Log("Lovelace"); len(lines) > 0 {
		t.Errorf("the log contains an exception's message: %q", lines)
	}
	if shown := s.cli("events", "show", fmt.Sprint("evt_3Q8xLk", rejectedCall), "--body"); strings.Contains(shown, "Lovelace") {
		t.Errorf("an exception's message has outlived its request:\n%s", shown)
	}
}

func (tb *tab) openHeld(number int) {
	tb.t.Helper()
	tb.open("/waiting")
	tb.follow(fmt.Sprint("evt_3Q8xLk", number))
}

func (tb *tab) lacks(phrase string) {
	tb.t.Helper()
	if text := tb.text(); strings.Contains(text, phrase) {
		tb.t.Errorf("the screen shows %q:\n%.2000s", phrase, text)
	}
}

func (s *parcelShop) checkGroups(tb *tab) {
	tb.open("/waiting")
	tb.shows(
		"2 events: POST carrier.example (rejected: status 401)",
		"1 event: POST carrier.example (uncertain: status 503)",
		"1 event: POST carrier.example (uncertain: timed out)",
		"1 event: POST carrier.example (uncertain), interrupted",
		`1 event: mail App\Mail\Receipt (rejected: SMTP 451)`,
	)
	tb.lacks("Lovelace")

	tb.follow("status 401")
	group := tb.eval(`() => new URLSearchParams(location.search).get("group")`)
	file := s.cli("events", "list", "--group", group, "--csv")
	if got := strings.Count(file, "\nstripe,evt_"); got != 2 {
		s.t.Errorf("the export has %d events, want 2:\n%s", got, file)
	}
}

func (s *parcelShop) checkSteps(tb *tab) {
	const file = " app/Http/Controllers/StripeController.php"
	tb.openHeld(bookedThenTimedOut)
	tb.shows("saved update orders, 1 row"+file+":21 saved insert payments, 1 row"+file+":22 uncertain POST carrier.example: timed out"+file+":23",
		"ConnectionException", "into its own job")
	tb.lacks("carrier-key")
	tb.check()
	tb.picture("steps")

	tb.openHeld(rejectedCall)
	tb.shows("No account may ship to Ada Lovelace")
	tb.openHeld(mailRefused)
	tb.shows("done POST carrier.example", "daily quota exceeded", "queue the mail")
	tb.openHeld(bookedThenKilled)
	tb.shows("This list may be incomplete")
	tb.lacks("did not run")
}

// retryInVain retries an order that the handler will skip, because it is already paid.
func (s *parcelShop) retryInVain(tb *tab, number int) {
	tb.openHeld(number)
	tb.follow("Retry from the start")
	tb.shows("may repeat: update orders, insert payments, POST carrier.example (uncertain: status 503)")
	tb.confirm("the carrier is back")
	tb.shows("1 of 1 failed", "still held", "Attempt 1 stopped halfway", "Attempt 2 did no work")

	s.cli("events", "retry", fmt.Sprint("evt_3Q8xLk", number), "--next-delivery", "--yes", "--reason", "resent from Stripe")
	s.deliver(order(number), "failed")
	s.deliver(order(number), "held")
}

// finish believes the event's page. It looks at a service only if the page calls a step uncertain.
func (s *parcelShop) finish(tb *tab, number int) {
	tb.openHeld(number)
	says := func(label, text string) bool {
		const fact = `(label) => [...document.querySelectorAll("dt")].find((e) => e.innerText === label)?.nextSibling.innerText ?? ""`
		return strings.Contains(tb.eval(fact, label), text)
	}
	for table, step := range map[string]string{"payments": "insert payments", "parcels": "POST carrier.example", "receipts": "Receipt"} {
		missing := !says("Took effect", step)
		uncertain := says("Uncertain", step) || !says("The rest", "did not run")
		if missing && uncertain {
			missing = s.count(table, number) == 0
		}
		if missing {
			s.add(table, number)
		}
	}
	tb.follow("Every step is complete")
	tb.confirm("finished by hand")
	tb.shows("Marked 1 event as done")
}
