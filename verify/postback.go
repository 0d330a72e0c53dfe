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

// A Postback has the provider confirm that a form is its own, by being sent it back.
// Its defaults are those of PayPal's Instant Payment Notification
// (https://developer.paypal.com/api/nvp-soap/ipn/IPNImplementation/).
type Postback struct {
	// Where the body is posted: https, or http on this machine. Redirects are not followed. Required.
	URL string `yaml:"url"`
	// What is put before the body. Without it `cmd=_notify-validate&`.
	Prefix *string `yaml:"prefix"`
	// The body of a 200 that says "genuine". Without it VERIFIED.
	Answer string `yaml:"answer"`
	// The body of a 200 that says "forged", which is refused with 401. Without it INVALID. After any other answer, or none in 10s, the delivery is refused with 503, so that it comes again.
	Forged string `yaml:"forged"`
}

// Anybody can make oncegate post back, so each part of it is bounded.
const (
	postbackTimeout   = 10 * time.Second // the wait for a slot included
	maxPostback       = 64 << 10
	maxPostbackAnswer = 1 << 10
	// So many are under way at a time, for each route. Suspects have slots of their
	// own, so that they take none from the provider.
	postbackSlots, suspectSlots = 16, 2
)

const formMediaType = "application/x-www-form-urlencoded"

type postback struct {
	url, prefix, genuine, forged string
	pinned                       pinList
	client                       *http.Client
	slots, suspectSlots          chan struct{}

	mu     sync.Mutex // guards budget
	budget budget
}

func (c *compiler) postback(field string, s *Spec) scheme {
	p := &postback{
		url:     expandParams(s.Postback.URL, c.o.Params),
		prefix:  *cmp.Or(s.Postback.Prefix, new("cmd=_notify-validate&")),
		genuine: cmp.Or(s.Postback.Answer, "VERIFIED"), forged: cmp.Or(s.Postback.Forged, "INVALID"),
		client: noRedirects(c.o.Transport),
		slots:  make(chan struct{}, postbackSlots), suspectSlots: make(chan struct{}, suspectSlots),
	}
	if !tamperProof(p.url) {
		c.fault(field+".postback.url", "has to be an https URL, or http on this machine: whoever can answer in its place can make events")
	}
	if p.genuine == p.forged {
		c.fault(field+".postback.answer", "is also what says forged")
	}
	var err error
	p.pinned, err = compileEquals(s.Equals, c.o.Params)
	c.note(field, err)
	return p
}

// tamperProof reports whether nobody on the way to a URL can answer for it.
func tamperProof(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // that of a name is no loopback
	return u.Scheme == "https" || u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost")
}

// plausible wants the body to be to the app what it will be to the provider.
func (p *postback) plausible(h http.Header) error {
	types := phpvars.HeaderLines(h, "Content-Type")
	if len(types) != 1 || phpvars.MediaType(types[0]) != formMediaType || phpvars.MayBeJSON(h, nil) || len(headerOnly(h).Codings()) > 0 {
		return &Error{Kind: Malformed, Place: "postback", Detail: "the body is no plain urlencoded form"}
	}
	return nil
}

func (p *postback) verify(ctx context.Context, r *request) error {
	if err := p.plausible(r.Header); err != nil {
		return err
	}
	if len(r.Body) == 0 || len(r.Body) > maxPostback {
		return &Error{Kind: Malformed, Place: "postback", Detail: "the body is empty, or larger than 64 KiB"}
	}
	if err := p.pinned.check(&scope{r: r}); err != nil {
		return err
	}
	answer, err := p.post(ctx, r)
	if answer == p.forged || ctx.Err() != nil { // who hangs up first would never be found out
		p.mu.Lock()
		p.budget.suspect(time.Now(), r.Remote)
		p.mu.Unlock()
	}
	switch {
	case err != nil:
		return &Error{Kind: Unavailable, Place: "postback", Err: err}
	case answer == p.genuine:
		return nil
	case answer == p.forged:
		return &Error{Kind: Mismatch, Place: "postback", Detail: "the provider answered " + p.forged}
	}
	return &Error{Kind: Unavailable, Place: "postback", Detail: "the provider answered neither " + p.genuine + " nor " + p.forged}
}

// slotsFor returns the slots of a sender; nil for a suspect beyond their allowance.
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

const errPostbacks = failure("too many deliveries wait to be posted back")

// post makes the one request, and returns the body of its 200. Of the delivery the body
// alone leaves. Its error is a failure.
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
		return "", failure("no request can be made")
	}
	req.Header = http.Header{"Content-Type": {formMediaType}, "User-Agent": {"oncegate"}}
	resp, err := p.client.Do(req)
	if err != nil {
		return "", withoutURL(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxPostbackAnswer+1))
	switch {
	case resp.StatusCode != http.StatusOK:
		return "", failure(fmt.Sprintf("the provider answered %d", resp.StatusCode))
	case err != nil || len(answer) > maxPostbackAnswer:
		return "", failure("the provider's answer broke off, or is too long")
	}
	return strings.TrimSpace(string(answer)), nil
}

// withoutURL is a client's error without its URL, which may hold credentials.
func withoutURL(err error) failure {
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	return failure(err.Error())
}

func (p *postback) judges() bool         { return false }
func (p *postback) accepts(string) error { return nil }
