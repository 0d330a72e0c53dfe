package dashboard

import (
	"context"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

func TestHeadDoesNotUseUpALink(t *testing.T) {
	f := newFixture(t)
	target := "/login?ticket=" + f.ticket(operator)
	head := httptest.NewRecorder()
	f.start().ServeHTTP(head, httptest.NewRequest(http.MethodHead, target, nil))
	if cookie := head.Header().Get("Set-Cookie"); cookie != "" {
		t.Errorf("HEAD sets the cookie %q", cookie)
	}
	if w := f.send("", target, nil); w.Code != http.StatusSeeOther {
		t.Errorf("GET after HEAD: status = %d, want 303", w.Code)
	}
}

func TestUsedLinkNamesTheCommandAsCode(t *testing.T) {
	f := newFixture(t)
	target := "/login?ticket=" + f.ticket(operator)
	f.send("", target, nil)
	if page := f.send("", target, nil).Body.String(); !strings.Contains(page, "already used. Run <code>oncegate dashboard</code>") {
		t.Errorf("want the command as code in:\n%s", page)
	}
}

func TestLinkOfAnUnknownTokenMentionsReplicas(t *testing.T) {
	if page := newFixture(t).send("", "/login?ticket=signed.elsewhere", nil).Body.String(); !strings.Contains(page, "another replica") {
		t.Errorf("want another replica as a possible cause in:\n%s", page)
	}
}

func TestWrongTokenKeepsTheName(t *testing.T) {
	page := newFixture(t).send("", "/login", url.Values{"name": {"Zoë"}, "token": {"mistyped-token"}}).Body.String()
	if !strings.Contains(page, `value="Zoë"`) || strings.Contains(page, "mistyped-token") {
		t.Errorf("want the name and not the token in:\n%s", page)
	}
}

func TestLogoutMessageIsHiddenAfterANewLogin(t *testing.T) {
	if page := newFixture(t).get("/login?logout=done"); strings.Contains(page, "logged out") {
		t.Errorf("a browser with a session is told that it is logged out:\n%s", page)
	}
}

func TestDashboardsOnOneHostHaveSeparateSessions(t *testing.T) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	browse := func(target string) string {
		req := httptest.NewRequest(http.MethodGet, target, nil)
		for _, cookie := range jar.Cookies(req.URL) {
			req.AddCookie(cookie)
		}
		w := httptest.NewRecorder()
		f.start().ServeHTTP(w, req)
		for _, line := range w.Header().Values("Set-Cookie") {
			cookie, err := http.ParseSetCookie(line)
			if err != nil {
				t.Fatal(err)
			}
			jar.SetCookies(req.URL, []*http.Cookie{cookie})
		}
		return w.Body.String()
	}
	browse("http://127.0.0.1:9181/login?ticket=" + f.ticket(viewer))
	browse("http://127.0.0.1:9281/login?ticket=" + f.ticket(operator))
	if page := browse("http://127.0.0.1:9181/audit"); !strings.Contains(page, "(read-only)") {
		t.Errorf("want the first dashboard's read-only session in:\n%s", page)
	}
}

// A silentStore never replies to a read, with which every call of a session manager begins.
type silentStore struct{ lock.Store }

func (silentStore) Read(ctx context.Context, _ []lock.Key) ([]lock.Record, error) {
	<-ctx.Done()
	return nil, lock.ErrUnavailable
}

func TestStalledStoreDelaysNeitherLoginNorLogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := newFixture(t), admin.NewSession(operator, "", time.Hour)
		f.service.Store = silentStore{f.service.Store}
		f.replica = f.start()
		var requests sync.WaitGroup
		defer requests.Wait()
		for range 2 * maxConcurrent {
			requests.Go(func() { f.send(admin.NewSession(viewer, "", time.Hour).Cookie(), "/status", nil) })
		}
		time.Sleep(11 * time.Second) // the pages have given up on their session checks, and fill the slots

		began := time.Now()
		if w := f.send("", "/login", url.Values{"token": {operator.Secret}}); w.Code != http.StatusSeeOther {
			t.Errorf("login: status = %d, want 303", w.Code)
		}
		requests.Go(func() {
			w := f.send(s.Cookie(), "/logout", url.Values{"csrf": {s.CSRF()}})
			if page := f.send("", w.Header().Get("Location"), nil).Body.String(); !strings.Contains(page, "logged out. The store is unavailable") {
				t.Errorf("want a note about the store in:\n%s", page)
			}
		})
		synctest.Wait()
		if w := f.send(s.Cookie(), "/status", nil); w.Code != http.StatusUnauthorized {
			t.Errorf("the ended session: status = %d, want 401", w.Code)
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the requests waited %v for the store", waited)
		}
	})
}

func TestUsedLinkOpensTheDashboardOnlyWithASession(t *testing.T) {
	f := newFixture(t)
	target := "/login?ticket=" + f.ticket(operator)
	f.send("", target, nil)
	for lifetime, want := range map[time.Duration]int{time.Hour: http.StatusSeeOther, -time.Second: http.StatusUnauthorized} {
		w := f.send(admin.NewSession(viewer, "", lifetime).Cookie(), target, nil)
		if cookie := w.Header().Get("Set-Cookie"); w.Code != want || cookie != "" {
			t.Errorf("with a session for %v: got %d and the cookie %q, want %d and none", lifetime, w.Code, cookie, want)
		}
	}
}

func TestTokenOfAReplacedSessionOnlyLogsOut(t *testing.T) {
	f, first := newFixture(t), admin.NewSession(viewer, "", time.Hour)
	login := f.send(first.Cookie(), "/login", url.Values{"token": {operator.Secret}})
	second, err := http.ParseSetCookie(login.Header().Get("Set-Cookie"))
	if err != nil {
		t.Fatal(err)
	}
	if got := f.send(first.Cookie(), "/audit", nil).Code; got != http.StatusUnauthorized {
		t.Errorf("the replaced session: status = %d, want 401", got)
	}
	for _, c := range []struct {
		path, csrf string
		want       int
	}{{"/decide", first.CSRF(), 403}, {"/logout", "", 403}, {"/logout", first.CSRF(), 303}} {
		if got := f.send(second.Value, c.path, url.Values{"csrf": {c.csrf}}).Code; got != c.want {
			t.Errorf("%s with the CSRF token %q: status = %d, want %d", c.path, c.csrf, got, c.want)
		}
	}
}
