// Package dashboard is the operators' page: what waits for a person, what happened, and what
// would happen. It shows what an admin.Service says, in package wording's sentences.
//
//	handler := dashboard.New(dashboard.Options{Service: service, Tokens: tokens, WrongToken: note, Log: log})
//
// # Screens
//
// A screen is a function that returns a view, and a template of the same name. All are
// rendered here, and work without JavaScript; one small script adds local times, live
// updates and ticking. Nothing is loaded from elsewhere.
//
// # Who is kept out
//
// A token begins a session, which lies in an HttpOnly SameSite cookie. Whatever changes
// something is a POST that carries the session's CSRF token and comes from this origin.
// Keys, tags, bodies and reasons are hostile: templates escape them, characters that hide or
// turn text are replaced, and the content security policy allows nothing inline.
//
// # Cost
//
// Screens read by key or by an index; a search for what has none goes back in bounded steps.
// A screen tells its script when to ask again, and one that took long is asked for rarely.
// Screens that show the same thing share one look at the store.
package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"oncegate/admin"
	"oncegate/admin/session"
)

// Options say what New needs. All are required.
type Options struct {
	Service *admin.Service
	// Tokens returns the tokens that stand now.
	Tokens func() []session.Token
	// WrongToken is told from where a login with a wrong token came.
	WrongToken func(remote string)
	Log        *slog.Logger
}

type handler struct {
	Options
	sessions *session.Manager
	// Reruns take long, and must leave room for those who look.
	lookRoom, decisionRoom chan struct{}
	cache                  viewCache
}

const (
	maxAtOnce = 8
	maxForm   = 1 << 20
	lookTime  = time.Minute
	// A rerun takes as long as the app.
	decisionTime = 30 * time.Minute

	securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
)

// An access says what a screen requires.
type access int

const (
	anybody  access = iota
	loggedIn        // and it works while the store is away
	looking         // a session, and a store
	deciding        // and a token that is not read-only
)

// A visit is one request for a screen.
type visit struct {
	*http.Request
	w       http.ResponseWriter
	session *session.Session // nil before a login
	began   time.Time
}

func (v *visit) who() string { return v.session.Token.Who(v.session.Person) }

// A screen returns what is to be shown; nil where it has answered by itself.
type screen func(context.Context, *visit) (*view, error)

// New returns the page. Its templates are parsed when they are first needed.
func New(o Options) http.Handler {
	h := &handler{
		Options: o, lookRoom: make(chan struct{}, maxAtOnce), decisionRoom: make(chan struct{}, maxAtOnce),
		sessions: &session.Manager{Tokens: o.Tokens, Shared: o.Service.Shared(), Longest: func() time.Duration { return o.Service.Settings().AdminSession }},
	}
	mux := http.NewServeMux()
	on := func(pattern string, a access, s screen) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { h.serve(w, r, a, s) })
	}
	on("GET /login", anybody, h.loginForm)
	on("POST /login", anybody, h.login)
	on("POST /logout", loggedIn, h.logout)
	on("GET /status", loggedIn, h.status)
	on("GET /{$}", looking, h.now)
	on("GET /waiting", looking, h.waiting)
	on("GET /search", looking, h.search)
	on("GET /event", looking, h.event)
	on("GET /routes", looking, h.routes)
	on("GET /inbox", looking, h.inbox)
	on("GET /objects", looking, h.objects)
	on("GET /queues", looking, h.queues)
	on("GET /refused", looking, h.refused)
	on("POST /explain", looking, h.explain)
	on("GET /decisions", looking, h.decisions)
	on("GET /report", looking, h.report)
	on("POST /preview", deciding, h.preview)
	on("POST /decide", deciding, h.decide)
	on("POST /take", deciding, h.take)
	on("POST /control", deciding, h.control)
	on("POST /free", deciding, h.freeTurn)
	on("POST /switch", deciding, h.switchRoute)
	on("/", loggedIn, func(context.Context, *visit) (*view, error) {
		return notice(http.StatusNotFound, "There is nothing here", "The links above lead to all there is."), nil
	})
	mux.HandleFunc("GET /assets/{name}", serveAsset)
	return http.NewCrossOriginProtection().Handler(mux)
}

func (h *handler) serve(w http.ResponseWriter, r *http.Request, a access, s screen) {
	w.Header().Set("Content-Security-Policy", securityPolicy)
	w.Header().Set("Referrer-Policy", "same-origin")
	w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	w.Header().Set("Cache-Control", "no-store")
	limit, room := lookTime, h.lookRoom
	if a == deciding {
		limit, room = decisionTime, h.decisionRoom
	}
	// An error says that this connection has no deadlines.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(limit + lookTime))
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()
	v := &visit{Request: r, w: w, began: time.Now()}
	shown, err := h.admit(ctx, v, a)
	if shown == nil && err == nil {
		shown, err = h.cache.through(ctx, v, s.within(room))
	}
	if err != nil {
		shown = h.failed(v, err)
	}
	if shown != nil {
		h.render(v, shown)
	}
}

// within returns the screen, waiting for room first.
func (s screen) within(room chan struct{}) screen {
	return func(ctx context.Context, v *visit) (*view, error) {
		select {
		case room <- struct{}{}:
			defer func() { <-room }()
			return s(ctx, v)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (h *handler) failed(v *visit, err error) *view {
	switch f := admin.FailureOf(err); {
	case time.Since(v.began) >= lookTime: // the store did answer for the session
		return notice(http.StatusServiceUnavailable, "That took too long", "The store was not done in a minute. A route, a state or a time narrows a search.")
	case f.Status == http.StatusServiceUnavailable:
		return &view{Template: "away", Title: "The store is away", Status: f.Status, Live: v.Method == http.MethodGet, Data: err.Error()}
	case errors.Is(err, admin.ErrNotFound):
		return notice(f.Status, "No such event", "Neither a claim nor evidence knows it. It may be past its retention.")
	case f.Status == http.StatusInternalServerError && v.Context().Err() == nil:
		h.Log.Warn("an operator's question was not answered", "error", err)
		fallthrough
	default:
		return notice(f.Status, "That can't be done", err.Error())
	}
}

func notice(status int, title, text string) *view {
	return &view{Template: "notice", Title: title, Status: status, Data: text}
}

func (v *visit) redirect(to string) (*view, error) {
	v.w.Header().Set("Location", to)
	v.w.WriteHeader(http.StatusSeeOther)
	return nil, nil
}

// link returns a path with those of the given names and values whose value is not empty.
func link(path string, pairs ...string) string { return relink(path, url.Values{}, pairs...) }

// relink is link over the values of a form.
func relink(path string, form url.Values, pairs ...string) string {
	values := url.Values{}
	set := func(name, value string) {
		values.Del(name)
		if value != "" {
			values.Set(name, value)
		}
	}
	for name := range form {
		set(name, form.Get(name))
	}
	for i := 0; i < len(pairs); i += 2 {
		set(pairs[i], pairs[i+1])
	}
	return (&url.URL{Path: path, RawQuery: values.Encode()}).String()
}
