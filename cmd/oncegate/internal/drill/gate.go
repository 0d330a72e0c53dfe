package drill

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/lock"
	"oncegate/lock/memlock"
	"oncegate/proxy"
	"oncegate/queue/inbox"
	"oncegate/telemetry"
)

// A server serves on a free port of the loopback interface.
type server struct {
	addr   string
	http   *http.Server
	served chan error
}

func serve(h http.Handler) (server, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return server{}, err
	}
	s := server{l.Addr().String(), &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}, make(chan error, 1)}
	go func() { s.served <- s.http.Serve(l) }()
	return s, nil
}

func (s server) stop() error {
	err := s.http.Close()
	if ended := <-s.served; !errors.Is(ended, http.ErrServerClosed) {
		return ended
	}
	return err
}

// A gate is an in-process oncegate with one route and an in-memory store. Each failure
// scenario gets a new one, so that locks and retries from earlier scenarios cannot affect
// it.
type gate struct {
	server
	tel     *telemetry.Telemetry
	store   inbox.Store
	inbox   *inbox.Inbox
	claims  *lock.Gate
	engine  *engine.Engine
	handler *proxy.Handler
}

// longestRun returns how long to wait for the app. It exceeds app_limit so that the drill
// can detect a limit that is too short.
func longestRun(r *config.Route) time.Duration {
	return max(r.AppLimit, r.UpstreamTimeout) + time.Minute
}

func startGate(ctx context.Context, c *config.Config, r *config.Route, relay string) (g *gate, err error) {
	route, own := *r, *c
	route.Mode, route.Upstream = config.ModeEnforce, config.Upstream{Scheme: "http", Address: relay}
	route.AppLimit, route.UpstreamTimeout = 0, longestRun(r)
	route.Inbox.Schedule, route.Inbox.Interval = shortSchedule(r.Inbox.Schedule), 0
	if r.Ordering != nil {
		undelayed := *r.Ordering
		undelayed.Delay, undelayed.Delays, route.Ordering = nil, nil, &undelayed
	}
	own.Routes, own.Upstream = []*config.Route{&route}, config.Upstream{}
	own.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} // the drill acts as the web server in front

	g = &gate{store: memlock.New()}
	log := slog.New(slog.DiscardHandler)
	if g.tel, err = telemetry.New(ctx, telemetry.Options{Log: log}); err != nil {
		return nil, err
	}
	g.claims = lock.NewGate(g.store, lock.Options{StoreTimeout: c.StoreTimeout})
	g.inbox = inbox.New(inbox.Options{Gate: g.claims, Store: g.store, Namespace: c.Namespace, Log: log})
	g.engine, err = engine.New(engine.Options{Config: &own, Gate: g.claims, Inbox: g.inbox, Telemetry: g.tel, Log: log, Scan: true})
	if err == nil {
		g.inbox.Attach(g.engine)
		g.handler = proxy.New(proxy.Options{Engine: g.engine, Log: log})
		g.server, err = serve(g.handler)
	}
	if err != nil {
		return nil, errors.Join(err, g.endAttempts(ctx), g.tel.Shutdown(ctx))
	}
	g.inbox.Start()
	return g, nil
}

func (g *gate) endAttempts(ctx context.Context) error {
	g.inbox.Stop()
	defer g.inbox.Wait()
	return g.claims.Close(ctx)
}

func (g *gate) close(ctx context.Context) error {
	err := errors.Join(g.stop(), g.endAttempts(ctx))
	g.handler.Close()
	return errors.Join(err, g.engine.Close(), g.tel.Shutdown(ctx))
}
