// Package dashboard implements the web interface for operators. It gets its data from an
// admin.Service, each route's state from package health, and most of its wording from
// package display.
//
// # Screens
//
// A screen consists of a function that returns a view, and a template. Screens are rendered
// on the server and work without JavaScript. A small script adds live updates
// and a "select all" checkbox. No external resources are loaded. navigation.go groups the
// screens under four tabs.
//
// A page rejects a field that it does not read. Add a new field to pageFields in fields.go.
//
// # Actions
//
// A confirmation is a GET, and a POST that may change something always redirects to its result, so
// a reload sends nothing. results.go keeps the results in memory.
//
// # Security
//
// Logging in with a token creates a session in an HttpOnly, SameSite cookie. Every change is
// a same-origin POST with a CSRF token. Keys, tags, bodies and reasons are untrusted.
// Templates escape them, invisible and bidirectional control characters are replaced, and
// the content security policy forbids inline scripts and styles.
//
// # Load on the store
//
// Screens use indexed queries, and other searches scan a limited number of entries per page.
// Slow screens refresh less often, and browsers that show the same screen share one query.
// Every open page also asks for the health on its own schedule; see watch.go.
package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"oncegate/admin"
)

// Options configure the dashboard. All fields are required.
type Options struct {
	Service *admin.Service
	// Tokens returns the currently valid tokens.
	Tokens   func() []admin.Token
	Sessions *admin.SessionManager
	// WrongToken is called with the client's address after a login with an invalid token.
	WrongToken func(remote string)
	Log        *slog.Logger
}

type handler struct {
	Options
	// These semaphores limit concurrent requests. They are separate, so that slow actions cannot
	// stop pages from loading, and slow pages cannot hide a change in health.
	readSlots, writeSlots, watchSlots chan struct{}
	cache                             viewCache
	results                           *results
}

// A Dashboard is the web interface's HTTP handler.
type Dashboard struct {
	http.Handler
	results *results
}

// Shutdown stops the running decisions before their next event, and waits for them until ctx ends.
func (d *Dashboard) Shutdown(ctx context.Context) error { return d.results.shutDown(ctx) }

const (
	maxConcurrent = 8
	maxForm       = 1 << 20
	readTimeout   = time.Minute
	// decisionTimeout limits requests that make changes. It is long because erasing may have to scan
	// the store.
	decisionTimeout = 30 * time.Minute

	securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
)

// An access level states what a request needs in order to open a dashboard page.
type access int

const (
	public      access = iota
	leaving            // a session, which is not checked against the store
	loggedIn           // a session; works while the store is down
	readAccess         // a session and a working store
	watching           // the same, for the script's checks of the health
	writeAccess        // also a token that is not read-only
)

// A visit is one HTTP request to the dashboard, with its response writer and login session.
type visit struct {
	*http.Request
	w       http.ResponseWriter
	session *admin.Session // nil before a login
	began   time.Time
}

func (v *visit) who() string { return v.session.Token.Who(v.session.Person) }

// A screen is the handler of one dashboard page. It returns the data to render, or nil if it
// has written the response itself, as for a redirect.
type screen func(context.Context, *visit) (*view, error)

// New returns a Dashboard. The caller must call [Dashboard.Shutdown] after it stops serving requests.
func New(o Options) *Dashboard {
	h := &handler{
		Options: o, readSlots: make(chan struct{}, maxConcurrent), writeSlots: make(chan struct{}, maxConcurrent),
		watchSlots: make(chan struct{}, maxConcurrent), results: &results{},
	}
	mux := http.NewServeMux()
	on := func(pattern string, a access, s screen) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { h.serve(w, r, a, s) })
	}
	on("GET /login", public, h.loginForm)
	on("POST /login", public, h.login)
	on("POST /logout", leaving, h.logout)
	on("GET /status", loggedIn, h.status)
	on("GET /health", watching, h.watch)
	on("GET /{$}", readAccess, h.overview)
	on("GET /waiting", readAccess, h.waiting)
	on("GET /events", readAccess, h.events)
	on("GET /event", readAccess, h.event)
	on("GET /routes", readAccess, h.routes)
	on("GET /inbox", readAccess, h.inbox)
	on("GET /queues", readAccess, h.queues)
	on("GET /rejected", readAccess, h.rejected)
	on("GET /audit", readAccess, h.audit)
	on("GET /result", loggedIn, h.result)
	on("GET /preview", writeAccess, h.preview)
	on("POST /decide", writeAccess, h.decide)
	on("POST /stop", writeAccess, h.stop)
	on("POST /control", writeAccess, h.control)
	on("/", loggedIn, func(context.Context, *visit) (*view, error) {
		return notice(http.StatusNotFound, "Page not found", "Use the tabs to open another screen."), nil
	})
	mux.HandleFunc("GET /assets/{name}", serveAsset)
	return &Dashboard{http.NewCrossOriginProtection().Handler(mux), h.results}
}

func (h *handler) serve(w http.ResponseWriter, r *http.Request, a access, s screen) {
	w.Header().Set("Content-Security-Policy", securityPolicy)
	w.Header().Set("Referrer-Policy", "same-origin")
	w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	w.Header().Set("Cache-Control", "no-store")
	limit, slots := readTimeout, h.readSlots
	switch a {
	case writeAccess:
		limit, slots = decisionTimeout, h.writeSlots
	case watching:
		slots = h.watchSlots
	}
	// Ignore the error: if the connection does not support deadlines, the context below
	// still limits the work.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(limit + readTimeout))
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()
	v := &visit{Request: r, w: w, began: time.Now()}
	shown, err := h.admit(ctx, v, a)
	denied := shown != nil // and a reload would be denied too
	switch {
	case denied, err != nil:
	case a == public, a == leaving:
		// Pages that wait for a stalled store can fill all slots, and must not delay a login or logout.
		shown, err = s(ctx, v)
	default:
		shown, err = h.cache.through(ctx, v, s.within(slots))
	}
	if a == writeAccess && r.Method == http.MethodPost && !denied {
		h.redirectToResult(v, shown, err)
		return
	}
	if err != nil {
		shown = h.failed(ctx, v, err)
	}
	if shown != nil {
		h.render(v, shown)
	}
}

// within returns a handler that runs s while holding one slot of the semaphore slots. The
// handler waits for a free slot until its context is done.
func (s screen) within(slots chan struct{}) screen {
	return func(ctx context.Context, v *visit) (*view, error) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			shown, err := s(ctx, v)
			if err == nil && shown != nil && shown.Live {
				// Screens that refresh automatically may run a health check, which reports an
				// expired ctx as a store outage. Return ctx's error, if any, instead of
				// showing that false outage.
				err = ctx.Err()
			}
			return shown, err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (h *handler) failed(ctx context.Context, v *visit, err error) *view {
	switch f := admin.FailureOf(err); {
	case f.Status == http.StatusServiceUnavailable, errors.Is(ctx.Err(), context.DeadlineExceeded):
		return h.storeFailure(v, err)
	case errors.Is(err, admin.ErrNotFound):
		return notice(f.Status, "No such event", "The event is not in the store or the delivery log. It may have expired.")
	case f.Status == http.StatusInternalServerError && v.Context().Err() == nil:
		h.Log.Warn("dashboard request failed", "error", err)
		fallthrough
	default:
		return notice(f.Status, "The request failed", err.Error())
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

// link builds a URL from a path and name-value pairs. It omits empty values.
func link(path string, pairs ...string) string { return relink(path, url.Values{}, pairs...) }

// relink builds a URL from path and the query values in form, overridden by the given
// name-value pairs. An empty value removes its parameter.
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
