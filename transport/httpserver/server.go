package httpserver

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/transport/connlimit"
)

// There is no overall request timeout, because pass-through traffic may stream for hours.
const (
	// headerTimeout limits both the wait for a new connection's first byte and the time to
	// receive a request's headers.
	headerTimeout  = 10 * time.Second
	maxHeaderBytes = 64 << 10
	// idleTimeout is longer than that of load balancers (Google's is 10 minutes), so that
	// they close idle connections first. Otherwise a request could race with our close and
	// be lost.
	idleTimeout = 11 * time.Minute
)

// An Implementation selects the code that parses requests and writes responses.
// Connection limits, timeouts and shutdown work the same way with both.
type Implementation string

const (
	// Builtin serves common, well-formed HTTP/1.1 requests in this package. It passes all
	// others, such as chunked uploads and protocol upgrades, to net/http.
	Builtin Implementation = "builtin"
	// Standard passes every connection to net/http as soon as its first bytes arrive.
	Standard Implementation = "standard"
)

// Options configures a Server.
type Options struct {
	Handler http.Handler
	// MaxConnections limits the number of open connections. See [connlimit.Listener].
	MaxConnections int
	Log            *slog.Logger
	// Implementation defaults to Builtin.
	Implementation Implementation
}

// A Server serves one listener. Its methods may be called concurrently.
type Server struct {
	handler  http.Handler
	log      *slog.Logger
	listener *connlimit.Listener
	fallback http.Server
	handover *handover

	implementation Implementation

	draining  atomic.Bool
	closeIdle atomic.Bool // CloseIdle has been called
	sweeping  atomic.Bool // a check for long-running requests is scheduled
	serving   sync.WaitGroup

	mu     sync.Mutex // guards the fields below; lock before any conn.mu
	conns  map[*conn]struct{}
	closed bool
}

// New returns a Server that owns l.
func New(l net.Listener, o Options) *Server {
	s := &Server{
		handler: o.Handler, log: o.Log, conns: map[*conn]struct{}{}, handover: newHandover(l.Addr()),
		listener: connlimit.New(l, connlimit.Options{Max: o.MaxConnections, HeaderTimeout: headerTimeout, Linger: true}),

		implementation: o.Implementation,
	}
	s.fallback = http.Server{
		Handler:           http.HandlerFunc(s.serveHandedOver),
		ConnState:         s.connState,
		ConnContext:       withConn,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
		Protocols:         new(http.Protocols),

		DisableGeneralOptionsHandler: true, // pass "OPTIONS *" to the app
	}
	s.fallback.Protocols.SetHTTP1(true)
	return s
}

// Serve accepts connections until Shutdown or Close is called. It then waits for running
// handlers, except on connections that were passed to net/http, and returns nil. If the
// listener fails, it returns the error immediately.
func (s *Server) Serve() error {
	// The only possible error is that the handover listener was closed.
	s.serving.Go(func() { _ = s.fallback.Serve(s.handover) })
	for {
		accepted, err := s.listener.Accept()
		var temporary interface{ Temporary() bool }
		switch {
		case err == nil:
			s.start(accepted.(*connlimit.Conn))
		case s.isClosed():
			s.serving.Wait()
			return nil
		case errors.As(err, &temporary) && temporary.Temporary(): // for example, out of file descriptors
			s.log.Debug("could not accept connection", "error", err)
			time.Sleep(pollInterval)
		default:
			return err
		}
	}
}

func (s *Server) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

func (s *Server) start(socket *connlimit.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		socket.Close()
		return
	}
	c := newConn(s, socket)
	s.conns[c] = struct{}{}
	s.serving.Go(func() {
		c.serve()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	})
}

// EvictStalled calls [connlimit.Listener.EvictStalled].
func (s *Server) EvictStalled() bool { return s.listener.EvictStalled() }

// Drain makes each connection close after its next response. This leaves few idle
// connections for Shutdown to close, and so few chances to lose a request that is already on
// its way.
func (s *Server) Drain() { s.draining.Store(true) }

// CloseIdle closes the connections that are between requests, now and whenever one becomes
// idle. New connections are still accepted, and can carry one request. Call Drain first.
func (s *Server) CloseIdle() {
	s.closeIdle.Store(true)
	s.fallback.SetKeepAlivesEnabled(false)
	s.each(func(c *conn) {
		if c.used.Load() {
			c.closeIfIdle()
		}
	})
}

const pollInterval = 10 * time.Millisecond

// Shutdown stops accepting connections, closes idle ones and waits for the rest. If ctx ends
// first, it returns the context's error. Handlers must close upgraded connections
// themselves.
func (s *Server) Shutdown(ctx context.Context) error {
	if err := s.closeListener(); err != nil {
		return err
	}
	s.each((*conn).closeIfIdle)
	if err := s.fallback.Shutdown(ctx); err != nil {
		return err
	}
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for s.each((*conn).closeIfIdle) > 0 {
		select {
		case <-poll.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Close immediately closes the listener and all connections except upgraded ones.
func (s *Server) Close() error {
	err := s.closeListener()
	s.listener.StopLingering()
	s.each(func(c *conn) {
		c.cancel()
		c.socket.Close()
	})
	return errors.Join(err, s.fallback.Close())
}

func (s *Server) closeListener() error {
	s.Drain()
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	return s.listener.Close()
}

// each calls f for every connection that has not been handed over to net/http, and returns
// their number.
func (s *Server) each(f func(*conn)) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		f(c)
	}
	return len(s.conns)
}
