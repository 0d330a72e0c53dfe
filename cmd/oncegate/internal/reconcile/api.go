package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"oncegate/internal/sleep"
)

// An API is a read-only client for a provider's API. To keep the API key from reaching
// another host, it sends every request to the base address in URL. It follows no redirects,
// and takes only the query string from a link to the next page.
type API struct {
	URL string
	Key string `json:"-"` // never printed

	read int64 // total bytes read
}

// Limits on the use of a provider's API: the total bytes that one API value reads, the pages
// fetched for one list, and the tries for one request.
const (
	maxRead  = 512 << 20
	maxPages = 2000
	maxTries = 5
)

var (
	// ErrKey is returned if the provider responds with 401 or 403.
	ErrKey     = errors.New("the provider rejected the API key")
	errTooMuch = errors.New("the provider returned too many events for one run; use a shorter --since")
)

// get sends a GET request and decodes the JSON response. Errors never quote the response,
// which may contain the API key.
func (a *API) get(ctx context.Context, path string, query url.Values, into any) (http.Header, error) {
	resp, err := a.getWithRetry(ctx, a.URL+path+"?"+query.Encode())
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("GET %s: %d: %w", path, resp.StatusCode, ErrKey)
	default:
		return nil, fmt.Errorf("GET %s: the provider responded with status %d", path, resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxRead-a.read+1))
	a.read += int64(len(body))
	if a.read > maxRead {
		return nil, errTooMuch
	}
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return nil, fmt.Errorf("GET %s: %w", path, err)
	}
	return resp.Header, nil
}

// getWithRetry sends a GET request, and retries after status 429 or 5xx.
func (a *API) getWithRetry(ctx context.Context, address string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+a.Key)
	req.Header.Set("User-Agent", "oncegate-reconcile")
	client := http.Client{Timeout: time.Minute, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	for try := 1; ; try++ {
		resp, err := client.Do(req)
		if err != nil || try == maxTries || resp.StatusCode != http.StatusTooManyRequests && resp.StatusCode < 500 {
			return resp, err
		}
		resp.Body.Close()
		seconds, err := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 8)
		if err != nil {
			seconds = 1 << try
		}
		if !sleep.For(ctx, time.Duration(seconds)*time.Second) {
			return nil, ctx.Err()
		}
	}
}

// paginate calls visit for each page of a list. visit returns the query for the next page,
// or nil to stop.
func paginate[Page any](ctx context.Context, a *API, path string, query url.Values, visit func(Page, http.Header) (url.Values, error)) error {
	for range maxPages {
		var page Page
		header, err := a.get(ctx, path, query, &page)
		if err != nil {
			return err
		}
		if query, err = visit(page, header); err != nil || query == nil {
			return err
		}
	}
	return errTooMuch
}

func queryOf(link string) (url.Values, error) {
	u, err := url.Parse(link)
	if err != nil || u.RawQuery == "" {
		return nil, errors.New("the provider returned an invalid link to the next page")
	}
	return u.Query(), nil
}
