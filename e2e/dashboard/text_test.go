package dashboard

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/lock"
)

// longReason fills the 200 characters of a reason's field. It has more than 200 bytes, an unpaired
// backtick, markup, a joiner and a final full stop.
func longReason() string {
	const start, end = "Zoë's `deploy <b>failed</b> & می\u200cخواهم ", " Done."
	return start + strings.Repeat("返", 200-len(utf16.Encode([]rune(start+end)))) + end
}

// showsAsTyped checks that the screen shows the reason whole, as plain text and with one full stop.
func (tb *tab) showsAsTyped(reason string) {
	tb.t.Helper()
	tb.shows(reason)
	if strings.Contains(tb.text(), reason+".") {
		tb.t.Errorf("the reason's full stop is doubled:\n%.2000s", tb.text())
	}
	tb.checkNarrow()
}

func TestReasonsAreShownAsTyped(t *testing.T) {
	t.Parallel()
	g := serve(t, failingApp(t), "", "mode: inbox")
	g.hold(0, 1)
	name, reason := strings.Repeat("é", 39)+"`", longReason()
	event := "/event?scope=stripe&digest=" + lock.KeyOf("", "", "evt_0").Digest.String()
	tb := g.tab(newBrowser(t), name, event)
	tb.follow("It took effect")
	tb.checkNarrow()
	tb.confirm(reason)
	tb.checkNarrow()
	tb.open(event)
	tb.showsAsTyped("Changed by ops for " + name + ": " + reason)

	pause := func(reason string) {
		tb.open("/inbox")
		tb.tap("Pause stripe")
		tb.fill("Reason for the pause", reason)
		tb.follow("Pause it")
	}
	pause("  ")
	tb.shows("must not be blank")
	pause(reason)
	for _, screen := range []string{"/inbox", "/", "/routes", "/audit"} {
		tb.open(screen)
		tb.waitFor(reason)
		tb.showsAsTyped(reason)
	}

	for source, text := range map[string]string{
		"events show":       g.cli("events", "show", "evt_0", "--scope", "stripe"),
		"inbox status":      g.cli("inbox", "status"),
		"status":            g.cli("status"),
		"events list (API)": strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&").Replace(string(g.AdminGet(t, token, "/v1/events?limit=1"))),
	} {
		if !strings.Contains(text, reason) || strings.Contains(text, reason+".") {
			t.Errorf("%s does not show the reason as typed:\n%s", source, text)
		}
	}
}

// The browser is in Tokyo, and the chart has all of its series.
func TestNarrowScreensUseOneTimeZone(t *testing.T) {
	t.Parallel()
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if strings.Contains(string(r.Body), "4471") {
			return harness.Reply{Status: 500}
		}
		return harness.Reply{Status: 200}
	})
	g := serve(t, app.URL, "")
	g.addPastTraffic()
	g.deliver(order(4471), "failed")
	g.deliver(forged(), "unverified")
	g.deliverTo("/connect", order(1), "")
	tb := newTab(t, newBrowser(t), g.Admin)
	tb.open("/")
	tb.login("Maximiliane Wolfeschlegelsteinhausen", readOnlyToken)
	tb.waitFor("1 passed through 1 failed 1 rejected")

	clock := regexp.MustCompile(`\d\d:\d\d(:\d\d)?( UTC)?`)
	event := "/event?scope=stripe&digest=" + lock.KeyOf("", "", "evt_3Q8xLk4471").Digest.String()
	for _, screen := range []string{"/", "/routes", "/events", "/waiting", event, "/rejected", "/status", "/rejected?route=nosuch"} {
		tb.open(screen)
		tb.shows("(read-only)")
		tb.checkNarrow()
		text := tb.eval(`() => [document.body.textContent, ...[...document.querySelectorAll("[title]")].map((e) => e.title)].join(" ")`)
		for _, at := range clock.FindAllString(text, -1) {
			if !strings.HasSuffix(at, " UTC") {
				t.Errorf("%s shows the time %s without its zone", screen, at)
			}
		}
	}
	tb.shows("no route has this name")
}
