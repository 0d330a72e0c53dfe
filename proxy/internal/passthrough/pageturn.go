package passthrough

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/telemetry"
	"oncegate/transport/clientip"
	"oncegate/transport/routing"
)

// PageTurns takes the turns of configured pages. It is safe for concurrent use.
type PageTurns struct {
	Gate      *lock.Gate
	Telemetry *telemetry.Telemetry

	visits visits
}

// Await holds a request for a configured page back until it has its turn, or has waited
// long enough, and returns its turn; nil where it asked for none.
func (p *PageTurns) Await(req *http.Request, c *config.Config) *PageTurn {
	page := pageOf(c, req)
	if page == nil || prefetch(req.Header) || req.Header.Get("Upgrade") == "websocket" {
		return nil
	}
	d := delivery.Of(req, nil, time.Now(), clientip.Of(c.TrustedProxies, req.RemoteAddr, req.Header))
	v, err := page.Ordering.Read(keyextract.Parse(d))
	if err != nil || len(v.Objects) == 0 {
		return nil
	}
	turns := v.Turns()
	visit := visit{turns[0].Kind, turns[0].Object, d.Remote}
	if !p.visits.enter(visit, c.PagesInFlight) {
		p.Telemetry.Claim(lock.Event{Kind: lock.EventPageTurn, Scope: visit.kind, TurnResult: lock.TurnSkipped})
		return nil
	}
	t := &PageTurn{end: p.Gate.AwaitPage(req.Context(), c.Namespace, page.Name, turns), leave: sync.OnceFunc(func() { p.visits.leave(visit) })}
	t.limit = time.AfterFunc(lock.MaxPageTurn, t.leave)
	return t
}

// A PageTurn is a request's, for lock.MaxPageTurn at most. It is not safe for concurrent use.
type PageTurn struct {
	end, leave func() // the turn, and its visit
	limit      *time.Timer
	// outlasts: the app goes on though the request has ended, and so does the turn.
	outlasts bool
}

// End ends the visit, and the turn unless the app goes on. Of a nil PageTurn it does nothing.
func (t *PageTurn) End() {
	if t == nil {
		return
	}
	t.limit.Stop()
	if !t.outlasts {
		t.end()
	}
	t.leave()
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
		fits := p.Path == path || p.PathMatches != nil && (p.PathMatches.MatchString(path) || p.PathMatches.MatchString(path+"/"))
		if fits && slices.Contains(p.Methods, req.Method) {
			return p
		}
	}
	return nil
}

// prefetch reports whether a browser says that nobody has asked for the page yet.
func prefetch(h http.Header) bool {
	return slices.ContainsFunc([]string{"Sec-Purpose", "Purpose", "X-Moz"}, func(name string) bool {
		return strings.HasPrefix(h.Get(name), "prefetch")
	})
}

// streams reports whether an answer's head says that it may go on for ever.
func streams(h http.Header) bool {
	return strings.HasPrefix(h.Get("Content-Type"), "text/event-stream")
}

// visitsPerSecond bounds what strangers can have written to the store: a tenth of what the
// purge removes.
const visitsPerSecond = 100

// A visit is one client's request for a page about one object.
type visit struct {
	kind, object string
	client       netip.Addr
}

// visits are those that have a turn or wait for one.
type visits struct {
	mu      sync.Mutex // guards what follows
	current map[visit]bool
	second  time.Time // when this one began,
	entered int       // and how many have entered in it
}

func (vs *visits) enter(v visit, limit int) bool {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if time.Since(vs.second) >= time.Second {
		vs.second, vs.entered = time.Now(), 0
	}
	if vs.current[v] || len(vs.current) >= limit || vs.entered >= visitsPerSecond {
		return false
	}
	if vs.current == nil {
		vs.current = make(map[visit]bool)
	}
	vs.current[v] = true
	vs.entered++
	return true
}

func (vs *visits) leave(v visit) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	delete(vs.current, v)
}
