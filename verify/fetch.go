package verify

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/singleflight"
)

// Bounds on fetched keys.
const (
	maxKeyBytes    = 256 << 10
	maxCached      = 64
	freshFor       = 6 * time.Hour    // how long a fetched key is used
	staleFor       = 24 * time.Hour   // how long it is used if refreshing fails
	failedFor      = 10 * time.Second // how long a failed fetch is cached
	refreshAtLeast = time.Minute      // minimum interval between forced refreshes
)

// A fetcher downloads and caches public keys. It does not follow redirects or connect to
// private addresses. Concurrent requests for the same key share one download.
type fetcher struct {
	client *http.Client
	flight singleflight.Group
	now    func() time.Time
	token  accessToken

	mu     sync.Mutex // guards the fields below
	cache  map[fetchRequest]cacheEntry
	budget budget
}

type cacheEntry struct {
	body     []byte
	err      error     // error of the last fetch
	at       time.Time // last successful fetch, or zero
	tried    time.Time // last fetch
	verified time.Time // last time the key verified a signature
}

// A KeyCache preserves fetched keys across configuration reloads. It is safe for concurrent
// use.
type KeyCache struct {
	mu     sync.Mutex // guards routes
	routes map[string]*fetcher
}

// NewKeyCache returns an empty cache.
func NewKeyCache() *KeyCache { return &KeyCache{routes: map[string]*fetcher{}} }

