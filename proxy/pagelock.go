package proxy

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/internal/sleep"
	"oncegate/keyextract"
	"oncegate/lock/object"
	"oncegate/telemetry"
	"oncegate/transport/httpserver"
	"oncegate/transport/routing"
)

// pageLocks takes object locks for configured pages. It is safe for concurrent use.
type pageLocks struct {
	locker *object.Locker
	tel    *telemetry.Telemetry

	visits visits
	bodies atomic.Int64 // requests whose bodies may be in memory
}

// around calls forward once. If req is for a configured page, it holds the page's object lock
// meanwhile. forward must use the request that it is given.
func (p *pageLocks) around(w *statusWriter, req *http.Request, c *config.Config, forward func(*http.Request)) {
	page := pageOf(c, req)
	if page == nil || isPrefetch(req.Header) || req.Header.Get("Upgrade") == "websocket" {
		forward(req)
		return
	}
	var body []byte
	if page.ReadsBody && req.ContentLength != 0 {
		defer p.bodies.Add(-1)
		if p.bodies.Add(1) <= maxPageBodies {
			body = peekPageBody(req)
		}
	}
	if body == nil {
		w.lock = p.await(req.Context(), req, nil, page, c)
		defer w.lock.end()
		forward(req)
		return
	}

	// The app alone would already have this form, so deliver it even if the client leaves
	// during the wait.
	ctx, cancel := context.WithCancel(context.WithoutCancel(req.Context()))
	defer cancel()
	w.lock = p.await(ctx, req, body, page, c)
	defer w.lock.end()
	stop := context.AfterFunc(req.Context(), func() {
		sleep.For(ctx, object.MaxPageLock)
		cancel()
	})
	defer stop()
	forward(req.WithContext(ctx))
}

// await delays a request for a page until the request has its object lock or the wait expires.
// It returns nil at once if the request names no object, or if too many requests are asking for
// locks. body is nil unless the whole body has been read.
func (p *pageLocks) await(ctx context.Context, req *http.Request, body []byte, page *config.Page, c *config.Config) *pageLock {
	d := delivery.Of(req, body, time.Now(), httpserver.ClientAddr(c.TrustedProxies, req.RemoteAddr, req.Header))
	s, err := page.Ordering.Read(keyextract.Parse(d))
	if err != nil || len(s.Objects) == 0 {
		if page.ReadsBody && req.ContentLength != 0 {
			p.tel.ObjectLock(object.Event{Kind: page.Ordering.Kinds[0].Name, Holder: object.Page, Result: object.Skipped})
		}
		return nil
	}
	locks := s.Locks()
	visit := visit{locks[0].Kind, locks[0].Object, d.Remote}
	if !p.visits.enter(visit) {
		p.tel.ObjectLock(object.Event{Kind: visit.kind, Holder: object.Page, Result: object.Skipped})
		return nil
	}
	l := &pageLock{release: p.locker.AwaitPage(ctx, c.Namespace, page.Name, locks), leave: sync.OnceFunc(func() { p.visits.leave(visit) })}
	l.limit = time.AfterFunc(object.MaxPageLock, l.leave)
	return l
}

// A pageLock is a request's object lock. It lasts at most object.MaxPageLock, and is not safe
// for concurrent use.
type pageLock struct {
	release, leave func() // release the lock, and end the visit
	limit          *time.Timer
	// outlasts is true if the app is still running although the request has ended.
	outlasts bool
}

// end stops counting the request against the limits on page locks. It also releases the
// object lock, unless the app may still be working on the request. It does nothing if l is
// nil.
func (l *pageLock) end() {
	if l == nil {
		return
	}
	l.limit.Stop()
	if !l.outlasts {
		l.release()
	}
	l.leave()
}

func pageOf(c *config.Config, req *http.Request) *config.Page {
	if len(c.Pages) == 0 {
		return nil
	}
	path := strings.TrimPrefix(routing.Canonical(req.RequestURI), "/index.php")
	if path == "" {
		path = "/"
	}
	for _, p := range c.Pages {
		if hasPath(p, path) && p.Pattern.HasQuery(req.RequestURI) && slices.Contains(p.Methods, req.Method) {
			return p
		}
	}
	return nil
}

// hasPath reports whether a canonical path belongs to the page.
func hasPath(p *config.Page, path string) bool {
	selectedByQuery := p.Path == "/" && p.Pattern.Match != nil // the app reads the query on any path
	if p.Path == path || selectedByQuery {
		return true
	}
	if p.PathMatches == nil {
		return false
	}
	return p.PathMatches.MatchString(path) || p.PathMatches.MatchString(path+"/")
}

// isPrefetch reports whether a browser is loading the page speculatively.
func isPrefetch(h http.Header) bool {
	return slices.ContainsFunc([]string{"Sec-Purpose", "Purpose", "X-Moz"}, func(name string) bool {
		return strings.HasPrefix(h.Get(name), "prefetch")
	})
}

// isEventStream reports whether a response may never end.
func isEventStream(h http.Header) bool {
	return strings.HasPrefix(h.Get("Content-Type"), "text/event-stream")
}

// visitsPerSecond limits how many page requests may ask for an object lock each second.
// Anyone can request a page, and each lock writes a record to the store. The limit is a
// tenth of the rate at which expired records are purged.
const visitsPerSecond = 100

// maxVisits limits the page requests that hold an object lock or wait for one.
const maxVisits = 64

// maxRepeats limits the concurrent visits of one client to one object. It allows for a
// customer who reloads a page that is waiting for its lock.
const maxRepeats = 4

// A visit is one client's request for a page about one object.
type visit struct {
	kind, object string
	client       netip.Addr
}

// visits counts the page requests that hold an object lock or are waiting for one.
type visits struct {
	mu      sync.Mutex // guards the fields below
	current map[visit]int
	total   int       // the sum of current
	second  time.Time // start of the current one-second window
	entered int       // visits started in that window
}

func (vs *visits) enter(v visit) bool {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if time.Since(vs.second) >= time.Second {
		vs.second = time.Now()
		vs.entered = 0
	}
	if vs.current[v] >= maxRepeats || vs.total >= maxVisits || vs.entered >= visitsPerSecond {
		return false
	}
	if vs.current == nil {
		vs.current = make(map[visit]int)
	}
	vs.current[v]++
	vs.total++
	vs.entered++
	return true
}

func (vs *visits) leave(v visit) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	vs.total--
	vs.current[v]--
	if vs.current[v] == 0 {
		delete(vs.current, v)
	}
}
