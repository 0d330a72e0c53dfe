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

// There is no limit on how long a request or an answer may take: what passes through may
// stream for hours.
const (
	// headTimeout is from a new connection to its first byte, and from a request's first
	// byte to the end of its head.
	headTimeout  = 10 * time.Second
	maxHeadBytes = 64 << 10
	// Longer than load balancers keep their connections (Google's: 10 minutes), so that it
	// is they that close one. The other way round, a request meets the close on its way and
	// is lost. Where slots are scarce, idle connections make room.
	idleTimeout = 11 * time.Minute
)

// An Implementation selects the code that parses requests and writes responses.
// Connection limits, timeouts and shutdown work the same way with both.
type Implementation string

const (
	// Builtin serves plain HTTP/1.1 requests in this package and passes all others to net/http.
	Builtin Implementation = "builtin"
	// Standard passes every connection to net/http as soon as its first bytes arrive.
	Standard Implementation = "standard"
)

// Options is what a Server works with.
type Options struct {
	Handler http.Handler
	// MaxConnections bounds the connections, as [connlimit.Listener] does it.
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

	draining atomic.Bool
	sweeping atomic.Bool // a sweep is due
	serving  sync.WaitGroup

	mu     sync.Mutex // guards what follows; taken before any conn.mu
	conns  map[*conn]struct{}
	closed bool
}

// New returns a Server, which takes l over.
func New(l net.Listener, o Options) *Server {
	s := &Server{
		handler: o.Handler, log: o.Log, conns: map[*conn]struct{}{}, handover: newHandover(l.Addr()),
		listener: connlimit.New(l, connlimit.Options{Max: o.MaxConnections, HeadTimeout: headTimeout, Linger: true}),

		implementation: o.Implementation,
	}
	s.fallback = http.Server{
		Handler:           http.HandlerFunc(s.serveHandedOver),
		ConnState:         s.listener.ConnState,
		ReadHeaderTimeout: headTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeadBytes,
		ErrorLog:          slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
		Protocols:         new(http.Protocols),

		DisableGeneralOptionsHandler: true, // "OPTIONS *" is the app's to answer
	}
	s.fallback.Protocols.SetHTTP1(true)
	return s
}

// Serve serves until Shutdown or Close, and returns nil when the handlers of plain requests
// have returned. An error says at once that the listener broke.
func (s *Server) Serve() error {
	// It ends with the handover, whose only error is that it was closed.
	s.serving.Go(func() { _ = s.fallback.Serve(s.handover) })
	for {
		accepted, err := s.listener.Accept()
		var passing interface{ Temporary() bool }
		switch {
		case err == nil:
			s.start(accepted.(*connlimit.Conn))
		case s.isClosed():
			s.serving.Wait()
			return nil
		case errors.As(err, &passing) && passing.Temporary(): // out of descriptors, say
			s.log.Debug("a connection could not be accepted", "error", err)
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

// EvictStalled closes a connection whose client keeps its request or its answer waiting,
// and reports whether there was one.
func (s *Server) EvictStalled() bool { return s.listener.EvictStalled() }

// Drain has each connection end with its next answer. A client that keeps connections then
// comes by a new one, or to another replica; when the time comes to close those that are
// idle, few are left on which a request may be on its way, to be lost.
func (s *Server) Drain() { s.draining.Store(true) }

const pollInterval = 10 * time.Millisecond

// Shutdown takes no more connections, closes idle ones, and waits for the others to end.
// Where ctx is over before, it returns ctx's error. Upgraded connections are their
// handlers' to end.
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

// Close closes the listener and all connections but upgraded ones, at once.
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

// each calls f with the connections that were not handed over, and counts them.
func (s *Server) each(f func(*conn)) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		f(c)
	}
	return len(s.conns)
}
