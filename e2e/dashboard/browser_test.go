package dashboard

import (
	_ "embed"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/input"
	"github.com/go-rod/rod/lib/launcher"
	"github.com/go-rod/rod/lib/proto"

	"oncegate/internal/testenv"
)

var screenshots = flag.String("screenshots", "", "save screenshots in this directory")

//go:embed testdata/audit.js
var audit string

//go:embed testdata/fit.js
var fit string

var axeSource = sync.OnceValues(func() ([]byte, error) {
	const file = "node_modules/axe-core/axe.min.js"
	if _, err := os.Stat(file); err != nil {
		if out, err := exec.Command("npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund").CombinedOutput(); err != nil {
			return nil, fmt.Errorf("installing axe-core: %w\n%s", err, out)
		}
	}
	return os.ReadFile(file)
})

// otherSite is a second name for 127.0.0.1, which Chromium treats as another site.
const otherSite = "pay.example"

// newBrowser starts Chromium with network access limited to loopback.
func newBrowser(t *testing.T) *rod.Browser {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatal("Chromium is not installed: apt-get install chromium (or make test-servers as root, which does it)")
	}
	port, dir := fmt.Sprint(testenv.Port(t)), testenv.Dir(t)
	args := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--disable-extensions", "--disable-dev-shm-usage", "--hide-scrollbars", "--no-startup-window", "--no-proxy-server",
		"--disable-features=SpareRendererForSitePerProcess",
		"--host-resolver-rules=MAP " + otherSite + " 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
		"--log-level=3", "--user-data-dir=" + dir, "--remote-debugging-port=" + port,
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox")
	}
	testenv.Run(t, testenv.Command{Name: "chromium", Path: path, Args: args, Dir: dir})
	var control string
	testenv.EventuallyWithin(t, waitLimit, "Chromium to start", func() bool {
		control, err = launcher.ResolveURL(port)
		return err == nil
	})
	return rod.New().ControlURL(control).NoDefaultDevice().MustConnect()
}

// waitLimit is the longest time that a test waits for a condition.
const waitLimit = 2 * time.Minute

// A tab is a browser tab with its own cookies. It starts with a phone's screen size, dark
// mode and Tokyo's time zone.
type tab struct {
	t    *testing.T
	page *rod.Page
	base string
}

func newTab(t *testing.T, browser *rod.Browser, base string) *tab {
	tb := &tab{t, browser.MustIncognito().MustPage().Timeout(15 * time.Minute).WithPanic(func(err any) { t.Fatal(err) }), base}
	tb.call(proto.EmulationSetFocusEmulationEnabled{Enabled: true})
	tb.call(proto.EmulationSetTimezoneOverride{TimezoneID: "Asia/Tokyo"})
	tb.phone()
	return tb
}

func (tb *tab) call(request interface{ Call(proto.Client) error }) {
	tb.t.Helper()
	if err := request.Call(tb.page); err != nil {
		tb.t.Fatal(err)
	}
}

func (tb *tab) phone()   { tb.window(375, 812, "dark") }
func (tb *tab) desktop() { tb.window(1280, 800, "light") }

