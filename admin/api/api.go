// Package api implements the admin listener, which serves the JSON API under /v1 and the
// dashboard at all other paths. It also contains the API's [Client].
//
//	server := api.New(api.Options{Service: service, Tokens: tokens, Rejected: samples, Log: log})
//	err := server.Serve(listener)
//
// GET /v1/openapi.json describes all endpoints. Errors are RFC 9457 problem documents.
//
// # Security
//
// Every API request needs a bearer token, which identifies the operator and may be
// read-only. The API does not accept cookies or cross-origin requests. To prevent DNS
// rebinding, the Host header must be an IP address, localhost or a configured name.
//
// The number of requests is limited, independently of webhook traffic. So are their size and
// duration, except for a bulk retry.
package api

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"

	"oncegate/admin"
	"oncegate/admin/dashboard"
	"oncegate/telemetry/deliverylog"
)

//go:embed openapi.json
var openAPI []byte

// Options configure a Server.
type Options struct {
	Service *admin.Service
	// Tokens returns the currently valid tokens.
	Tokens func() []admin.Token
	// Rejected returns samples of the deliveries that this replica rejected.
	Rejected func() []deliverylog.RejectionSample
	// Hosts lists extra names, in lower case, that are allowed in the Host header. IP
	// addresses, localhost and the host of the admin_url setting are always allowed.
	Hosts []string
	// StateDir is the directory in which the dashboard's logouts survive a restart.
	StateDir string
	Log      *slog.Logger
}

// A Server serves the admin API and the dashboard. It is safe for concurrent use.
type Server struct {
	o         Options
	http      http.Server
	mux       http.ServeMux
	slots     chan struct{}
	sessions  *admin.SessionManager
	dashboard *dashboard.Dashboard
	// stopping ends when Shutdown is called.
	stopping context.Context
	// lastTokenWarning is when an invalid token was last logged, in Unix seconds.
	lastTokenWarning atomic.Int64
}

const (
	maxConnections = 256
	maxConcurrent  = 16
	maxBody        = 1 << 20
	queryTimeout   = time.Minute
	// responseTimeout is the time for writing a response after the work has timed out.
	responseTimeout = 10 * time.Second
	// decisionTimeout limits requests that make changes. It is long because an operator's
	// retry sends stored requests to the app and waits for each response.
	decisionTimeout = 30 * time.Minute
)

// apiHeader is set on every response. It lets a Client detect that it was given the address
// of another server, such as the app.
const apiHeader = "Oncegate-Api"

// New returns a server.
func New(o Options) *Server {
	s := &Server{o: o, slots: make(chan struct{}, maxConcurrent)}
	s.sessions = admin.NewSessionManager(admin.SessionOptions{Tokens: o.Tokens, Shared: o.Service.Shared(), StateDir: o.StateDir, Log: o.Log})
	mux := &s.mux
	for i, e := range s.endpoints(&input{}) {
		mux.HandleFunc(e.method+" "+e.path, func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, i) })
	}
	mux.HandleFunc("/v1/", func(w http.ResponseWriter, r *http.Request) {
		if _, ok := s.authenticate(w, r); ok {
			problem(w, http.StatusNotFound, "not_found", "No such endpoint. See /v1/openapi.json for the list of endpoints.")
		}
	})
	s.dashboard = dashboard.New(dashboard.Options{Service: o.Service, Tokens: o.Tokens, Sessions: s.sessions, WrongToken: s.wrongToken, Log: o.Log})
	mux.Handle("/", s.dashboard)
	s.http = http.Server{
		Handler:           s,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       15 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
	}
	var stop context.CancelFunc
	s.stopping, stop = context.WithCancel(context.Background())
	s.http.RegisterOnShutdown(stop)
	return s
}

// Serve accepts connections on l, and saves the logouts and the ends of retries that the store
// lacks. It returns nil after Shutdown.
func (s *Server) Serve(l net.Listener) error {
	ctx, stop := context.WithCancel(context.Background())
	var sharing sync.WaitGroup
	sharing.Go(func() { s.sessions.Run(ctx) })
	sharing.Go(func() { s.o.Service.SaveRetryEnds(ctx) })
	defer sharing.Wait()
	defer stop()
	if err := s.http.Serve(netutil.LimitListener(l, maxConnections)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Shutdown waits for active requests and the dashboard's decisions until ctx is done, and then closes
// the connections.
func (s *Server) Shutdown(ctx context.Context) error {
	if err := errors.Join(s.http.Shutdown(ctx), s.dashboard.Shutdown(ctx)); err != nil {
		return errors.Join(err, s.http.Close())
	}
	return nil
}

// ServeHTTP checks the Host header and routes the request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set(apiHeader, "v1")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if !s.allowedHost(r.Host) {
		problem(w, http.StatusMisdirectedRequest, "host", "The Host header is not an IP address or a known name. Set admin_url to allow this name.")
		return
	}
	s.mux.ServeHTTP(w, r)
}

