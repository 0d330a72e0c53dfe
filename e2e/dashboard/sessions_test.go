package dashboard

import (
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/proto"

	"oncegate/internal/testenv"
)

// A breakableStore is a store whose server can fail in one way.
type breakableStore struct {
	url           string
	fail, restore func()
}

func fullRedis(t *testing.T) breakableStore {
	redis := testenv.Redis(t)
	limit := func(bytes string) {
		if out, err := exec.Command("redis-cli", "-e", "-u", redis.URL, "config", "set", "maxmemory", bytes).CombinedOutput(); err != nil {
			t.Fatalf("setting maxmemory: %v\n%s", err, out)
		}
	}
	return breakableStore{redis.URL, func() { limit("1") }, func() { limit("0") }}
}

func stoppedPostgres(t *testing.T) breakableStore {
	postgres := testenv.Postgres(t)
	return breakableStore{postgres.URL(postgres.Database(t)), func() { postgres.Stop(t) }, func() { postgres.Start(t) }}
}

// loginLink returns the path and query of a new login link.
func (g *gate) loginLink() string {
	g.t.Helper()
	out := g.cli("dashboard")
	path, ok := strings.CutPrefix(strings.TrimSpace(out), g.Admin)
	if !ok {
		g.t.Fatalf("got %q, want a login link", out)
	}
	return path
}

// head sends a HEAD request to the dashboard, and returns its status, or 0 if there is no response.
// session is the value of the session cookie.
func (g *gate) head(path, session string) int {
	req, err := http.NewRequestWithContext(g.t.Context(), http.MethodHead, g.Admin+path, nil)
	if err != nil {
		g.t.Fatal(err)
	}
	req.AddCookie(&http.Cookie{Name: "oncegate_session_" + req.URL.Port(), Value: session})
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// wantRefused checks that a link does not log a new browser in, and that the screen gives the reason.
func (g *gate) wantRefused(browser *rod.Browser, link, reason string) {
	g.t.Helper()
	tb := newTab(g.t, browser, g.Admin)
	defer tb.page.MustClose()
	tb.open(link)
	tb.shows(reason, "Run oncegate dashboard to get a new link")
	if cookies := tb.page.MustCookies(); len(cookies) > 0 {
		g.t.Errorf("a link that should be refused has set the cookie %s", cookies[0].Name)
	}
}

// session returns the value of the session cookie that the tab has for its dashboard.
func (tb *tab) session() string {
	tb.t.Helper()
	base, err := url.Parse(tb.base)
	if err != nil {
		tb.t.Fatal(err)
	}
	cookies, err := proto.NetworkGetCookies{}.Call(tb.page)
	if err != nil {
		tb.t.Fatal(err)
	}
	for _, cookie := range cookies.Cookies {
		if cookie.Name == "oncegate_session_"+base.Port() {
			return cookie.Value
		}
	}
	tb.t.Fatalf("the tab has no session:\n%.2000s", tb.text())
	return ""
}

func TestLinksAndLogoutsLastThroughAnOutage(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	for name, newStore := range map[string]func(*testing.T) breakableStore{"full Redis": fullRedis, "stopped PostgreSQL": stoppedPostgres} {
		t.Run(name, func(t *testing.T) { testSessions(t, browser, newStore(t)) })
	}
}

func testSessions(t *testing.T, browser *rod.Browser, store breakableStore) {
	const (
		used      = "already used"
		unchecked = "cannot be checked"
		elsewhere = "only on the replica that issued it"
	)
	app := failingApp(t)
	one, two := serve(t, app, "store: "+store.url), serve(t, app, "store: "+store.url)
	usedLink, unusedLink := one.loginLink(), one.loginLink()
	one.head(usedLink, "")
	alice := newTab(t, browser, one.Admin)
	alice.open(usedLink)
	copied := alice.session()
	two.wantRefused(browser, usedLink, used)
	if got := two.head("/audit", copied); got != http.StatusOK {
		t.Fatalf("the session on the other replica: status = %d, want 200", got)
	}

	store.fail()
	two.wantRefused(browser, usedLink, "This link")
	one.wantRefused(browser, unusedLink, unchecked)
	outageLink := one.loginLink()
	one.head(outageLink, "")
	two.wantRefused(browser, outageLink, elsewhere)
	bob := newTab(t, browser, one.Admin)
	bob.open(outageLink)
	bob.shows("Log out")
	one.wantRefused(browser, outageLink, used)
	two.tab(browser, "carol", "/login").shows("ops for carol Log out")

	alice.follow("Log out")
	alice.shows("You are logged out. The store is unavailable")
	alice.checkNarrow()
	if got := one.head("/status", copied); got != http.StatusUnauthorized {
		t.Errorf("after the logout: status = %d, want 401", got)
	}
	one.Kill(t)
	one.Spawn(t)
	testenv.EventuallyWithin(t, waitLimit, "the restart", func() bool { return one.head("/login", "") != 0 })
	if got := one.head("/status", copied); got != http.StatusUnauthorized {
		t.Errorf("after the logout and a restart: status = %d, want 401", got)
	}
	one.wantRefused(browser, outageLink, elsewhere)

	store.restore()
	testenv.EventuallyWithin(t, waitLimit, "the logout to reach the other replica", func() bool {
		return two.head("/audit", copied) == http.StatusUnauthorized
	})
	two.wantRefused(browser, usedLink, used)
	two.wantRefused(browser, outageLink, elsewhere)
	if got := two.head("/audit", bob.session()); got != http.StatusOK {
		t.Errorf("a session that was not logged out: status = %d, want 200", got)
	}
}
