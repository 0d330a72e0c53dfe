package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/proxy/internal/passthrough"
	"oncegate/proxy/internal/problem"
	"oncegate/proxy/internal/witnesspool"
	"oncegate/proxy/probe"
	"oncegate/queue/inbox"
	"oncegate/telemetry"
	"oncegate/transport/clientconn"
	"oncegate/transport/forward"
	"oncegate/transport/inflight"
)

// Options is what a Handler works with. All of it stays the caller's.
type Options struct {
	Config    *config.Config
	Gate      *lock.Gate
	Telemetry *telemetry.Telemetry
	Log       *slog.Logger
	// Inbox is told how to deliver what is stored. Nil: this process delivers none of it.
	Inbox *inbox.Inbox
	// Connections are as many as the server has at a time. 0: not bounded.
	Connections int
	// Relieve closes a connection whose client keeps its request or its answer
	// waiting, and reports whether there was one. Nil: there never is.
	Relieve func() bool
	// SocketBuffer bounds what waits in a socket to an app, in bytes. 0: the
	// kernel's own choice.
	SocketBuffer int
}

// A Handler serves the public listener: routes through the Gate, all else
// passed on. It is safe for concurrent use.
type Handler struct {
	gate        *lock.Gate
	tel         *telemetry.Telemetry
	log         *slog.Logger
	inbox       *inbox.Inbox
	limiter     inflight.Limiter
	workers     inflight.Limiter // the inbox's, so that a backlog takes no room from senders
	disk        forward.Disk
	seen        sightings
	submissions submissions
	pageTurns   passthrough.PageTurns
	strangers   inflight.Strangers
	deliveries  sync.WaitGroup

	// bodyTime bounds how long a sender may take to send a delivery's body,
	// answerTime how long it may take nothing of its answer, and pageTime how long
	// any other client may.
	bodyTime, answerTime, pageTime time.Duration
	socketBuffer                   int

	// shutdown is over when what goes on without a claim is to be cut.
	shutdown context.Context
	cut      context.CancelFunc

	// A request takes the table once and keeps to it.
	table atomic.Pointer[table]

	mu        sync.Mutex // guards what follows; held while a table is made
	apps      map[config.Upstream]*upstream
	witnesses witnesspool.Pool
}

// An upstream is one app, with the two ways to it.
type upstream struct {
	app   forward.App
	pages *passthrough.ReverseProxy
	hop   bool // it sees oncegate as its peer
}

// New returns a Handler. It connects to nothing yet.
func New(o Options) (*Handler, error) {
	h := &Handler{
		gate: o.Gate, inbox: o.Inbox, tel: o.Telemetry, log: o.Log,
		bodyTime: 30 * time.Second, answerTime: 30 * time.Second, pageTime: 2 * time.Minute,
		apps: make(map[config.Upstream]*upstream), socketBuffer: o.SocketBuffer,
		pageTurns: passthrough.PageTurns{Gate: o.Gate, Telemetry: o.Telemetry},
	}
	h.strangers.Admit(o.Connections, o.Relieve)
	h.shutdown, h.cut = context.WithCancel(context.Background())
	return h, h.Reload(o.Config)
}

// Reload makes the Handler serve by another configuration, as a whole: requests
// that have begun keep to theirs. With an error nothing has changed.
func (h *Handler) Reload(c *config.Config) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := &table{config: c, scopes: map[string]*inbox.Scope{}}
	if c.Upstream != (config.Upstream{}) {
		up, err := h.upstream(c.Upstream)
		if err != nil {
			return err
		}
		t.pages = up.pages
	}
	for _, r := range c.Routes {
		ready, err := h.prepare(t, r)
		if err != nil {
			return fmt.Errorf("route %s: %w", r.Name, err)
		}
		t.routes.Add(patternOf(c, r), ready)
	}
	for _, q := range c.Queues {
		ready, err := h.prepare(t, q.Route)
		if err != nil {
			return fmt.Errorf("queue %s: %w", q.Name, err)
		}
		ready.queue, t.queues = q, append(t.queues, ready)
	}
	need := needsOf(c)
	t.closed = need.Claims
	h.limiter.Limit(c.MaxInFlight, c.MaxInFlightBytes, need)
	h.workers.Limit(math.MaxInt32, c.MaxInFlightBytes, inflight.Needs{Claims: true}) // concurrency bounds their number
	h.disk.Limit(c.ClientBodyTempPath, c.ClientBodyTempSize, freeBesideBodies)
	h.tel.SetRoutes(telemetryUpstream(c.Upstream), telemetryRoutes(c))
	h.tel.SetOrder(orderNames(c))
	h.table.Store(t)
	h.inbox.SetScopes(t.scopes)
	return nil
}

const (
	// mostSpooled bounds a body that has to be here whole before the app is asked,
	// where nothing is said of that.
	mostSpooled = 256 << 20
	// freeBesideBodies is how much of their disk they leave to claims and evidence,
	// which may lie there too.
	freeBesideBodies = 128 << 20
)

// upstream returns the app at u. Apps outlive the configuration that named
// them, since requests do; there are as many as addresses were ever named.
func (h *Handler) upstream(u config.Upstream) (*upstream, error) {
	if up, ok := h.apps[u]; ok {
		return up, nil
	}
	app, err := forward.New(forward.Upstream{
		Scheme: u.Scheme, Address: u.Address, Host: u.Host, Root: u.Root, IdleTimeout: u.IdleTimeout,
	}, forward.Options{Log: h.log, Room: &h.limiter, Disk: &h.disk, SocketBuffer: h.socketBuffer})
	if err != nil {
		return nil, err
	}
	o := passthrough.Options{Report: h.exchangeFailed, Hop: u.Scheme != "fcgi"}
	if !o.Hop {
		o.MaxBody = mostSpooled
	}
	up := &upstream{app: app, pages: passthrough.New(passthrough.Timed(h.tel, app), o), hop: o.Hop}
	h.apps[u] = up
	return up, nil
}

