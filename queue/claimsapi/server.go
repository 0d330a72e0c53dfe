package claimsapi

import (
	"context"
	_ "embed"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

//go:embed openapi.json
var openAPI []byte

// Options configures a Server. All fields are required.
type Options struct {
	Config  *config.Config
	Gate    *lock.Gate
	Catalog lock.Catalog
	// StoreUp reports whether the store is available. It must not do I/O.
	StoreUp func() bool
	// Record receives outcomes for telemetry. Their Route is the scope's name.
	Record func(context.Context, *outcome.Report)
	Log    *slog.Logger
}

// A Server serves the claims API. It is safe for concurrent use, except for Reload.
type Server struct {
	o          Options
	http       *http.Server
	operations map[string]operation // by method and path
	table      atomic.Pointer[table]
	handles    handles
	holds      holds
	prunes     pruneSchedule
	// inFlight counts the attempts that are renewed for connected clients, plus the begin
	// and peek items that are being served.
	inFlight  atomic.Int64
	items     atomic.Int64        // array items being served
	bodies    *semaphore.Weighted // bytes of large request bodies
	responses *semaphore.Weighted // bytes of large stored responses being sent
	conns     sync.WaitGroup

	stopping context.Context
	stop     context.CancelFunc
	draining context.Context // canceled when shutdown stops waiting for calls
	endDrain context.CancelFunc
}

// Connection limits. There is no idle timeout, because a connection may keep a claim alive
// for hours.
const (
	transferTime = 10 * time.Second // to read a request, and to write a response
	headBytes    = 8 << 10
	// idleConnections is the number of connections allowed beyond Config.MaxInFlight. Workers
	// stay connected between jobs.
	idleConnections = 1024
)

// New returns a Server. Close it before closing its Gate.
func New(o Options) *Server {
	s := &Server{o: o, bodies: semaphore.NewWeighted(largeBodies), responses: semaphore.NewWeighted(largeResponses)}
	s.handles.gate = o.Gate
	s.handles.namespace = o.Config.Namespace
	s.holds.byID = map[holdID]*hold{}
	s.holds.locked = map[holdID]chan struct{}{}
	s.prunes.last = map[string]time.Time{}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.draining, s.endDrain = context.WithCancel(context.Background())

	s.operations = map[string]operation{
		"POST /v1/begin":       endpoint(s, s.begin),
		"POST /v1/renew":       endpoint(s, s.renew),
		"POST /v1/settle":      endpoint(s, s.settle),
		"POST /v1/peek":        endpoint(s, s.peek),
		"POST /v1/unclaimed":   endpoint(s, s.unclaimed),
		"GET /v1/status":       s.status,
		"GET /v1/openapi.json": func(w http.ResponseWriter, _ *call) { write(w, http.StatusOK, openAPI) },
	}
	s.http = &http.Server{
		Handler: http.HandlerFunc(s.admit), ReadTimeout: transferTime, IdleTimeout: -1, MaxHeaderBytes: headBytes,
		DisableGeneralOptionsHandler: true,

		ConnContext: withPeer, ConnState: s.connChanged,
		ErrorLog: slog.NewLogLogger(o.Log.Handler(), slog.LevelWarn),
	}
	s.Reload(o.Config)
	return s
}

// Serve serves a listener until Close, and then returns nil.
func (s *Server) Serve(l net.Listener) error {
	if err := s.http.Serve(newPeerListener(l, s.o.Config.MaxInFlight+idleConnections)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (s *Server) connChanged(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		s.conns.Add(1)
	case http.StateClosed:
		s.disconnected(conn.(*peer))
		s.conns.Done()
	}
}

// InFlight returns the number of claims that are being requested or are tied to a
// connection.
func (s *Server) InFlight() int64 { return s.inFlight.Load() }

// Close stops the server. It cancels waits and lets current calls finish until ctx is done.
// It does not wait for running jobs, whose clients can settle them after the restart.
func (s *Server) Close(ctx context.Context) error {
	s.stop()
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = s.http.Close()
	}
	s.endDrain()
	s.conns.Wait()
	return err
}
