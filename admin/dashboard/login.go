package dashboard

import (
	"context"
	"crypto/hmac"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"oncegate/admin"
)

const cookieName = "oncegate_session"

// cookieName returns the name of this dashboard's session cookie. Browsers share a host's cookies
// between its ports, so the name contains the port if the URL has one.
func (v *visit) cookieName() string {
	if port := (&url.URL{Host: v.Host}).Port(); port != "" {
		return cookieName + "_" + port
	}
	return cookieName
}

// admit checks that the request meets the access level a, and parses its form. If the
// request is not allowed, admit returns the login or error page to show instead. It returns
// an error if the page needs the store and the store failed during the session check.
func (h *handler) admit(ctx context.Context, v *visit, a access) (_ *view, storeErr error) {
	limit := int64(4 << 10)
	if a != public {
		cookie, missing := v.Cookie(v.cookieName())
		switch {
		case missing != nil:
		case a == leaving:
			v.session, _ = h.Sessions.CheckLocally(cookie.Value) // nil if it has ended
		default:
			v.session, storeErr = h.Sessions.Check(ctx, cookie.Value)
		}
		switch {
		case v.session != nil:
			limit = maxForm
		case a == leaving:
			return loginView("/", "Your session has already ended."), nil
		case a == writeAccess:
			return loginView("/waiting", "Your session has ended, and nothing was changed."), nil
		case cookie != nil:
			return loginView(v.URL.RequestURI(), "Your session has ended, or this replica does not know its token."), nil
		default:
			return loginView(v.URL.RequestURI(), ""), nil
		}
	}
	v.Body = http.MaxBytesReader(v.w, v.Body, limit)
	switch readable := v.ParseForm() == nil; {
	case !readable:
		return notice(http.StatusBadRequest, "Invalid form", "The form is too large or malformed."), nil
	case a != public && v.Method == http.MethodPost && !v.hasCSRF(a):
		return notice(http.StatusForbidden, "Nothing was changed", "The form belongs to another session. Go back, reload the page and try again."), nil
	case a == writeAccess && v.session.Token.ReadOnly:
		h.Log.Warn("rejected a change from a read-only token", "token", v.session.Token.Name)
		return notice(http.StatusForbidden, "Nothing was changed", "This token is read-only."), nil
	}
	if err := v.checkFields(); err != nil {
		return notice(http.StatusBadRequest, "Invalid request", err.Error()), nil
	}
	if a == loggedIn {
		return nil, nil
	}
	return nil, storeErr
}

// hasCSRF reports whether the form has a CSRF token of its session for the access level a.
func (v *visit) hasCSRF(a access) bool {
	given := []byte(v.PostForm.Get("csrf"))
	return hmac.Equal(given, []byte(v.session.CSRF())) || a == leaving && hmac.Equal(given, []byte(v.session.LogoutCSRF()))
}

// A loginPage is the template data for the login form.
type loginPage struct {
	Next    string // the path to open after the login
	Name    string
	Message string // may contain commands in backticks
}

func (p loginPage) view() *view {
	return &view{Template: "login", Title: "Log in", Status: http.StatusUnauthorized, Data: p}
}

func loginView(next, message string) *view { return loginPage{Next: next, Message: message}.view() }

func (h *handler) loginForm(ctx context.Context, v *visit) (*view, error) {
	if !v.Form.Has("ticket") {
		if cookie, err := v.Cookie(v.cookieName()); err == nil && cookie.Value != "" { // the browser has logged in again since any logout
			return loginView("/", ""), nil
		}
		return loginView("/", logoutMessages[v.Form.Get("logout")]), nil
	}
	if v.Method == http.MethodHead { // as from a link preview, which must not use up the link
		v.w.WriteHeader(http.StatusOK)
		return nil, nil
	}
	s, err := h.Sessions.Redeem(ctx, v.Form.Get("ticket"))
	if cookie, missing := v.Cookie(v.cookieName()); missing == nil && errors.Is(err, admin.ErrTicketUsed) {
		if current, _ := h.Sessions.Check(ctx, cookie.Value); current != nil { // as after a second click on the link
			return v.redirect("/")
		}
	}
	if err != nil {
		return loginView("/", linkProblem(err)+" Run `oncegate dashboard` to get a new link, or enter a token."), nil
	}
	return h.begin(ctx, v, s)
}

