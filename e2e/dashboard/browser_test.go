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

var axeSource = sync.OnceValues(func() ([]byte, error) {
	const file = "node_modules/axe-core/axe.min.js"
	if _, err := os.Stat(file); err != nil {
		if out, err := exec.Command("npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund").CombinedOutput(); err != nil {
			return nil, fmt.Errorf("installing axe-core: %w\n%s", err, out)
		}
	}
	return os.ReadFile(file)
})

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
		"--disable-features=BackForwardCache,SpareRendererForSitePerProcess", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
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
	b := &tab{t, browser.MustIncognito().MustPage().Timeout(15 * time.Minute).WithPanic(func(err any) { t.Fatal(err) }), base}
	b.call(proto.EmulationSetFocusEmulationEnabled{Enabled: true})
	b.call(proto.EmulationSetTimezoneOverride{TimezoneID: "Asia/Tokyo"})
	b.phone()
	return b
}

func (b *tab) call(request interface{ Call(proto.Client) error }) {
	b.t.Helper()
	if err := request.Call(b.page); err != nil {
		b.t.Fatal(err)
	}
}

func (b *tab) phone()   { b.window(375, 812, "dark") }
func (b *tab) desktop() { b.window(1280, 800, "light") }

func (b *tab) window(width, height int, scheme string) {
	b.call(proto.EmulationSetDeviceMetricsOverride{Width: width, Height: height, DeviceScaleFactor: 1})
	b.call(proto.EmulationSetEmulatedMedia{Features: []*proto.EmulationMediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// navigate calls do and waits for the next page to load.
func (b *tab) navigate(do func()) {
	loaded := b.page.WaitEvent(&proto.PageLoadEventFired{})
	do()
	loaded()
}

func (b *tab) open(path string) { b.navigate(func() { b.page.MustNavigate(b.base + path) }) }

func (b *tab) eval(js string, args ...any) string { return b.page.MustEval(js, args...).String() }

// tap clicks the first control that contains the given text. It fails if the control is
// covered.
func (b *tab) tap(words string) {
	b.t.Helper()
	at := b.page.MustEval(`(words) => {
		const control = [...document.querySelectorAll("a, button, label, summary"), ...document.querySelectorAll("input")]
			.find((e) => e.checkVisibility() && (e.ariaLabel ?? e.innerText).includes(words));
		if (!control) return null;
		control.focus(); // prevent a live update from replacing it before the click
		control.scrollIntoView({block: "center"});
		const box = control.getClientRects()[0], x = box.x + 10, y = box.y + 10;
		return control.contains(document.elementFromPoint(x, y)) ? {x, y} : null;
	}`, words)
	if at.Nil() {
		b.t.Fatalf("no clickable control contains %q:\n%.2000s", words, b.text())
	}
	b.page.Mouse.MustMoveTo(at.Get("x").Num(), at.Get("y").Num()).MustClick(proto.InputMouseButtonLeft)
}

// follow clicks the given controls in turn, and waits for a page to load after each.
func (b *tab) follow(controls ...string) {
	b.t.Helper()
	for _, words := range controls {
		b.navigate(func() { b.tap(words) })
	}
}

func (b *tab) fill(label, text string) {
	b.t.Helper()
	b.tap(label)
	b.page.MustInsertText(text)
}

func (b *tab) enter() { b.navigate(func() { b.page.Keyboard.MustType(input.Enter) }) }

// tabTo presses Tab until a control with the given text has a visible focus outline.
func (b *tab) tabTo(words string) {
	b.t.Helper()
	for range 60 {
		b.page.Keyboard.MustType(input.Tab)
		if strings.Contains(b.eval(`() => {
			const e = document.activeElement;
			return getComputedStyle(e).outlineStyle === "none" ? "" : e.ariaLabel ?? (e.labels?.[0] ?? e).innerText;
		}`), words) {
			return
		}
	}
	b.t.Fatalf("cannot reach %q with the Tab key", words)
}

func (b *tab) login(name, token string) {
	b.t.Helper()
	b.fill("Your name", name)
	b.fill("Token", token)
	b.enter()
}

func (b *tab) confirm(reason string) {
	b.t.Helper()
	b.fill("Reason", reason)
	b.follow("Confirm for")
}

func (b *tab) text() string {
	return strings.Join(strings.Fields(b.eval(`() => document.body.innerText`)), " ")
}

func (b *tab) count(selector string) int {
	return b.page.MustEval(`(s) => document.querySelectorAll(s).length`, selector).Int()
}

func (b *tab) shows(phrases ...string) {
	b.t.Helper()
	text := b.text()
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			b.t.Errorf("the screen lacks %q:\n%.2000s", phrase, text)
		}
	}
}

// waitFor waits until a live update shows the phrase.
func (b *tab) waitFor(phrase string) {
	b.t.Helper()
	b.waitUntil(phrase, func() bool { return strings.Contains(b.text(), phrase) })
}

// waitUntil waits until a live update of the page makes the condition true. The page updates
// itself rarely on a busy machine, so waitUntil forces updates with visibilitychange events.
func (b *tab) waitUntil(what string, condition func() bool) {
	b.t.Helper()
	for deadline := time.Now().Add(waitLimit); !condition(); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			b.t.Fatalf("timed out waiting for %q:\n%.2000s", what, b.text())
		}
		b.eval(`() => document.dispatchEvent(new Event("visibilitychange"))`)
	}
}

func (b *tab) checkLayout() {
	b.t.Helper()
	if problems := b.eval(audit[strings.Index(audit, "async"):]); problems != "" {
		b.t.Errorf("%s: %s", b.eval(`() => location.href`), problems)
	}
}

// check tests the screen against WCAG 2.2 AA and axe's best practices, in dark mode on a
// phone and in light mode on a desktop.
func (b *tab) check() {
	b.t.Helper()
	b.checkLayout()
	source, err := axeSource()
	if err == nil {
		_, err = proto.RuntimeEvaluate{Expression: string(source)}.Call(b.page)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	for _, window := range []func(){b.desktop, b.phone} {
		window()
		if problems := b.eval(`async () => {
			getSelection().selectAllChildren(document.querySelector(".brand")); // a selection pauses live updates
			const alike = "tbody tr:nth-child(n+4), .rows > :nth-child(n+7)";
			const {violations, passes} = await axe.run({exclude: alike}, {preload: false, resultTypes: ["violations"], rules: {"target-size": {enabled: true}}});
			getSelection().empty();
			if (!passes.some((rule) => rule.id === "color-contrast")) return "no contrast was measured";
			return violations.map((v) => v.id + ": " + v.nodes[0].html + " " + v.nodes[0].failureSummary).join("\n");
		}`); problems != "" {
			b.t.Errorf("%s: %s", b.eval(`() => location.href + " at " + innerWidth`), problems)
		}
	}
}

// picture saves NAME.png and NAME-phone.png, if the -screenshots flag is set.
func (b *tab) picture(name string) {
	if *screenshots == "" {
		return
	}
	b.eval(`() => scrollTo(0, 0)`)
	b.window(1280, 1000, "light")
	b.page.MustScreenshot(filepath.Join(*screenshots, name+".png"))
	b.phone()
	b.page.MustScreenshot(filepath.Join(*screenshots, name+"-phone.png"))
}
