package dashboard

import (
	"context"
	"net/http"
	"sync"
	"time"
)

const (
	// shownHeader is the header that the dashboard's script sends when it refreshes a page
	// automatically. Its value is the time at which the data now on the page was read
	// (view.AsOf).
	shownHeader = "Oncegate-Shown"
	maxCached   = 32
)

// A viewCache lets browsers that show the same dashboard page share one store query. An
// automatic refresh reuses the cached data if it is newer than what the browser shows,
// whereas opening a page always queries the store. Sharing between operators is safe because
// session data is added only later, during rendering.
type viewCache struct {
	mu    sync.Mutex       // guards views
	views map[string]*view // by request URI, kept for one refresh interval
}

// through returns the data for the requested page. It uses the cache for an automatic
// refresh if possible, and otherwise calls s. A POST clears the cache. The caller may set
// fields of the returned view without affecting the cache.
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
	ttl := min(max(minRefresh, refreshFactor*time.Since(v.began)), maxRefresh)
	shown.AsOf = v.began.Truncate(time.Millisecond)
	shown.RefreshMillis = ttl.Milliseconds()
	c.put(target, new(*shown), ttl)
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

func (c *viewCache) put(target string, shown *view, ttl time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.views == nil || len(c.views) == maxCached {
		c.views = map[string]*view{}
	}
	c.views[target] = shown
	asOf := shown.AsOf // copied so that the timer does not keep the view in memory
	time.AfterFunc(ttl, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if cached := c.views[target]; cached != nil && cached.AsOf.Equal(asOf) {
			delete(c.views, target)
		}
	})
}
