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
	freshFor       = 6 * time.Hour    // a key that was fetched is used so long
	staleFor       = 24 * time.Hour   // or so long, while it can't be fetched anew
	failedFor      = 10 * time.Second // a fetch that failed isn't tried again so soon
	refreshAtLeast = time.Minute      // a key set isn't fetched anew more often
)

// A fetcher gets keys over HTTPS from pinned hosts. It follows no redirect,
// connects to no address that isn't public, and keeps what it got; what many
// deliveries ask for at once is fetched once.
type fetcher struct {
	client *http.Client
	flight singleflight.Group
	now    func() time.Time
	token  accessToken

	mu     sync.Mutex // guards what follows
	cache  map[fetchRequest]cacheEntry
	budget budget
}

type cacheEntry struct {
	body   []byte
	err    error     // of the last try
	at     time.Time // when it was got; zero: never
	tried  time.Time // when it was last asked for
	proved time.Time // when a signature last held by it
}

// A KeyCache keeps the keys that were fetched for routes from one configuration to
// the next, so that a reload forgets none. It is safe for concurrent use.
type KeyCache struct {
	mu     sync.Mutex // guards routes
	routes map[string]*fetcher
}

// NewKeyCache returns an empty one.
func NewKeyCache() *KeyCache { return &KeyCache{routes: map[string]*fetcher{}} }

// of returns what fetches for a route. Routes share nothing: what strangers make
// up on one costs another nothing.
func (c *KeyCache) of(route string, t http.RoundTripper) *fetcher {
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

// errPrivate says that a pinned host resolved to an address that is not public.
var errPrivate error = failure("the host's address is not a public one")

// publicOnly is asked with the address that is about to be connected to, after
// names were resolved, so no answer of a name server gets round it.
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

// sharedSpace is carriers' (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// pins says which URLs may be fetched.
type pins struct {
	hosts          []*regexp.Regexp
	prefix, suffix string // of the path
}

func compilePins(k *Keys) (*pins, error) {
	p := &pins{prefix: k.Prefix, suffix: k.Suffix}
	if len(k.Hosts) == 0 {
		return nil, errors.New("keys.hosts: name the hosts that keys may come from")
	}
	for _, host := range k.Hosts {
		if strings.HasPrefix(host, "*") || strings.ContainsAny(host, "/:@") || strings.Count(host, ".") < 1 {
			return nil, fmt.Errorf("keys.hosts: %q is no host name with a fixed beginning", host)
		}
		expr := strings.ReplaceAll(regexp.QuoteMeta(strings.ToLower(host)), `\*`, `[a-z0-9-]+`)
		p.hosts = append(p.hosts, regexp.MustCompile("^"+expr+"$"))
	}
	return p, nil
}

// allow returns the URL in one certain spelling, or why it may not be fetched.
func (p *pins) allow(text string) (string, error) {
	u, err := url.Parse(text)
	if err != nil || len(text) > 2048 {
		return "", failure("is no URL")
	}
	switch {
	case u.Scheme != "https", u.User != nil, u.Fragment != "", u.Opaque != "", u.RawQuery != "", u.Port() != "" && u.Port() != "443":
		return "", failure("is no plain https URL")
	case strings.Contains(u.Path, "..") || strings.Contains(u.Path, "\\"):
		return "", failure("has an odd path")
	case !strings.HasPrefix(u.Path, p.prefix) || !strings.HasSuffix(u.Path, p.suffix):
		return "", failure("has a path that keys may not come from")
	}
	for _, host := range p.hosts {
		if host.MatchString(strings.ToLower(u.Hostname())) {
			return "https://" + strings.ToLower(u.Hostname()) + u.EscapedPath(), nil
		}
	}
	return "", failure("is on a host that keys may not come from")
}

// allowNamed is allow for a URL that a delivery names. Its path has one spelling too: each other
// would be fetched, and kept in the place of a key that is good.
func (p *pins) allowNamed(text string) (string, error) {
	allowed, err := p.allow(text)
	if err != nil {
		return "", err
	}
	u, err := url.Parse(allowed)
	if err != nil || path.Clean(u.Path) != u.Path || strings.Contains(u.Path, ";") {
		return "", failure("has an odd path")
	}
	u.RawPath = ""
	return u.String(), nil
}

// A fetchRequest is a GET of a URL that pins allowed, or a POST of JSON to it.
type fetchRequest struct {
	url, post string
	grant     grant // of the access token that goes with it
}

// get returns the answer to a question, for a delivery from that address. newer
// asks for it anew, but not more often than once a minute. It waits no longer than
// fetchTimeout, nor than its context lasts, which does not end the fetch: that belongs
// to all who wait for it.
func (f *fetcher) get(ctx context.Context, q fetchRequest, newer bool, from netip.Addr) ([]byte, error) {
	if got, ok := f.cached(q, newer); ok {
		return got.body, got.err
	}
	fetching := f.flight.DoChan(q.url+" "+q.post, func() (any, error) {
		if got, ok := f.cached(q, newer); ok {
			return got.body, got.err
		}
		if !f.mayFetch(q, from) {
			return nil, errTooOften
		}
		own, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchTimeout)
		defer cancel()
		body, err := f.fetch(own, q)
		return f.keep(q, body, err, from)
	})
	select {
	case got := <-fetching:
		if got.Err != nil {
			return nil, got.Err
		}
		return got.Val.([]byte), nil
	case <-ctx.Done(): // its room is needed for another, or its sender has left
		return nil, ctx.Err()
	}
}