// forRoute returns the route's fetcher. Each route has its own, so that an attack on one
// route cannot affect the others.
func (c *KeyCache) forRoute(route string, t http.RoundTripper) *fetcher {
	if c == nil {
		return newFetcher(t)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f, ok := c.routes[route]
	if !ok {
		f = newFetcher(t)
		c.routes[route] = f
	}
	return f
}

func newFetcher(t http.RoundTripper) *fetcher {
	if t == nil {
		dialer := &net.Dialer{Timeout: fetchTimeout, Control: publicOnly}
		t = &http.Transport{
			DialContext: dialer.DialContext, ForceAttemptHTTP2: true,
			TLSHandshakeTimeout: fetchTimeout, IdleConnTimeout: time.Minute, MaxIdleConns: 8,
		}
	}
	return &fetcher{client: noRedirects(t), now: time.Now, cache: map[fetchRequest]cacheEntry{}}
}

// errPrivate means that an allowed host resolved to a private address.
var errPrivate error = safeError("the key server's address is not public")

// publicOnly is a net.Dialer Control function that rejects private addresses. It runs after
// name resolution, so DNS cannot be used to bypass it.
func publicOnly(_, address string, _ syscall.RawConn) error {
	ap, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	a := ap.Addr().Unmap()
	if !a.IsGlobalUnicast() || a.IsPrivate() || sharedSpace.Contains(a) {
		return errPrivate
	}
	return nil
}

// sharedSpace is the carrier-grade NAT range (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// An allowlist restricts the URLs from which keys may be fetched.
type allowlist struct {
	hosts          []*regexp.Regexp
	prefix, suffix string // required start and end of the path
}

func compileAllowlist(k *Keys) (*allowlist, error) {
	a := &allowlist{prefix: k.Prefix, suffix: k.Suffix}
	if len(k.Hosts) == 0 {
		return nil, errors.New("keys.hosts: list the hosts from which keys may be fetched")
	}
	for _, host := range k.Hosts {
		if strings.HasPrefix(host, "*") || strings.ContainsAny(host, "/:@") || strings.Count(host, ".") < 1 {
			return nil, fmt.Errorf("keys.hosts: %q must be a full host name that does not start with *", host)
		}
		expr := strings.ReplaceAll(regexp.QuoteMeta(strings.ToLower(host)), `\*`, `[a-z0-9-]+`)
		a.hosts = append(a.hosts, regexp.MustCompile("^"+expr+"$"))
	}
	return a, nil
}

// allow returns the normalized URL, or an error if it may not be fetched.
func (a *allowlist) allow(text string) (string, error) {
	u, err := url.Parse(text)
	if err != nil || len(text) > 2048 {
		return "", safeError("is not a valid URL")
	}
	switch {
	case u.Scheme != "https", u.User != nil, u.Fragment != "", u.Opaque != "", u.RawQuery != "", u.Port() != "" && u.Port() != "443":
		return "", safeError("must be an https URL without credentials, query, fragment or custom port")
	case strings.Contains(u.Path, "..") || strings.Contains(u.Path, "\\"):
		return "", safeError("has a path that is not in canonical form")
	case !strings.HasPrefix(u.Path, a.prefix) || !strings.HasSuffix(u.Path, a.suffix):
		return "", safeError("has a path that keys.prefix or keys.suffix does not allow")
	}
	for _, host := range a.hosts {
		if host.MatchString(strings.ToLower(u.Hostname())) {
			return "https://" + strings.ToLower(u.Hostname()) + u.EscapedPath(), nil
		}
	}
	return "", safeError("has a host that is not in keys.hosts")
}

// allowUntrusted is like allow, for a URL taken from a delivery. It also requires a
// canonical path. Otherwise an attacker could fill the cache with variants of one URL and
// evict valid keys.
func (a *allowlist) allowUntrusted(text string) (string, error) {
	allowed, err := a.allow(text)
	if err != nil {
		return "", err
	}
	u, err := url.Parse(allowed)
	if err != nil || path.Clean(u.Path) != u.Path || strings.Contains(u.Path, ";") {
		return "", safeError("has a path that is not in canonical form")
	}
	u.RawPath = ""
	return u.String(), nil
}

// A fetchRequest is a request to an allowed URL. It is a POST if post contains a JSON body,
// and a GET otherwise.
type fetchRequest struct {
	url, post string
	grant     grant // how to get the access token, if one is needed
}

// get returns the response body for the public key request req, from the cache if possible.
// The parameter from is the address of the delivery's sender, for rate limiting. If refresh
// is true, get bypasses the cache, but at most once a minute.
//
// Cancelling ctx stops the wait but not the download, which other deliveries may share. A
// download times out after fetchTimeout.
func (f *fetcher) get(ctx context.Context, req fetchRequest, refresh bool, from netip.Addr) ([]byte, error) {
	if got, ok := f.cached(req, refresh); ok {
		return got.body, got.err
	}
	fetching := f.flight.DoChan(req.url+" "+req.post, func() (any, error) {
		if got, ok := f.cached(req, refresh); ok {
			return got.body, got.err
		}
		if !f.mayFetch(req, from) {
			return nil, errTooOften
		}
		own, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchTimeout)
		defer cancel()
		body, err := f.fetch(own, req)
		return f.store(req, body, err, from)
	})
	select {
	case got := <-fetching:
		if got.Err != nil {
			return nil, got.Err
		}
		return got.Val.([]byte), nil
	case <-ctx.Done(): // the delivery was dropped or its sender disconnected
		return nil, ctx.Err()
	}
}

// errTooOften means that the rate limit for fetching unknown keys was exceeded.
var errTooOften error = safeError("too many requests for unknown keys; not fetching more public keys for now")

// cached returns the cache entry for req and reports whether it can be used without fetching
// again.
func (f *fetcher) cached(req fetchRequest, refresh bool) (cacheEntry, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	got, ok := f.cache[req]
	now := f.now()
	tried, age := now.Sub(got.tried), now.Sub(got.at)
	if got.worked() && age < staleFor {
		got.err = nil
	} else {
		got.body = nil
	}
	switch {
	case !ok:
		return got, false
	case got.worked() && age < freshFor:
		// A response that has verified no signature may be an error page with status 200.
		doubtful := refresh || got.verified.Before(got.at)
		return got, !doubtful || tried < refreshAtLeast
	}
	return got, tried < failedFor
}

// mayFetch reports whether the rate limit allows req. Requests that have succeeded before are
// exempt, because they are few and the cache already limits their frequency.
func (f *fetcher) mayFetch(req fetchRequest, from netip.Addr) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cache[req].worked() || f.budget.spend(f.now(), from)
}

