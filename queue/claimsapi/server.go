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

// Options say what a Server works with. All are required.
type Options struct {
	Config *config.Config
	Gate   *lock.Gate
	// StoreUp reports, from memory, whether the store takes claims.
	StoreUp func() bool
	// Record is the sink of outcomes; a scope stands in them as a route does.
	Record func(context.Context, *outcome.Outcome)
	Log    *slog.Logger
}

// A Server serves the claims API. Its methods may be called concurrently, but for Reload.
type Server struct {
	o          Options
	http       *http.Server
	operations map[string]operation // by method and path
	table      atomic.Pointer[table]
	witnesses  []*scopeWitness
	handles    handles
	holds      holds
	// inFlight counts holds, and the items of begins and peeks until they are answered.
	inFlight atomic.Int64
	items    atomic.Int64        // of arrays, while they are served
	bodies   *semaphore.Weighted // bytes of large calls
	answers  *semaphore.Weighted // bytes of large stored answers on their way out
	conns    sync.WaitGroup

	stopping context.Context
	stop     context.CancelFunc
	draining context.Context // is over when calls are answered no longer
	endDrain context.CancelFunc
}

// Bounds of connections. One that is idle has none: it may stand for a job of hours.
const (
	transferTime = 10 * time.Second // for a request, and for its answer
	headBytes    = 8 << 10
	// idleConnections may be open beside max_in_flight: a worker keeps its own between jobs.
	idleConnections = 1024
)

// New returns a Server, which is to be closed before its Gate.
func New(o Options) (*Server, error) {
	s := &Server{o: o, bodies: semaphore.NewWeighted(largeBodies), answers: semaphore.NewWeighted(largeAnswers)}
	s.handles.gate, s.handles.namespace = o.Gate, o.Config.Namespace
	s.holds.byID, s.holds.locked = map[holdID]*hold{}, map[holdID]chan struct{}{}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.draining, s.endDrain = context.WithCancel(context.Background())

	s.operations = map[string]operation{
		"POST /v1/begin":       verb(s, s.begin),
		"POST /v1/renew":       verb(s, s.renew),
		"POST /v1/settle":      verb(s, s.settle),
		"POST /v1/peek":        verb(s, s.peek),
		"POST /v1/unclaimed":   verb(s, s.unclaimed),
		"GET /v1/status":       s.status,
		"GET /v1/openapi.json": func(w http.ResponseWriter, _ *call) { write(w, http.StatusOK, openAPI) },
	}
	s.http = &http.Server{
		Handler: http.HandlerFunc(s.admit), ReadTimeout: transferTime, IdleTimeout: -1, MaxHeaderBytes: headBytes,
		DisableGeneralOptionsHandler: true,

		ConnContext: withPeer, ConnState: s.connChanged,
		ErrorLog: slog.NewLogLogger(o.Log.Handler(), slog.LevelWarn),
	}
	return s, s.Reload(o.Config)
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

// InFlight returns how many claims are being asked for, or renewed by their connection.
func (s *Server) InFlight() int64 { return s.inFlight.Load() }

// Close ends waits, answers the calls under way until ctx is over, and closes the
// listeners. It waits for no client's work: that is settled with the next process.
func (s *Server) Close(ctx context.Context) error {
	s.stop()
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = s.http.Close()
	}
	s.endDrain()
	s.conns.Wait()
	for _, w := range s.witnesses {
		err = errors.Join(err, w.close())
	}
	return err
}
