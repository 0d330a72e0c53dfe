package dashboard

import (
	"context"
	"crypto/hmac"
	"errors"
	"net/http"
	"strings"
	"time"

	"oncegate/admin/session"
)

const cookieName = "oncegate_session"

// admit reads a visit's session and form, and returns what is shown in the screen's place,
// if anything is.
func (h *handler) admit(ctx context.Context, v *visit, a access) (_ *view, storeErr error) {
	limit := int64(4 << 10)
	if a != anybody {
		cookie, missing := v.Cookie(cookieName)
		if missing == nil {
			v.session, storeErr = h.sessions.Check(ctx, cookie.Value)
		}
		switch {
		case v.session != nil:
			limit = maxForm
		case v.Method == http.MethodPost:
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
		return notice(http.StatusBadRequest, "That can't be read", "The form is too large, or not well formed."), nil
	case a == anybody:
		return nil, nil
	case v.Method == http.MethodPost && !hmac.Equal([]byte(v.PostForm.Get("csrf")), []byte(v.session.CSRF())):
		return notice(http.StatusForbidden, "Nothing was changed", "The form is not of this session. Go back, reload, and try again."), nil
	case a == deciding && v.session.Token.ReadOnly:
		h.Log.Warn("an operator's token that may only look was used to decide", "token", v.session.Token.Name)
		return notice(http.StatusForbidden, "Nothing was changed", "This token may look, and decide nothing."), nil
	case a == loggedIn:
		return nil, nil
	}
	return nil, storeErr
}

func loginView(next, message string) *view {
	return &view{Template: "login", Title: "Log in", Status: http.StatusUnauthorized, Data: struct{ Next, Message string }{next, message}}
}

func (h *handler) loginForm(ctx context.Context, v *visit) (*view, error) {
	if !v.Form.Has("ticket") {
		return loginView("/", ""), nil
	}
	s, err := h.sessions.Redeem(ctx, v.Form.Get("ticket"), h.Service.Settings().AdminSession)
	if errors.Is(err, session.ErrEnded) {
		return loginView("/", "This link was used, or is too old. `oncegate page` makes another."), nil
	}
	return h.begin(v, s)
}

func (h *handler) login(_ context.Context, v *visit) (*view, error) {
	token, ok := session.Whose(h.Tokens(), strings.TrimSpace(v.PostForm.Get("token")))
	if !ok {
		h.WrongToken(v.RemoteAddr)
		return loginView(v.PostForm.Get("next"), "This replica knows no such token."), nil
	}
	return h.begin(v, session.New(token, v.PostForm.Get("name"), h.Service.Settings().AdminSession))
}

func (h *handler) begin(v *visit, s *session.Session) (*view, error) {
	// The cookie outlasts the session, so that its end can be told from no login.
	h.setCookie(v, s.Cookie(), time.Until(s.Expires)+24*time.Hour)
	return v.redirect(localPath(v.PostForm.Get("next")))
}

// localPath returns a target if no browser takes it for another site's, and else the root.
func localPath(target string) string {
	odd := func(r rune) bool { return r <= ' ' || r > '~' || r == '\\' }
	if !strings.HasPrefix(target, "/") || strings.HasPrefix(target, "//") || strings.ContainsFunc(target, odd) {
		return "/"
	}
	return target
}

func (h *handler) logout(ctx context.Context, v *visit) (*view, error) {
	message := "You are logged out."
	if err := h.sessions.End(ctx, v.session); errors.Is(err, session.ErrTooMany) {
		message += " A copy of this session would still be taken: " + err.Error() + "."
	} else if err != nil && !errors.Is(err, session.ErrEnded) {
		message += " The store is away, so other replicas would take a copy of this session until it expires."
	}
	v.session = nil
	h.setCookie(v, "", -time.Second)
	return loginView("/", message), nil
}

// setCookie sets it Lax, not Strict: an alert's link has to lead into the page.
func (h *handler) setCookie(v *visit, value string, lasts time.Duration) {
	named := h.Service.Settings().AdminURL
	http.SetCookie(v.w, &http.Cookie{
		Name: cookieName, Value: value, Path: "/", MaxAge: int(lasts.Seconds()), HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: v.Header.Get("X-Forwarded-Proto") == "https" || named != nil && named.Scheme == "https" && strings.EqualFold(named.Host, v.Host),
	})
}
