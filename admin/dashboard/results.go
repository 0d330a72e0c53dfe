package dashboard

import (
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"oncegate/admin"
)

const (
	maxResults = 32
	// resultLifetime limits how long a result keeps the keys of its events in memory.
	resultLifetime = time.Hour
	// maxHops is how often a browser is asked to request a result again. A load balancer may then
	// choose the replica that has it.
	maxHops = 8
)

// A result is the page to which the POST of an action redirects.
type result struct {
	id   string
	show screen
	done chan struct{}           // closed when the action has ended
	stop context.CancelCauseFunc // stops the action before its next event
}

func (r *result) url() string { return link("/result", "id", r.id) }

func (r *result) running() bool {
	select {
	case <-r.done:
		return false
	default:
		return true
	}
}

// results runs this replica's decisions, and keeps the latest results of all actions. The zero value
// is ready for use.
type results struct {
	mu     sync.Mutex // guards the fields below
	kept   []*result  // oldest first
	closed bool
}

// get returns the result with the given ID, or nil.
func (rs *results) get(id string) *result {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.findLocked(id)
}

func (rs *results) findLocked(id string) *result {
	if i := slices.IndexFunc(rs.kept, func(r *result) bool { return r.id == id }); i >= 0 {
		return rs.kept[i]
	}
	return nil
}

// keep adds the result of an action that has ended.
func (rs *results) keep(show screen) *result {
	r := &result{id: rand.Text(), show: show, done: make(chan struct{}), stop: func(error) {}}
	rs.finish(r)
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.addLocked(r)
	return r
}

// start calls work in the background, and adds its result. If there is a result with the given ID,
// start only returns that. It returns nil if too many actions are running, or after shutDown.
func (rs *results) start(id string, show screen, work func(context.Context)) *result {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.findLocked(id); r != nil {
		return r
	}
	if rs.closed || len(rs.runningLocked()) >= maxConcurrent {
		return nil
	}
	ctx, stop := context.WithCancelCause(context.Background())
	r := &result{id: id, show: show, done: make(chan struct{}), stop: stop}
	rs.addLocked(r)
	go func() { // shutDown waits for r.done
		defer rs.finish(r)
		defer stop(nil)
		work(ctx)
	}()
	return r
}

func (rs *results) runningLocked() []*result {
	return slices.DeleteFunc(slices.Clone(rs.kept), func(r *result) bool { return !r.running() })
}

// links returns a link to each running action, with the title of its page.
func (rs *results) links(v *visit) (links []navLink) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.runningLocked() {
		if shown, err := r.show(v.Context(), v); err == nil {
			links = append(links, navLink{Label: shown.Title, Path: r.url()})
		}
	}
	return links
}

// addLocked adds r, and evicts the oldest result whose action has ended if there are too many.
func (rs *results) addLocked(r *result) {
	if len(rs.kept) == maxResults {
		oldest := slices.IndexFunc(rs.kept, func(r *result) bool { return !r.running() })
		rs.kept = slices.Delete(rs.kept, oldest, oldest+1)
	}
	rs.kept = append(rs.kept, r)
}

// finish records that r's action has ended.
func (rs *results) finish(r *result) {
	close(r.done)
	id := r.id // copied so that the timer does not keep an evicted result in memory
	time.AfterFunc(resultLifetime, func() {
		rs.mu.Lock()
		defer rs.mu.Unlock()
		rs.kept = slices.DeleteFunc(rs.kept, func(r *result) bool { return r.id == id && !r.running() })
	})
}

// shutDown stops the running actions, and waits for them until ctx ends.
func (rs *results) shutDown(ctx context.Context) error {
	rs.mu.Lock()
	rs.closed = true
	running := rs.runningLocked()
	rs.mu.Unlock()
	for _, r := range running {
		r.stop(nil)
	}
	for _, r := range running {
		select {
		case <-r.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// redirectToResult answers the POST of an action, given what its screen has returned. If the page
// were the response to the POST itself, a reload would repeat the action.
func (h *handler) redirectToResult(v *visit, shown *view, err error) {
	if err != nil {
		shown = h.actionFailed("The action failed", err)
	}
	if shown != nil {
		r := h.results.keep(func(context.Context, *visit) (*view, error) { return new(*shown), nil })
		_, _ = v.redirect(r.url()) // which returns nothing
	}
}

func (h *handler) actionFailed(title string, err error) *view {
	status := admin.FailureOf(err).Status
	if status == http.StatusInternalServerError {
		h.Log.Warn("dashboard request failed", "error", err)
	}
	return notice(status, title, err.Error())
}

func (h *handler) result(ctx context.Context, v *visit) (*view, error) {
	if r := h.results.get(v.Form.Get("id")); r != nil {
		return r.show(ctx, v)
	}
	return v.lookElsewhere(), nil
}

func (h *handler) stop(_ context.Context, v *visit) (*view, error) {
	r := h.results.get(v.Form.Get("id"))
	if r == nil {
		return v.lookElsewhere(), nil
	}
	r.stop(admin.StoppedBy(v.who()))
	select {
	case <-r.done:
	case <-time.After(quickDecision):
	}
	return v.redirect(r.url())
}

// lookElsewhere handles a request for a result that this replica does not have. It asks the browser
// to repeat the request on a new connection and returns nil, or gives up after maxHops.
func (v *visit) lookElsewhere() *view {
	id := v.Form.Get("id")
	hops, _ := strconv.Atoi(v.Form.Get("hops")) // 0 if it is missing
	if hops < 0 || hops >= maxHops {
		// The script replaces a page that shows progress only with another live page.
		live := v.Header.Get(shownHeader) != ""
		return &view{Template: "gone", Title: "This result is no longer available", Status: http.StatusGone, Live: live, Data: link("/result", "id", id)}
	}
	v.w.Header().Set("Connection", "close")
	v.w.Header().Set("Location", link(v.URL.Path, "id", id, "hops", strconv.Itoa(hops+1)))
	v.w.WriteHeader(http.StatusTemporaryRedirect)
	return nil
}