// serve authorizes a request and handles it with the endpoint at index i of
// [Server.endpoints].
func (s *Server) serve(w http.ResponseWriter, r *http.Request, i int) {
	who, ok := s.authenticate(w, r)
	if !ok {
		return
	}
	in := &input{token: who}
	e := s.endpoints(in)[i]
	if e.writes && who.ReadOnly {
		s.o.Log.Warn("rejected a change from a read-only token", "token", who.Name)
		problem(w, http.StatusForbidden, "read_only", "This token is read-only.")
		return
	}
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	default:
		w.Header().Set("Retry-After", "1")
		problem(w, http.StatusServiceUnavailable, "overload", "Too many concurrent requests. Try again shortly.")
		return
	}
	err := in.read(r, e.parameters)
	switch {
	case err != nil:
	case e.stream != nil:
		err = e.stream(w, r)
	default:
		err = e.respond(w, r)
	}
	if err != nil {
		s.fail(w, err)
	}
}

// respond reads the request's body, and writes the endpoint's result unless it returns an error.
func (e *endpoint) respond(w http.ResponseWriter, r *http.Request) error {
	limit := queryTimeout
	if e.writes {
		limit = decisionTimeout
	}
	// Ignore the error: if the connection does not support deadlines, the context below
	// still limits the work. The deadline is later, to leave time to report a timeout.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(limit + responseTimeout))
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()
	if err := readBody(r, e.body); err != nil {
		return err
	}
	result, err := e.do(ctx)
	if err == nil {
		writeJSON(w, http.StatusOK, "application/json", result)
	}
	return err
}

// authenticate checks a request's origin and token. If it returns false, it has written an
// error response.
func (s *Server) authenticate(w http.ResponseWriter, r *http.Request) (admin.Token, bool) {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "none" && site != "same-origin" {
		problem(w, http.StatusForbidden, "origin", "Cross-origin requests are not allowed.")
		return admin.Token{}, false
	}
	scheme, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	who, ok := admin.LookupToken(s.o.Tokens(), secret)
	if !strings.EqualFold(scheme, "Bearer") || !ok {
		if secret != "" {
			s.wrongToken(r.RemoteAddr)
		}
		w.Header().Set("WWW-Authenticate", `Bearer realm="oncegate"`)
		problem(w, http.StatusUnauthorized, "token", "Send a valid token as Authorization: Bearer TOKEN. The default token is in admin.token in the state directory.")
		return admin.Token{}, false
	}
	return who, true
}

// wrongToken logs that the client at the address remote sent an invalid token. It logs at
// most once per second across all clients.
func (s *Server) wrongToken(remote string) {
	now := time.Now().Unix()
	if last := s.lastTokenWarning.Load(); last != now && s.lastTokenWarning.CompareAndSwap(last, now) {
		s.o.Log.Warn("invalid admin token", "remote", remote)
	}
}

// allowedHost reports whether a Host header names localhost, an IP address, one of
// Options.Hosts or the host of admin_url. Rejecting other names prevents DNS rebinding.
func (s *Server) allowedHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.Trim(host, "[]"))
	if host == "localhost" || slices.Contains(s.o.Hosts, host) {
		return true
	}
	if u := s.o.Service.Settings().AdminURL; u != nil && strings.EqualFold(u.Hostname(), host) {
		return true
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}

// fail writes err as a problem document.
func (s *Server) fail(w http.ResponseWriter, err error) {
	f := admin.FailureOf(err)
	if f.Status >= http.StatusInternalServerError {
		s.o.Log.Warn("admin request failed", "error", err)
	}
	problem(w, f.Status, f.Code, err.Error())
}

func problem(w http.ResponseWriter, status int, code, detail string) {
	writeJSON(w, status, "application/problem+json", Problem{"about:blank", http.StatusText(status), status, detail, code})
}

func writeJSON(w http.ResponseWriter, status int, kind string, body any) {
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	// The status is already written, so a failure cannot be reported to the client.
	_ = json.NewEncoder(w).Encode(body)
}
