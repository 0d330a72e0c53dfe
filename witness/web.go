package witness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// An address is a URL template: texts[0], placeholders[0], texts[1], and so on.
type address struct {
	texts        []string
	placeholders []string // the name of each placeholder, in order
	names        []string // the distinct names
	query        int      // index of the first placeholder in the query string
}

var (
	errAddress     = errors.New("must be an http or https URL")
	errPlaceholder = errors.New("can have {name} placeholders only in its path and query, and names must use lowercase letters, digits and underscores")
	errFragment    = errors.New("must not have a fragment")
)

// parseAddress parses a URL template.
func parseAddress(text string) (*address, error) {
	a := &address{query: -1}
	for rest := text; ; {
		before, after, found := strings.Cut(rest, "{")
		if strings.Contains(before, "}") {
			return nil, errPlaceholder
		}
		a.texts = append(a.texts, before)
		if strings.Contains(before, "?") && a.query < 0 {
			a.query = len(a.placeholders)
		}
		if !found {
			break
		}
		name, after, found := strings.Cut(after, "}")
		if !found || !isName(name) {
			return nil, errPlaceholder
		}
		a.placeholders = append(a.placeholders, name)
		if !slices.Contains(a.names, name) {
			a.names = append(a.names, name)
		}
		rest = after
	}
	if a.query < 0 {
		a.query = len(a.placeholders)
	}
	u, err := url.Parse(strings.Join(a.texts, "x"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, errAddress
	}
	if u.Fragment != "" {
		return nil, errFragment
	}
	head := u.Scheme + "://" + u.Host
	if u.User != nil {
		head = u.Scheme + "://" + u.User.String() + "@" + u.Host
	}
	if len(a.placeholders) > 0 && !strings.HasPrefix(a.texts[0], head+"/") && !strings.HasPrefix(a.texts[0], head+"?") {
		return nil, errPlaceholder
	}
	return a, nil
}

// with returns the URL with the placeholders replaced by escaped values.
func (a *address) with(values map[string]any) (string, error) {
	var b strings.Builder
	for i, text := range a.texts {
		b.WriteString(text)
		if i == len(a.placeholders) {
			break
		}
		v := fmt.Sprint(values[a.placeholders[i]])
		if i >= a.query {
			b.WriteString(url.QueryEscape(v))
			continue
		}
		if v == "." || v == ".." {
			return "", fmt.Errorf("%w: %s cannot be '.' or '..' in a URL path", ErrValue, a.placeholders[i])
		}
		b.WriteString(url.PathEscape(v))
	}
	return b.String(), nil
}

// web is the client for HTTP witnesses.
type web struct {
	client  *http.Client
	timeout time.Duration
}

func newWeb(timeout time.Duration) *web {
	return &web{timeout: timeout, client: &http.Client{
		Transport:     &http.Transport{MaxIdleConnsPerHost: 1, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// ask sends the GET request and interprets the response. A status alone proves nothing,
// because an app also returns 200 or 404 for a wrong URL.
func (w *web) ask(ctx context.Context, a *address, values map[string]any) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	at, err := a.with(values)
	if err != nil {
		return Unknown, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return Unknown, fmt.Errorf("%w: the resulting URL is invalid", ErrValue) // err would quote request values
	}
	r.Header.Set("User-Agent", "oncegate")
	resp, err := w.client.Do(r)
	if err != nil {
		return Unknown, stripURL(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 16<<10))
	if err != nil {
		return Unknown, stripURL(err)
	}
	if resp.StatusCode/100 == 2 {
		switch strings.ToLower(strings.TrimSpace(string(body))) {
		case "yes":
			return Yes, nil
		case "no":
			return No, nil
		}
	}
	return Unknown, fmt.Errorf("status %d: %w", resp.StatusCode, ErrResponse)
}

// stripURL removes the URL from an HTTP client error, because it contains values from the
// request.
func stripURL(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return ErrTimeout
	}
	return fmt.Errorf("get: %w", err)
}
