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
	"oncegate/transport/forward"
)

// A fault is what happens to one request. It calls run to let the app have it, and
// reports whether the answer is passed on; else the connection is cut.
type fault func(run func()) (pass bool)

// A relay stands between gate and app.
type relay struct {
	server
	app    forward.App
	https  bool
	next   atomic.Pointer[fault] // for the next request alone
	failed atomic.Int64          // see failure

	mu     sync.Mutex      // guards what follows
	runs   int             // since they were last taken
	faulty bool            // one of these had no 2xx of the app
	times  []time.Duration // of all runs that were answered 2xx
}

// maxBody bounds a request and an answer, in bytes.
const maxBody = 64 << 20

func startRelay(c *config.Config, route *config.Route) (r *relay, err error) {
	r = &relay{https: c.PublicURL != nil && c.PublicURL.Scheme == "https"}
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
	var answer *forward.Answer
	var body []byte
	var err error
	run := func() { answer, body, err = r.run(req) }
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
		w.WriteHeader(http.StatusServiceUnavailable)
	case !pass || err != nil:
		r.failed.Store(http.StatusBadGateway)
		panic(http.ErrAbortHandler)
	default:
		if answer.Status/100 != 2 {
			r.failed.Store(int64(answer.Status))
		}
		maps.Copy(w.Header(), answer.Header)
		w.WriteHeader(answer.Status)
		_, _ = w.Write(body) // the gate tells of an answer that broke off
	}
}

// run lets the app have a request, and waits for all of its answer.
func (r *relay) run(req *http.Request) (*forward.Answer, []byte, error) {
	body, err := io.ReadAll(io.LimitReader(req.Body, maxBody))
	if err != nil {
		return nil, nil, err
	}
	began, reached := time.Now(), false
	answer, err := r.app.Forward(req.Context(), &forward.Request{
		Method: req.Method, Target: req.RequestURI, Host: req.Host, Header: req.Header, Body: body, Remote: req.RemoteAddr, HTTPS: r.https,
		BeforeFirstByte: func() error { reached = true; return nil },
	})
	if err == nil {
		defer answer.Body.Close()
		body, err = io.ReadAll(io.LimitReader(answer.Body, maxBody))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if reached {
		r.runs++
	}
	if err == nil && answer.Status/100 == 2 {
		r.times = append(r.times, time.Since(began))
	} else {
		r.faulty = true
	}
	return answer, body, err
}

// failure is the status of the last request that failed since the runs were taken; 0: none has.
func (r *relay) failure() int { return int(r.failed.Load()) }

func (r *relay) takeRuns() (n int, faulty bool) {
	r.failed.Store(0)
	r.mu.Lock()
	defer r.mu.Unlock()
	n, faulty, r.runs, r.faulty = r.runs, r.faulty, 0, false
	return n, faulty
}

// took returns the app's times: zero until it has answered 2xx.
func (r *relay) took() (fastest, slowest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.times == nil {
		return 0, 0
	}
	return slices.Min(r.times), slices.Max(r.times)
}