// errTooOften says that more keys are asked for than any provider has.
var errTooOften error = failure("too many keys are being asked for")

// cached returns what is known and still good enough.
func (f *fetcher) cached(q fetchRequest, newer bool) (cacheEntry, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	got, ok := f.cache[q]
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
		return got, !newer || tried < refreshAtLeast
	}
	return got, tried < failedFor
}

// mayFetch reports whether a question may be put. One that was once answered well
// needs nobody's leave: there are few of these, and each is put again only so
// often. What strangers make up is bounded.
func (f *fetcher) mayFetch(q fetchRequest, from netip.Addr) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cache[q].worked() || f.budget.spend(f.now(), from)
}

// keep remembers a result. Where a fetch fails, a key that was good is used for
// another while, and the next try put off.
func (f *fetcher) keep(q fetchRequest, body []byte, err error, from netip.Addr) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.now()
	got, ok := f.cache[q]
	if !ok && len(f.cache) >= maxCached {
		f.forgetOne()
	}
	got.tried, got.err = now, err
	if err == nil {
		got.body, got.at = body, now
	}
	f.cache[q] = got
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

// prove notes that a signature held by a key: it is a provider's, and the last that
// is forgotten.
func (f *fetcher) prove(q fetchRequest) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if got, ok := f.cache[q]; ok {
		got.proved = f.now()
		f.cache[q] = got
	}
}

// forgetOne makes room: of what strangers made up first, then of what is there but
// never proved anything.
func (f *fetcher) forgetOne() {
	var worst fetchRequest
	var rank cacheEntry
	first := true
	for q, got := range f.cache {
		if first || got.worse(rank) {
			worst, rank, first = q, got, false
		}
	}
	delete(f.cache, worst)
}

// worked reports whether it was ever had.
func (a cacheEntry) worked() bool { return !a.at.IsZero() }

// worse reports whether a is to be forgotten before b.
func (a cacheEntry) worse(b cacheEntry) bool {
	if a.worked() != b.worked() {
		return b.worked()
	}
	return cmp.Or(a.proved.Compare(b.proved), a.tried.Compare(b.tried)) < 0
}

func (f *fetcher) fetch(ctx context.Context, q fetchRequest) ([]byte, error) {
	method := http.MethodGet
	if q.post != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, q.url, strings.NewReader(q.post))
	if err != nil {
		return nil, err
	}
	if q.post != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if q.grant.url != "" {
		token, err := f.bearer(ctx, q.grant)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return f.do(req)
}

// do returns the body of a 200.
func (f *fetcher) do(req *http.Request) ([]byte, error) {
	resp, err := f.client.Do(req)
	if err != nil {
		return nil, unreached(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, failure(fmt.Sprintf("its host answered %d", resp.StatusCode))
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxKeyBytes+1))
	if err != nil {
		err = unreached(err)
	}
	if err == nil && len(body) > maxKeyBytes {
		err = failure("its host answered more than 256 KiB")
	}
	return body, err
}

// unreached says why a host gave no answer, without its name: who made a delivery
// up chose that.
func unreached(err error) error {
	var (
		name    *net.DNSError
		cert    *tls.CertificateVerificationError
		timeout net.Error
		why     = failure("its host was not reached")
	)
	switch {
	case errors.Is(err, errPrivate):
		return errors.Join(errPrivate, err)
	case errors.As(err, &name):
		why = "its host's name has no address"
	case errors.As(err, &cert):
		why = "its host's certificate does not hold"
	case errors.As(err, &timeout) && timeout.Timeout():
		why = "its host did not answer in time"
	}
	return errors.Join(why, err)
}