func (tb *tab) window(width, height int, scheme string) {
	tb.call(proto.EmulationSetDeviceMetricsOverride{Width: width, Height: height, DeviceScaleFactor: 1})
	tb.call(proto.EmulationSetEmulatedMedia{Features: []*proto.EmulationMediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// navigate calls do and waits for the next page to load.
func (tb *tab) navigate(do func()) {
	loaded := tb.page.WaitEvent(&proto.PageLoadEventFired{})
	do()
	loaded()
}

func (tb *tab) open(path string) { tb.navigate(func() { tb.page.MustNavigate(tb.base + path) }) }

func (tb *tab) eval(js string, args ...any) string { return tb.page.MustEval(js, args...).String() }

// tap clicks the first control that contains the given text. It fails if the control is
// covered.
func (tb *tab) tap(words string) {
	tb.t.Helper()
	at := tb.page.MustEval(`(words) => {
		const control = [...document.querySelectorAll("a, button, label, summary"), ...document.querySelectorAll("input")]
			.find((e) => e.checkVisibility() && (e.ariaLabel ?? e.innerText).includes(words));
		if (!control) return null;
		control.focus(); // prevent a live update from replacing it before the click
		control.scrollIntoView({block: "center"});
		const box = control.getClientRects()[0], x = box.x + 10, y = box.y + 10;
		return control.contains(document.elementFromPoint(x, y)) ? {x, y} : null;
	}`, words)
	if at.Nil() {
		tb.t.Fatalf("no clickable control contains %q:\n%.2000s", words, tb.text())
	}
	tb.page.Mouse.MustMoveTo(at.Get("x").Num(), at.Get("y").Num()).MustClick(proto.InputMouseButtonLeft)
}

// follow clicks the given controls in turn, and waits for a page to load after each.
func (tb *tab) follow(controls ...string) {
	tb.t.Helper()
	for _, words := range controls {
		tb.navigate(func() { tb.tap(words) })
	}
}

func (tb *tab) fill(label, text string) {
	tb.t.Helper()
	tb.tap(label)
	tb.page.MustInsertText(text)
}

func (tb *tab) enter() { tb.navigate(func() { tb.page.Keyboard.MustType(input.Enter) }) }

// tabTo presses Tab until a control with the given text has a visible focus outline.
func (tb *tab) tabTo(words string) {
	tb.t.Helper()
	for range 60 {
		tb.page.Keyboard.MustType(input.Tab)
		if strings.Contains(tb.eval(`() => {
			const e = document.activeElement;
			return getComputedStyle(e).outlineStyle === "none" ? "" : e.ariaLabel ?? (e.labels?.[0] ?? e).innerText;
		}`), words) {
			return
		}
	}
	tb.t.Fatalf("cannot reach %q with the Tab key", words)
}

func (tb *tab) login(name, token string) {
	tb.t.Helper()
	tb.fill("Your name", name)
	tb.fill("Token", token)
	tb.enter()
}

func (tb *tab) confirm(reason string) {
	tb.t.Helper()
	tb.fill("Reason", reason)
	tb.follow("Confirm:")
	tb.awaitResult()
}

func (tb *tab) text() string {
	return strings.Join(strings.Fields(tb.eval(`() => document.body.innerText`)), " ")
}

func (tb *tab) count(selector string) int {
	return tb.page.MustEval(`(s) => document.querySelectorAll(s).length`, selector).Int()
}

func (tb *tab) shows(phrases ...string) {
	tb.t.Helper()
	text := tb.text()
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			tb.t.Errorf("the screen lacks %q:\n%.2000s", phrase, text)
		}
	}
}

func (tb *tab) omits(phrase string) {
	tb.t.Helper()
	if text := tb.text(); strings.Contains(text, phrase) {
		tb.t.Errorf("the screen contains %q:\n%.2000s", phrase, text)
	}
}

// waitFor waits until a live update shows the phrase.
func (tb *tab) waitFor(phrase string) {
	tb.t.Helper()
	tb.waitUntil(phrase, func() bool { return strings.Contains(tb.text(), phrase) })
}

// waitUntil waits until a live update of the page makes the condition true. The page updates
// itself rarely on a busy machine, so waitUntil forces updates with visibilitychange events.
func (tb *tab) waitUntil(what string, condition func() bool) {
	tb.t.Helper()
	for deadline := time.Now().Add(waitLimit); !condition(); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			tb.t.Fatalf("timed out waiting for %q:\n%.2000s", what, tb.text())
		}
		tb.eval(`() => document.dispatchEvent(new Event("visibilitychange"))`)
	}
}

func (tb *tab) checkLayout() {
	tb.t.Helper()
	if problems := tb.eval(audit[strings.Index(audit, "async"):]); problems != "" {
		tb.t.Errorf("%s: %s", tb.eval(`() => location.href`), problems)
	}
}

// checkNarrow checks that all text is readable at 320 px, and leaves the window at that width.
func (tb *tab) checkNarrow() {
	tb.t.Helper()
	tb.window(320, 568, "dark")
	if problems := tb.eval(fit[strings.Index(fit, "()"):]); problems != "" {
		tb.t.Errorf("%s at 320 px: %s", tb.eval(`() => location.href`), problems)
	}
}

// check tests the screen against WCAG 2.2 AA and axe's best practices, in dark mode on a
// phone and in light mode on a desktop.
func (tb *tab) check() {
	tb.t.Helper()
	tb.checkLayout()
	tb.checkNarrow()
	source, err := axeSource()
	if err == nil {
		_, err = proto.RuntimeEvaluate{Expression: string(source)}.Call(tb.page)
	}
	if err != nil {
		tb.t.Fatal(err)
	}
	for _, window := range []func(){tb.desktop, tb.phone} {
		window()
		if problems := tb.eval(`async () => {
			getSelection().selectAllChildren(document.querySelector(".brand")); // a selection pauses live updates
			const alike = "tbody tr:nth-child(n+4), .rows > :nth-child(n+7)";
			const {violations, passes} = await axe.run({exclude: alike}, {preload: false, resultTypes: ["violations"], rules: {"target-size": {enabled: true}}});
			getSelection().empty();
			if (!passes.some((rule) => rule.id === "color-contrast")) return "no contrast was measured";
			return violations.map((v) => v.id + ": " + v.nodes[0].html + " " + v.nodes[0].failureSummary).join("\n");
		}`); problems != "" {
			tb.t.Errorf("%s: %s", tb.eval(`() => location.href + " at " + innerWidth`), problems)
		}
	}
}

// picture saves NAME.png and NAME-phone.png, if the -screenshots flag is set.
func (tb *tab) picture(name string) {
	if *screenshots == "" {
		return
	}
	tb.eval(`() => scrollTo(0, 0)`)
	tb.window(1280, 1000, "light")
	tb.page.MustScreenshot(filepath.Join(*screenshots, name+".png"))
	tb.phone()
	tb.page.MustScreenshot(filepath.Join(*screenshots, name+"-phone.png"))
}