// store caches and returns the result of downloading a public key. If the download failed
// but the cache has a copy that is younger than staleFor, store returns that copy instead of
// the error.
func (f *fetcher) store(req fetchRequest, body []byte, err error, from netip.Addr) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.now()
	got, ok := f.cache[req]
	if !ok && len(f.cache) >= maxCached {
		f.evictOne()
	}
	got.tried = now
	got.err = err
	if err == nil {
		got.body = body
		got.at = now
	}
	f.cache[req] = got
	switch {
	case err == nil:
		return body, nil
	case got.worked() && now.Sub(got.at) < staleFor:
		return got.body, nil
	case !got.worked():
		f.budget.suspect(now, from)
	}
	return nil, err
}

// markVerified records that the public key fetched by req has verified a signature. Such keys
// are the last to be evicted from the cache.
func (f *fetcher) markVerified(req fetchRequest) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if got, ok := f.cache[req]; ok {
		got.verified = f.now()
		f.cache[req] = got
	}
}

// evictOne removes one cache entry. It prefers failed fetches, then keys that never verified
// a signature.
func (f *fetcher) evictOne() {
	var worst fetchRequest
	var rank cacheEntry
	first := true
	for req, got := range f.cache {
		if first || got.worse(rank) {
			worst, rank, first = req, got, false
		}
	}
	delete(f.cache, worst)
}

// worked reports whether the key was ever fetched successfully.
func (e cacheEntry) worked() bool { return !e.at.IsZero() }

// worse reports whether a should be evicted before b.
func (e cacheEntry) worse(b cacheEntry) bool {
	if e.worked() != b.worked() {
		return b.worked()
	}
	return cmp.Or(e.verified.Compare(b.verified), e.tried.Compare(b.tried)) < 0
}

func (f *fetcher) fetch(ctx context.Context, request fetchRequest) ([]byte, error) {
	method := http.MethodGet
	if request.post != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, request.url, strings.NewReader(request.post))
	if err != nil {
		return nil, err
	}
	if request.post != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if request.grant.url != "" {
		token, err := f.bearer(ctx, request.grant)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return f.do(req)
}

// do sends req and returns the response body. Any status other than 200 is an error.
func (f *fetcher) do(req *http.Request) ([]byte, error) {
	resp, err := f.client.Do(req)
	if err != nil {
		return nil, connectionError(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, statusError(resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxKeyBytes+1))
	if err != nil {
		err = connectionError(err)
	}
	if err == nil && len(body) > maxKeyBytes {
		err = safeError("the key server's response is larger than 256 KiB")
	}
	return body, err
}

func statusError(status int) safeError {
	return safeError(fmt.Sprintf("the key server responded with status %d", status))
}

// connectionError adds a description to err that is safe to log. The description omits the
// host name, which the sender may control.
func connectionError(err error) error {
	var (
		name    *net.DNSError
		cert    *tls.CertificateVerificationError
		timeout net.Error
		why     = safeError("could not connect to the key server")
	)
	switch {
	case errors.Is(err, errPrivate):
		return errors.Join(errPrivate, err)
	case errors.As(err, &name):
		why = "could not resolve the key server's name"
	case errors.As(err, &cert):
		why = "the key server's TLS certificate is invalid"
	case errors.As(err, &timeout) && timeout.Timeout():
		why = "the key server did not respond in time"
	}
	return errors.Join(why, err)
}

// ErrOffline is the underlying error when an offline Verifier needs the network.
var ErrOffline error = safeError("network requests are disabled")

// Offline returns a copy of v that makes no network requests. If verification needs one, it
// fails as Unavailable, with an error that wraps [ErrOffline].
func (v *Verifier) Offline() (*Verifier, error) {
	if v == nil {
		return nil, nil
	}
	o := v.options
	o.Transport = offlineTransport{}
	o.Keys = nil // the shared cache of public keys has its own transport, which would still use the network
	return Compile(v.specs, o)
}

type offlineTransport struct{}

func (offlineTransport) RoundTrip(*http.Request) (*http.Response, error) { return nil, ErrOffline }
