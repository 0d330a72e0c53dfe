package dashboard

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/input"
	"github.com/go-rod/rod/lib/proto"
)

const eventLink = "evt_3Q8xLk4471"

func TestInteractions(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	for name, test := range map[string]func(*gate, *rod.Browser){
		"hostile keys and bodies": testHostile, "without JavaScript": testWithoutScript, "by keyboard alone": testKeyboard,
		"two at once": testTwoAtOnce, "live update": testLiveUpdate, "read-only": testReadOnly, "sessions end": testSessionEnds,
		"Enter on a checkbox": testEnterOnACheckbox, "two logins": testTwoLogins,
	} {
		t.Run(name, func(t *testing.T) {
			g := serve(t, failingApp(t), "")
			g.deliver(order(4471), "failed")
			test(g, browser)
		})
	}
}

func testHostile(g *gate, browser *rod.Browser) {
	const markup = `'></pre></a></title><img/src=x/onerror=alert(1)><script>alert(1)</script>{{.}}`
	d := payment(`--$(false)'\"`+markup+strings.Repeat("W", 500), `\"`+markup+"\u202e")
	d.Header.Set("X-Note", markup)
	d.Header.Set("Authorization", "Bearer HIDDEN-CREDENTIAL")
	g.deliver(d, "failed")
	g.waitForLog(2)
	tb := g.tab(browser, "<img src=x>", "/waiting")
	harmless := func() {
		g.t.Helper()
		tb.checkLayout()
		if text := tb.text(); tb.count("img, body script") > 0 || strings.ContainsRune(text, '\u202e') || strings.Contains(text, "HIDDEN") {
			g.t.Errorf("the screen contains injected markup or a secret: %s", text)
		}
	}
	harmless()
	tb.follow("false")
	tb.shows("X-Note: " + markup)
	harmless()
	tb.follow("It took effect")
	harmless()
	tb.confirm(markup)
	harmless()
	tb.follow("Audit log")
	tb.shows(markup)
	harmless()
}

func testWithoutScript(g *gate, browser *rod.Browser) {
	tb := newTab(g.t, browser, g.Admin)
	tb.call(proto.EmulationSetScriptExecutionDisabled{Value: true})
	tb.open("/waiting")
	tb.login("alice", token)
	tb.tap("Select evt_")
	tb.follow("Resolve selected") // the script would have added a count to this label
	tb.follow("It did not: retry")
	tb.follow("Wait for the next delivery")
	tb.confirm("no charge")
	tb.shows("the next delivery will reach the app")
	tb.follow("Events")
	tb.fill("Order, event key", "4471")
	tb.enter()
	tb.follow(eventLink)
	tb.follow("Forget the event")
	tb.confirm("the customer wants it")
	tb.shows("now forgotten")
}

func testKeyboard(g *gate, browser *rod.Browser) {
	tb := newTab(g.t, browser, g.Admin)
	tb.open("/")
	tb.check()
	tb.tabTo("Token")
	tb.page.MustInsertText(token)
	tb.enter()
	tb.tabTo("Review events")
	tb.enter()
	tb.tabTo("Select all")
	tb.page.Keyboard.MustType(input.Space)
	tb.tabTo("Resolve 1 selected")
	tb.enter()
	tb.tabTo("It took effect")
	tb.enter()
	tb.tabTo("Reason")
	tb.page.MustInsertText("paid")
	tb.enter()
	tb.shows("now done")
}

func testEnterOnACheckbox(g *gate, browser *rod.Browser) {
	g.deliver(order(4472), "failed")
	tb := g.tab(browser, "alice", "/waiting")
	tb.tabTo("Select " + eventLink)
	tb.eval(`() => addEventListener("submit", (e) => { window.pressed = e.submitter.textContent; e.preventDefault(); }, {once: true})`)
	pressed := func() string {
		tb.page.Keyboard.MustType(input.Enter)
		return tb.eval(`() => window.pressed ?? ""`)
	}
	if got := pressed(); got != "" {
		g.t.Fatalf("without a selection, Enter pressed %q", got)
	}
	tb.page.Keyboard.MustType(input.Space)
	if got := pressed(); !strings.Contains(got, "Resolve 1 selected") {
		g.t.Errorf("with a selection, Enter pressed %q, want its button", got)
	}
}

func testTwoAtOnce(g *gate, browser *rod.Browser) {
	alice, bob := g.tab(browser, "alice", "/waiting"), g.tab(browser, "bob", "/waiting")
	bob.tap("Select evt_")
	alice.follow(eventLink)
	bob.follow("Resolve 1 selected")
	bob.follow("It did not: retry")
	alice.follow("It took effect")
	alice.confirm("it is paid")
	bob.confirm("it is not paid")
	bob.shows("Nothing was changed", "Changed by ops for alice: it is paid")
	g.deliver(order(4471), "replay")
}

func testLiveUpdate(g *gate, browser *rod.Browser) {
	tb := g.tab(browser, "alice", "/waiting")
	tb.tap("Select evt_")
	g.deliver(order(4472), "failed")
	tb.waitFor("This has changed")
	tb.follow("Resolve 1 selected") // the live update kept the selection
	tb.shows(eventLink)
}

func testReadOnly(g *gate, browser *rod.Browser) {
	tb := newTab(g.t, browser, g.Admin)
	tb.open("/")
	tb.login("", readOnlyToken)
	for _, link := range []string{"Events", "Needs attention", eventLink, "Routes"} {
		tb.follow(link)
		if tb.count("main :is([method=post], [action='/preview']) :is(button, input)") > 0 {
			g.t.Errorf("%s has buttons", link)
		}
	}
	for _, link := range []string{"Events", "Overview"} {
		tb.follow(link)
		tb.check()
	}
	if cookies := tb.eval(`() => document.cookie`); cookies != "" {
		g.t.Errorf("scripts can read %s", cookies)
	}
}

func testSessionEnds(g *gate, browser *rod.Browser) {
	tb := newTab(g.t, browser, "")
	tb.open(strings.TrimSpace(g.cli("dashboard")))
	tb.shows("ops for ")
	tb.follow("Log out")
	tb.open(g.Admin + "/waiting")
	tb.shows("Log in")

	// An open page notices that its session has ended, here because the token was replaced.
	other := serve(g.t, failingApp(g.t), "")
	tb = other.tab(browser, "alice", "/waiting")
	settings, err := os.ReadFile(other.File)
	if err != nil {
		g.t.Fatal(err)
	}
	replaced := strings.Replace(string(settings), token, "new-"+token, 1)
	if err := os.WriteFile(other.File, []byte(replaced), 0o600); err != nil {
		g.t.Fatal(err)
	}
	tb.waitFor("Your session has ended")
	tb.open("/waiting")
	tb.shows("Your session has ended", "Token")
}

func testTwoLogins(g *gate, browser *rod.Browser) {
	first := g.tab(browser, "alice", "/events")
	sessions := []string{first.session()}
	second := &tab{g.t, first.page.Browser().MustPage(), g.Admin} // it has the same cookies
	for range 2 {
		second.open(g.loginLink())
		sessions = append(sessions, second.session())
	}
	second.page.MustClose()
	first.follow("Log out")
	first.shows("You are logged out")
	for i, session := range sessions {
		if got := g.head("/audit", session); got != http.StatusUnauthorized {
			g.t.Errorf("the session of login %d: status = %d, want 401", i+1, got)
		}
	}
}
