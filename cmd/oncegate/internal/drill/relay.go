package drill

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/config"
	"oncegate/transaction"
	"oncegate/transport/forward"
)

// A fault simulates a failure of one request from oncegate to the app. It calls run if the
// request should reach the app. It returns true to give the app's response to oncegate, or
// false to abort the connection.
type fault func(run func()) (pass bool)

// A relay is a proxy between the drill's oncegate and the app. It injects faults and counts the
// requests that reach the app. On a route with transaction: true, it counts only the requests
// that the PHP agent reports as committed or partial.
type relay struct {
	server
	app    forward.App
	https  bool
	agent  *agentTap
	next   atomic.Pointer[fault] // applies only to the next request
	failed atomic.Int64          // see failure

	mu         sync.Mutex      // guards the fields below
	runs       int             // requests that reached the app since takeRuns
	sawFailure bool            // a request since takeRuns got no 2xx response
	times      []time.Duration // durations of all successful requests
}

// maxBody is the size limit for request and response bodies, in bytes.
const maxBody = 64 << 20

func startRelay(c *config.Config, route *config.Route) (r *relay, err error) {
	r = &relay{https: c.PublicURL != nil && c.PublicURL.Scheme == "https", agent: newAgentTap(c, route)}
	u := route.Upstream
	if r.app, err = forward.New(forward.Upstream{Scheme: u.Scheme, Address: u.Address, Host: u.Host, Root: u.Root}, forward.Options{}); err != nil {
		return nil, err
	}
	if r.server, err = serve(r); err != nil {
		return nil, errors.Join(err, r.app.Close())
	}
	return r, nil
}

func (r *relay) close() error { return errors.Join(r.stop(), r.app.Close()) }

func (r *relay) arm(f fault) { r.next.Store(&f) }

func (r *relay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var response *forward.Response
	var body []byte
	var err error
	ticket := r.agent.reissue(req.Header)
	run := func() { response, body, err = r.run(req, ticket) }
	pass := true
	if f := r.next.Swap(nil); f != nil {
		pass = (*f)(run)
	} else {
		run()
	}
	failure, _ := errors.AsType[*forward.Error](err)
	switch {
	case failure != nil && failure.Kind == forward.Unreached:
		r.failed.Store(http.StatusServiceUnavailable)
		w.Header().Set("Retry-After", "1") // tells the gate that nothing happened
		w.WriteHeader(http.StatusServiceUnavailable)
	case !pass || err != nil:
		r.failed.Store(http.StatusBadGateway)
		panic(http.ErrAbortHandler)
	default:
		if response.Status/100 != 2 {
			r.failed.Store(int64(response.Status))
		}
		maps.Copy(w.Header(), response.Header)
		w.WriteHeader(response.Status)
		_, _ = w.Write(body) // the gate detects a truncated response
	}
}

// run sends req to the app and reads the whole response. ticket is nil if req has none.
func (r *relay) run(req *http.Request, ticket *transaction.Ticket) (*forward.Response, []byte, error) {
	body, err := io.ReadAll(io.LimitReader(req.Body, maxBody))
	if err != nil {
		return nil, nil, err
	}
	began, reached := time.Now(), false
	response, err := r.app.Forward(req.Context(), &forward.Request{
		Method: req.Method, Target: req.RequestURI, Host: req.Host, Header: req.Header, Body: body, Remote: req.RemoteAddr, HTTPS: r.https,
		BeforeFirstByte: func() error { reached = true; return nil },
	})
	if err == nil {
		defer response.Body.Close()
		body, err = io.ReadAll(io.LimitReader(response.Body, maxBody))
	}
	ran := reached
	if ticket != nil {
		ran = response != nil && r.agent.record(ticket, response.Header)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if ran {
		r.runs++
	}
	if err != nil || response.Status/100 != 2 {
		r.sawFailure = true
	} else if ran {
		r.times = append(r.times, time.Since(began))
	}
	return response, body, err
}

// failure returns the HTTP status of the last failed request in the current scenario, or 0
// if none has failed.
func (r *relay) failure() int { return int(r.failed.Load()) }

func (r *relay) takeRuns() (n int, sawFailure bool) {
	r.failed.Store(0)
	r.mu.Lock()
	defer r.mu.Unlock()
	n, sawFailure, r.runs, r.sawFailure = r.runs, r.sawFailure, 0, false
	return n, sawFailure
}

// durations returns the app's fastest and slowest successful response times, or zeros if
// there are none.
func (r *relay) durations() (fastest, slowest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.times == nil {
		return 0, 0
	}
	return slices.Min(r.times), slices.Max(r.times)
}
