package dashboard

import (
	"context"
	"net/http"
	"sync"
	"time"
)

const (
	// shownHeader comes with a live update, and says as of when the screen is that it has.
	shownHeader = "Oncegate-Shown"
	maxCached   = 32
)

// A viewCache lets screens that show the same thing share the work: a live update takes
// another's view where that is newer than its own. Whoever opens a screen gets a new one.
// Views are the same for all sessions until they are rendered.
type viewCache struct {
	mu    sync.Mutex       // guards views
	views map[string]*view // by target, for one refresh interval
}

// through returns a view of the caller's own.
func (c *viewCache) through(ctx context.Context, v *visit, s screen) (*view, error) {
	target := v.URL.RequestURI()
	if v.Method == http.MethodPost {
		defer c.clear()
	} else if has, err := time.Parse(time.RFC3339, v.Header.Get(shownHeader)); err == nil {
		if cached := c.get(target); cached != nil && cached.AsOf.After(has) {
			return new(*cached), nil
		}
	}
	shown, err := s(ctx, v)
	if err != nil || shown == nil || !shown.Live || shown.Status != 0 {
		return shown, err
	}
	lasts := max(minRefresh, refreshFactor*time.Since(v.began))
	shown.AsOf, shown.RefreshMillis = v.began.Truncate(time.Millisecond), lasts.Milliseconds()
	c.put(target, new(*shown), lasts)
	return shown, nil
}

func (c *viewCache) get(target string) *view {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.views[target]
}

func (c *viewCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.views)
}

func (c *viewCache) put(target string, shown *view, lasts time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.views == nil || len(c.views) == maxCached {
		c.views = map[string]*view{}
	}
	c.views[target] = shown
	asOf := shown.AsOf // the timer is not to keep the view
	time.AfterFunc(lasts, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if cached := c.views[target]; cached != nil && cached.AsOf.Equal(asOf) {
			delete(c.views, target)
		}
	})
}