// ServeHTTP serves a request by the table that stands when it comes.
func (h *Handler) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	defer clientconn.Recover(h.log, w, req)
	t := h.table.Load()
	r, ok, err := t.routeOf(req)
	switch {
	case err != nil:
		passthrough.Refuse(w, err)
	case probe.IsPing(req):
		probe.Pong(w)
	case !ok:
		h.passThrough(w, req, t, t.pages)
	case r.Mode == config.ModeOff:
		h.passThrough(w, req, t, r.pages)
	case probe.Is(req):
		probe.Answer(w, req, r.namespace, r.Route)
	case !delivers(r.Route, headOf(req)):
		// Through an upgraded connection deliveries could walk past their route.
		req.Header.Del("Upgrade")
		h.passThrough(w, req, t, r.pages)
	default:
		h.serveRoute(w, req, t, r)
	}
}

// passThrough passes a request on that is no delivery.
func (h *Handler) passThrough(w http.ResponseWriter, req *http.Request, t *table, to *passthrough.ReverseProxy) {
	ctx, span := h.tel.StartServer(req.Context(), req, "")
	writer := clientconn.NewDeadlineWriter(w, h.pageTime)
	defer writer.Renew()
	answer := &passthrough.StatusWriter{ResponseWriter: writer, Final: !req.ProtoAtLeast(1, 1)}
	defer func() { span.End(ctx, answer.Status, answer.Class) }()
	if to == nil {
		passthrough.Refuse(answer, errNoUpstream)
		return
	}
	if !h.strangers.Enter(ctx) {
		passthrough.Refuse(answer, inflight.ErrOverload)
		return
	}
	defer h.strangers.Leave()
	answer.Turn = h.pageTurns.Await(req, t.config)
	defer answer.Turn.End()
	if h.tel.Tracing() {
		req = req.WithContext(ctx)
	}
	paced := clientconn.NewPacedBody(writer, req, to.Pace(t.config))
	defer paced.End()
	body, err := t.routes.Guard(lookedUp(req, req.RequestURI), req.Body, enforced)
	if err != nil {
		passthrough.Refuse(answer, fmt.Errorf("%w: %w", problem.ErrTarget, err))
		return
	}
	req.Body = body
	to.Serve(answer, req, t.config, paced)
}

// enforced reports whether there must be no way round a route.
func enforced(r *route) bool {
	return r.Mode == config.ModeEnforce && (r.DoubleSubmit == nil || r.Verifier != nil)
}

var errNoUpstream = &forward.Error{Kind: forward.Unreached, Err: errors.New("no upstream is configured for this path")}

// exchangeFailed tells of an exchange with the app that failed on pass-through.
func (h *Handler) exchangeFailed(req *http.Request, err error) {
	h.log.Warn("the app gave no complete answer", "method", methodOf(req.Method), "error", err.Error())
}

func methodOf(m string) string {
	switch m {
	case "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS":
		return m
	}
	return "_OTHER"
}

// InFlight returns how many deliveries are in flight, and the bytes of their bodies.
func (h *Handler) InFlight() (deliveries, bytes int64) {
	all, _ := h.limiter.InFlight()
	return all.Deliveries, all.Bytes
}

// Unread returns how many of those in flight are still being read and verified, and
// their bytes.
func (h *Handler) Unread() (deliveries, bytes int64) {
	_, unread := h.limiter.InFlight()
	return unread.Deliveries, unread.Bytes
}

// Witnessed returns the policies, by scope, under which a witness is asked.
func (h *Handler) Witnessed() map[string]*lock.Policy {
	policies := map[string]*lock.Policy{}
	t := h.table.Load()
	for _, r := range slices.Concat(t.routes.All(), t.queues) {
		if r.policy.Witness != nil {
			policies[r.Scope] = r.policy
		}
	}
	return policies
}

// Cut ends what nobody else ends when the time to drain is over: upgraded
// connections, and deliveries that were forwarded without a claim. Attempts are
// the Gate's to cut.
func (h *Handler) Cut() {
	h.cut()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, up := range h.apps {
		up.pages.CloseTunnels()
	}
}

// Close waits for the deliveries that are still under way, and closes the
// connections to all apps. To be called when Gate and server are closed, so that
// no delivery has anything to wait for.
func (h *Handler) Close() error {
	h.Cut()
	h.deliveries.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	var errs []error
	for _, up := range h.apps {
		errs = append(errs, up.app.Close())
	}
	return errors.Join(append(errs, h.witnesses.Close())...)
}

func telemetryUpstream(u config.Upstream) telemetry.Upstream {
	return telemetry.Upstream{Scheme: u.Scheme, Address: u.Address}
}

// telemetryRoutes takes in the scopes of the claims API, which are counted as routes are.
func telemetryRoutes(c *config.Config) []telemetry.Route {
	out := make([]telemetry.Route, len(c.Routes)+len(c.Queues))
	for _, s := range c.Claims.Scopes {
		out = append(out, telemetry.Route{Name: s.Name})
	}
	for i, r := range c.RoutesAndQueues() {
		out[i] = telemetry.Route{Name: r.Name, Provider: r.Provider, Scope: r.Scope, Path: r.Path, Upstream: telemetryUpstream(r.Upstream)}
	}
	return out
}
