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
)

// An API is a provider's. It is only ever asked with GET, and only at its own address:
// of a link to the next page, the query alone is followed.
type API struct {
	URL string
	Key string `json:"-"` // never printed

	read int64 // bytes so far
}

// Bounds of one run.
const (
	maxRead  = 512 << 20
	maxPages = 2000
	maxTries = 5
)

var (
	// ErrKey says that the provider does not take the key.
	ErrKey     = errors.New("the provider refuses the key")
	errTooMuch = errors.New("the provider lists too much for one run: take a shorter --since")
)

// get decodes the answer to one question. Its error never quotes that: it may hold the key.
func (a *API) get(ctx context.Context, path string, query url.Values, into any) (http.Header, error) {
	resp, err := a.ask(ctx, a.URL+path+"?"+query.Encode())
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("GET %s: %d: %w", path, resp.StatusCode, ErrKey)
	default:
		return nil, fmt.Errorf("GET %s: the provider answered %d", path, resp.StatusCode)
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

// ask asks again where the provider is busy.
func (a *API) ask(ctx context.Context, address string) (*http.Response, error) {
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
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Duration(seconds) * time.Second):
		}
	}
}

// paginate gives each page of a list to take, which returns the next one's query, or nil.
func paginate[Page any](ctx context.Context, a *API, path string, query url.Values, take func(Page, http.Header) (url.Values, error)) error {
	for range maxPages {
		var page Page
		header, err := a.get(ctx, path, query, &page)
		if err != nil {
			return err
		}
		if query, err = take(page, header); err != nil || query == nil {
			return err
		}
	}
	return errTooMuch
}

func queryOf(link string) (url.Values, error) {
	u, err := url.Parse(link)
	if err != nil || u.RawQuery == "" {
		return nil, errors.New("the provider's link to its next page can't be read")
	}
	return u.Query(), nil
}
