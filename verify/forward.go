package verify

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"time"

	"oncegate/delivery/phpvars"
)

// fetchTimeout bounds one question to others: for a key, or whether a delivery is
// genuine.
const fetchTimeout = 5 * time.Second

// A forwardScheme asks a verifier of the operator's own. It gets the delivery's header
// lines and body in a POST, with its method, target and host in
// Oncegate-Method, Oncegate-Target and Oncegate-Host. Any 2xx means genuine,
// any 4xx forged; whatever else comes, the delivery is refused for now.
type forwardScheme struct {
	url    string
	client *http.Client
}

func (c *compiler) forward(field string, s *Spec) scheme {
	u, err := url.Parse(s.HTTP)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		c.fault(field+".http", "has to be an http or https URL")
	}
	transport := c.o.Transport
	if transport == nil {
		// The verifier may stand on this machine: private addresses are fine.
		transport = http.DefaultTransport
	}
	return &forwardScheme{url: s.HTTP, client: noRedirects(transport)}
}

// noRedirects returns a client that treats a redirect as the answer it is.
func noRedirects(t http.RoundTripper) *http.Client {
	return &http.Client{
		Transport:     t,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (f *forwardScheme) verify(ctx context.Context, r *request) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, f.url, io.NopCloser(bytes.NewReader(r.Body)))
	if err != nil {
		return &Error{Kind: Unavailable, Place: "http", Detail: "no request can be made"}
	}
	req.ContentLength = int64(len(r.Body))
	if req.ContentLength == 0 {
		req.Body = http.NoBody
	}
	req.Header = r.Header.Clone()
	for _, name := range []string{"Connection", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "Expect", "Content-Length"} {
		req.Header.Del(name)
	}
	// To what it takes for an OPTIONS a framework answers 200 by itself. The header outweighs a body's field.
	maps.DeleteFunc(req.Header, func(name string, _ []string) bool { return phpvars.OverridesMethod(name) })
	req.Header.Set("X-Http-Method-Override", http.MethodPost)
	req.Header.Set("Oncegate-Method", r.Method)
	req.Header.Set("Oncegate-Target", r.Target)
	req.Header.Set("Oncegate-Host", r.Host)
	resp, err := f.client.Do(req)
	if err != nil {
		return &Error{Kind: Unavailable, Place: "http", Detail: "the verifier was not reached", Err: withoutURL(err)}
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(resp.Body, 64<<10)); err != nil {
		return &Error{Kind: Unavailable, Place: "http", Detail: "the verifier's answer broke off", Err: err}
	}
	switch resp.StatusCode / 100 {
	case 2:
		return nil
	case 4:
		return &Error{Kind: Mismatch, Place: "http", Detail: fmt.Sprintf("the verifier answered %d", resp.StatusCode)}
	}
	return &Error{Kind: Unavailable, Place: "http", Detail: fmt.Sprintf("the verifier answered %d", resp.StatusCode)}
}

func (f *forwardScheme) plausible(http.Header) error { return nil }
func (f *forwardScheme) judges() bool                { return false }
func (f *forwardScheme) accepts(string) error        { return nil }