// linkProblem explains an error from [admin.SessionManager.Redeem].
func linkProblem(err error) string {
	switch {
	case errors.Is(err, admin.ErrTicketUsed):
		return "This link is for another replica, has expired or was already used."
	case errors.Is(err, admin.ErrTicketElsewhere):
		return "This link was issued during a store outage, so it works only on the replica that issued it, until that replica restarts."
	}
	return "This link cannot be checked, because the store is unavailable."
}

func (h *handler) login(ctx context.Context, v *visit) (*view, error) {
	name := v.PostForm.Get("name")
	token, ok := admin.LookupToken(h.Tokens(), strings.TrimSpace(v.PostForm.Get("token")))
	if !ok {
		h.WrongToken(v.RemoteAddr)
		return loginPage{Next: v.PostForm.Get("next"), Name: name, Message: "This replica does not recognize the token."}.view(), nil
	}
	return h.begin(ctx, v, admin.NewSession(token, name, admin.SessionLifetime))
}

// begin logs the browser in. It ends any earlier session, of which the browser loses the cookie.
func (h *handler) begin(ctx context.Context, v *visit, s *admin.Session) (*view, error) {
	if cookie, err := v.Cookie(v.cookieName()); err == nil {
		if earlier, err := h.Sessions.CheckLocally(cookie.Value); err == nil {
			s.FirstCSRF = earlier.LogoutCSRF()
			_ = h.Sessions.End(ctx, earlier) // a login must work during an outage, and End keeps trying
		}
	}
	// The cookie outlives the session, so that the login screen can report that the session
	// ended.
	h.setCookie(v, s.Cookie(), time.Until(s.Expires)+24*time.Hour)
	return v.redirect(localPath(v.PostForm.Get("next")))
}

// localPath prevents open redirects. It returns target if it is a path on this site, or else
// "/".
func localPath(target string) string {
	odd := func(r rune) bool { return r <= ' ' || r > '~' || r == '\\' }
	if !strings.HasPrefix(target, "/") || strings.HasPrefix(target, "//") || strings.ContainsFunc(target, odd) {
		return "/"
	}
	return target
}

// logoutMessages are the results of a logout, by the value of the login page's logout parameter.
var logoutMessages = map[string]string{
	"done":    "You are logged out.",
	"pending": "You are logged out. The store is unavailable, so other replicas accept a copy of the session cookie until it is back.",
	"unrecorded": "You are logged out, but a copy of the session cookie would still be accepted, because too many sessions " +
		"of this token have logged out. Change the token to end all of its sessions.",
}

func (h *handler) logout(ctx context.Context, v *visit) (*view, error) {
	result := "done"
	if err := h.Sessions.End(ctx, v.session); errors.Is(err, admin.ErrTooManyLogouts) {
		result = "unrecorded"
	} else if err != nil {
		result = "pending"
	}
	h.setCookie(v, "", -time.Second)
	return v.redirect(link("/login", "logout", result))
}

// setCookie sets the session cookie. It uses SameSite=Lax so that links from alerts work.
func (h *handler) setCookie(v *visit, value string, ttl time.Duration) {
	named := h.Service.Settings().AdminURL
	atSecureURL := named != nil && named.Scheme == "https" && strings.EqualFold(named.Host, v.Host)
	http.SetCookie(v.w, &http.Cookie{
		Name: v.cookieName(), Value: value, Path: "/", MaxAge: int(ttl.Seconds()), HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: v.Header.Get("X-Forwarded-Proto") == "https" || atSecureURL,
	})
}
