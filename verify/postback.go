package verify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/delivery/phpvars"
)

// A Postback verifies a form by sending it back to the provider. The defaults suit
// PayPal's Instant Payment Notification
// (https://developer.paypal.com/api/nvp-soap/ipn/IPNImplementation/).
type Postback struct {
	// The URL to post the body to. It must use HTTPS, except on localhost. Redirects are not
	// followed. Required. Example: `url: https://ipnpb.paypal.com/cgi-bin/webscr`.
	URL string `yaml:"url"`
	// Text to insert before the body. Default: `cmd=_notify-validate&`. Example: `prefix:
	// ""`.
	Prefix *string `yaml:"prefix"`
	// The body of the 200 response that confirms a delivery. Default: `VERIFIED`. Example:
	// `valid_response: VALID`.
	ValidResponse string `yaml:"valid_response"`
	// The body of the 200 response that reports a forgery, which oncegate rejects with 401.
	// If the provider sends neither response within 10 seconds, oncegate responds with 503
	// so that the sender retries. Default: `INVALID`. Example: `invalid_response: FAILED`.
	InvalidResponse string `yaml:"invalid_response"`
}

// Limits on postbacks, the requests that ask the provider to confirm a delivery. They are
// needed because any unauthenticated client can trigger a postback.
const (
	postbackTimeout     = 10 * time.Second // includes the wait for a slot
	maxPostback         = 64 << 10
	maxPostbackResponse = 1 << 10
	// The maximum number of concurrent confirmation requests to the provider. Clients that
	// recently sent a forgery share the separate limit suspectSlots, so that they cannot
	// delay genuine deliveries.
	postbackSlots, suspectSlots = 16, 2
)

const formMediaType = "application/x-www-form-urlencoded"

type postback struct {
	url, prefix, genuine, forged string
	pinned                       equalsRules
	client                       *http.Client
	slots, suspectSlots          chan struct{}

	mu     sync.Mutex // guards budget
	budget budget
}

func (c *compiler) postback(field string, s *Spec) scheme {
	p := &postback{
		url:     expandParams(s.Postback.URL, c.o.Params),
		prefix:  *cmp.Or(s.Postback.Prefix, new("cmd=_notify-validate&")),
		genuine: cmp.Or(s.Postback.ValidResponse, "VERIFIED"), forged: cmp.Or(s.Postback.InvalidResponse, "INVALID"),
		client: noRedirects(c.o.Transport),
		slots:  make(chan struct{}, postbackSlots), suspectSlots: make(chan struct{}, suspectSlots),
	}
	if !tamperProof(p.url) {
		c.errorf(field+".postback.url", "must be an https URL, or an http URL on localhost; otherwise an attacker could forge the confirmation")
	}
	if p.genuine == p.forged {
		c.errorf(field+".postback.valid_response", "must differ from invalid_response")
	}
	var err error
	p.pinned, err = compileEquals(s.Equals, c.o.Params)
	c.check(field, err)
	return p
}

// tamperProof reports whether address uses HTTPS or the loopback interface.
func tamperProof(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a host name yields the zero Addr, which is not a loopback address
	return u.Scheme == "https" || u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost")
}

// precheck requires a plain URL-encoded form, so that the app and the provider parse the
// body in the same way.
func (p *postback) precheck(h http.Header) error {
	types := phpvars.HeaderLines(h, "Content-Type")
	if len(types) != 1 || phpvars.MediaType(types[0]) != formMediaType || phpvars.MayBeJSON(h, nil) || len(headerOnly(h).Codings()) > 0 {
		return &Error{Kind: Malformed, Location: "postback", Detail: "the body is not an uncompressed URL-encoded form"}
	}
	return nil
}

func (p *postback) verify(ctx context.Context, r *request) error {
	if err := p.precheck(r.Header); err != nil {
		return err
	}
	if len(r.Body) == 0 || len(r.Body) > maxPostback {
		return &Error{Kind: Malformed, Location: "postback", Detail: "the body is empty, or larger than 64 KiB"}
	}
	if err := p.pinned.check(&scope{r: r}); err != nil {
		return err
	}
	response, err := p.post(ctx, r)
	// Apply stricter rate limits to a client that sent a forgery. Do the same if the client
	// disconnected, because a forger could otherwise avoid the limits by leaving before the
	// provider responds.
	if response == p.forged || ctx.Err() != nil {
		p.mu.Lock()
		p.budget.suspect(time.Now(), r.Remote)
		p.mu.Unlock()
	}
	switch {
	case err != nil:
		return &Error{Kind: Unavailable, Location: "postback", Err: err}
	case response == p.genuine:
		return nil
	case response == p.forged:
		return &Error{Kind: Mismatch, Location: "postback", Detail: "the provider responded with " + p.forged}
	}
	return &Error{Kind: Unavailable, Location: "postback", Detail: "the provider responded with neither " + p.genuine + " nor " + p.forged}
}

// slotsFor returns the semaphore to acquire before asking the provider to confirm a delivery
// from the given address. Clients suspected of forgery share a smaller semaphore. If they
// exceed their rate limit, slotsFor returns nil.
func (p *postback) slotsFor(from netip.Addr) chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch now := time.Now(); {
	case !p.budget.suspected(now, from):
		return p.slots
	case p.budget.spend(now, from):
		return p.suspectSlots
	}
	return nil
}

const errPostbacks = safeError("too many postbacks are waiting")

// post sends the delivery's body, without its headers, to the provider and returns the body
// of the 200 response. The error is safe to log.
func (p *postback) post(ctx context.Context, r *request) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, postbackTimeout)
	defer cancel()
	slots := p.slotsFor(r.Remote)
	if slots == nil {
		return "", errPostbacks
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return "", errPostbacks
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, bytes.NewReader(slices.Concat([]byte(p.prefix), r.Body)))
	if err != nil {
		return "", safeError("could not create the request")
	}
	req.Header = http.Header{"Content-Type": {formMediaType}, "User-Agent": {"oncegate"}}
	resp, err := p.client.Do(req)
	if err != nil {
		return "", withoutURL(err)
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(io.LimitReader(resp.Body, maxPostbackResponse+1))
	switch {
	case resp.StatusCode != http.StatusOK:
		return "", safeError(fmt.Sprintf("the provider responded with status %d", resp.StatusCode))
	case err != nil || len(response) > maxPostbackResponse:
		return "", safeError("the provider's response was incomplete or too long")
	}
	return strings.TrimSpace(string(response)), nil
}

// withoutURL removes the URL, which may contain credentials, from an HTTP client error.
func withoutURL(err error) safeError {
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	return safeError(err.Error())
}

func (p *postback) checksTimestamp() bool    { return false }
func (p *postback) checkSecret(string) error { return nil }
