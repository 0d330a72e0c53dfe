//go:build browsers

package dashboard

import (
	"encoding/json"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestOtherBrowsers does an operator's main jobs in Firefox and WebKit. After Back, WebKit loads a
// page again and restores its checkboxes if the page came over TLS. Otherwise it restores the whole page.
func TestOtherBrowsers(t *testing.T) {
	for name, start := range map[string]func(*testing.T) driver{"Firefox": startFirefox, "WebKit": startWebKit} {
		t.Run(name+"/TLS", func(t *testing.T) { operate(t, start, behindTLS) })
		t.Run(name+"/plain", func(t *testing.T) { operate(t, start, func(g *gate) string { return g.Admin }) })
	}
}

// behindTLS returns an HTTPS address for the dashboard.
func behindTLS(g *gate) string {
	target, err := url.Parse(g.Admin)
	if err != nil {
		g.t.Fatal(err)
	}
	server := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.SetXForwarded()
		r.Out.Host = r.In.Host
	}})
	g.t.Cleanup(server.Close)
	return server.URL
}

func operate(t *testing.T, start func(*testing.T) driver, address func(*gate) string) {
	const events = 3
	var requests atomic.Int64
	proceed := make(chan struct{})
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		switch retried := requests.Add(1) - events; {
		case retried <= 0:
			return harness.Reply{Status: 500}
		case retried == 2:
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}
		return harness.Reply{Status: 200}
	})
	g := serve(t, app.URL, "")
	for i := range events {
		g.deliver(order(4471+i), "failed")
	}
	base := address(g)
	w := &window{t, start(t)}

	w.do(navigateTo, params{"url": base + "/login"})
	w.fill("Your name", "alice")
	w.fill("Token", token)
	w.follow("Log in", "Review events")
	w.follow("Review events", "3 events need attention")

	w.click("Select evt_3Q8xLk4471")
	w.follow("Resolve 1 selected", "mark as done")
	w.follow("mark as done", "Confirm:")
	w.fill("Reason", "the order was shipped")
	w.follow("Confirm:", "Marked 1 event as done")

	// The confirmation, the choice of an action and the list are all out of date now.
	w.back("changed after you loaded the page")
	w.back("changed after you loaded the page")
	w.back("2 events need attention")
	if selected := w.eval[[]string](`return [...document.querySelectorAll("[name=event]:checked")].map((box) => box.ariaLabel)`); len(selected) > 0 {
		t.Fatalf("after Back, these boxes are checked: %q", selected)
	}

	w.follow("Resolve all 2", "It did not: retry")
	w.follow("It did not: retry", "Confirm:")
	w.fill("Reason", "the database is back")
	w.follow("Confirm: retry 2 events", "Retry: 1 of 2 events handled")
	close(proceed)
	w.waitFor("Retry: 2 of 2 succeeded")
	if got := requests.Load(); got != events+2 {
		t.Errorf("the app received %d requests, want %d", got, events+2)
	}

	w.follow("Log out", "You are logged out")
	w.back("Log in")
	if text := w.text(); strings.Contains(text, "evt_3Q8xLk") {
		t.Errorf("after a logout, Back shows an event:\n%s", text)
	}
}

// A window is a browser's window under WebDriver's control.
type window struct {
	t    *testing.T
	send driver
}

func (w *window) do(c command, p params) json.RawMessage {
	w.t.Helper()
	value, err := w.send(c, p)
	if err != nil {
		w.t.Fatalf("%s: %v", c.marionette, err)
	}
	return value
}

func (w *window) eval[T any](script string, args ...any) (result T) {
	w.t.Helper()
	if err := json.Unmarshal(w.do(executeScript, params{"script": script, "args": append([]any{}, args...)}), &result); err != nil {
		w.t.Fatal(err)
	}
	return result
}

// control returns the ID of the first visible control whose label contains the given text. It avoids
// the property labels, which makes WebKitGTK 2.50 crash in a later garbage collection.
func (w *window) control(words string) string {
	w.t.Helper()
	element := w.eval[map[string]string](`
		const control = [...document.querySelectorAll("main :is(a, button, input), button")]
			.find((e) => e.checkVisibility() && (e.ariaLabel ?? (e.closest("label") ?? e).innerText).includes(arguments[0]));
		control?.scrollIntoView({block: "center"});
		return control ?? null;`, words)
	if element == nil {
		w.t.Fatalf("no control contains %q:\n%.2000s", words, w.text())
	}
	return element[elementKey]
}

func (w *window) click(words string) {
	w.t.Helper()
	w.do(clickElement, params{"id": w.control(words)})
}

func (w *window) fill(label, text string) {
	w.t.Helper()
	w.do(sendKeys, params{"id": w.control(label), "text": text})
}

// follow clicks a control, and waits for another page that shows the phrase.
func (w *window) follow(words, phrase string) {
	w.t.Helper()
	w.leave(func() { w.click(words) })
	w.waitFor(phrase)
}

// back presses Back, and waits for a newly loaded page that shows the phrase.
func (w *window) back(phrase string) {
	w.t.Helper()
	w.leave(func() { w.eval[any](`setTimeout(() => history.back())`) })
	w.waitFor(phrase)
}

// leave marks the page, calls do and waits for another URL. It runs no script meanwhile, because WebKit
// may never answer one whose page enters the back/forward cache.
func (w *window) leave(do func()) {
	w.t.Helper()
	before := string(w.do(currentURL, params{}))
	w.eval[any](`window.left = true`)
	do()
	testenv.EventuallyWithin(w.t, waitLimit, "the browser to leave "+before, func() bool {
		url, err := w.send(currentURL, params{})
		return err == nil && string(url) != before
	})
}

// text returns the page's text. It is empty while a page is loading, and on a page that has been left.
func (w *window) text() (text string) {
	const script = `return document.readyState === "complete" && !window.left ? document.body.innerText : ""`
	if value, err := w.send(executeScript, params{"script": script, "args": []any{}}); err == nil { // it fails during a navigation
		_ = json.Unmarshal(value, &text) // an interrupted script returns null
	}
	return strings.Join(strings.Fields(text), " ")
}

func (w *window) waitFor(phrase string) {
	w.t.Helper()
	for deadline := time.Now().Add(waitLimit); !strings.Contains(w.text(), phrase); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			w.t.Fatalf("timed out waiting for a newly loaded page with %q:\n%.2000s", phrase, w.eval[string](`return document.body.innerText`))
		}
	}
}
