package probe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/config"
)

// A Responder identifies what responded to a probe.
type Responder string

// The responders.
const (
	Oncegate   Responder = "oncegate" // oncegate, on the intended route
	NoHandler  Responder = "nobody"   // a redirect to the route, or the response for an unknown path
	Unsure     Responder = "unsure"   // a different redirect or 404, from a web server or a handler
	Other      Responder = "other"    // the probe bypassed the route
	Blocked    Responder = "blocked"  // a firewall rejected the probe
	NoResponse Responder = "none"     // no response, a gateway's error, or a redirect at the public URL itself
)

// A Reply is the outcome of one probe.
type Reply struct {
	By     Responder
	Status int         // 0 if there was no response
	Mode   config.Mode // the route's mode, if an oncegate responded
	Server string      // the Server header: untrusted text of at most 40 characters
	Err    error       // why there was no response
	// SiteResponds is true after a timeout or a gateway error, if another path at the same origin got
	// a response. The fault then lies between the site's web server or ingress and oncegate.
	SiteResponds bool

	// These fields are set only if By is Oncegate.
	Replica  string   // the ID of the replica: untrusted text of at most 40 characters
	Stripped []string // the signature headers that were removed or changed on the way

	allow     string  // the Allow header
	stockPage bool    // the body is a web server's or a CDN's own page for a denied request
	fromApp   bool    // see looksLikeApp
	location  url.URL // where a redirect leads
}

// stockPage matches the pages with which common web servers, proxies and CDNs deny a request.
var stockPage = regexp.MustCompile(`(?i)<title>\s*(40[13] |429 |access denied|attention required|just a moment|error: the request could not)` +
	`|\A(forbidden|(rbac: )?access denied|error code: \d+)\s*\z`)

var signatureError = regexp.MustCompile(`(?i)signature|hmac`)

// looksLikeApp reports whether a denial resembles a handler's more than a firewall's. HTML pages
// do not count, because the app may render the firewall's error page.
func looksLikeApp(h http.Header, body []byte) bool {
	if strings.HasPrefix(http.DetectContentType(body), "text/html") {
		return false
	}
	const phpDefault = "text/html; charset=UTF-8"
	return h.Get("Content-Type") == phpDefault || h.Get("X-Powered-By") != "" || signatureError.Match(body)
}

// String describes the reply for an operator.
func (r Reply) String() string {
	switch {
	case r.By == Oncegate:
		return "reached oncegate"
	case os.IsTimeout(r.Err):
		return "timed out"
	case r.Err != nil:
		return "no response: " + r.Err.Error()
	case r.Mode != "":
		return "reached a different route or another app's oncegate"
	case r.By == Blocked:
		return fmt.Sprintf("status %d, probably from a firewall", r.Status)
	case r.By == Unsure:
		return fmt.Sprintf("status %d, which differs from the response for a nonexistent path", r.Status)
	case r.By != Other && r.Status/100 == 3:
		return fmt.Sprintf("status %d, a redirect", r.Status)
	case r.By == NoHandler:
		return fmt.Sprintf("status %d, the same as for a nonexistent path", r.Status)
	case r.Server != "":
		return fmt.Sprintf("status %d from %q or the app behind it, not from oncegate", r.Status, r.Server)
	}
	return fmt.Sprintf("status %d, not from oncegate", r.Status)
}

// NewClient returns a client for probes. It follows no redirects. It does not reuse
// connections, because an open one may still use a web server's old configuration.
func NewClient(timeout time.Duration) *http.Client {
	return &http.Client{
		Timeout:       timeout,
		Transport:     &http.Transport{DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment, MaxResponseHeaderBytes: 64 << 10},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// A Prober probes one route. It is safe for concurrent use.
type Prober struct {
	Client    *http.Client
	Namespace string
	Route     *config.Route
}

// method returns the method to probe with. On an unverified route the app may
// treat any POST as an event, so a probe that might bypass oncegate must not be a POST.
func (p Prober) method() string {
	switch {
	case p.acceptsUnsigned():
		return http.MethodOptions
	case slices.Contains(p.Route.Methods, http.MethodPost):
		return http.MethodPost
	}
	return p.Route.Methods[0]
}

// acceptsUnsigned reports whether the app may act on an unsigned request. That is unknown for a
// route with an invalid configuration.
func (p Prober) acceptsUnsigned() bool { return !p.Route.RequiresSignature() || p.Route.Disabled }

// Send sends one probe to a raw target at an origin (scheme and host). Unlike Survey, it
// does not check whether the path exists in the app, so even an ordinary 404 is reported as
// [Other].
func (p Prober) Send(ctx context.Context, origin *url.URL, target string) Reply {
	return p.send(ctx, p.method(), origin, target)
}

func (p Prober) send(ctx context.Context, method string, origin *url.URL, target string) Reply {
	nonce := rand.Text()
	req, err := http.NewRequestWithContext(ctx, method, origin.Scheme+"://"+origin.Host+target, nil)
	if err != nil {
		return Reply{By: NoResponse, Err: errors.Unwrap(err)}
	}
	req.Host = p.Route.Origin(origin).Host
	req.Header.Set(header, nonce)
	req.Header.Set("User-Agent", userAgent)
	placeholders := p.addPlaceholders(req.Header)
	resp, err := p.Client.Do(req)
	if err != nil {
		return Reply{By: NoResponse, Err: errors.Unwrap(err)} // without the URL
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // part of the body is enough

	reply := Reply{By: Other, Status: resp.StatusCode, Server: fmt.Sprintf("%.40s", resp.Header.Get("Server"))}
	reply.stockPage = stockPage.Match(body)
	reply.fromApp = looksLikeApp(resp.Header, body)
	reply.allow = strings.Join(resp.Header["Allow"], ",")
	if to, err := resp.Location(); err == nil && reply.Status/100 == 3 {
		reply.location = *to
	}
	_, rest, proven := strings.Cut(strings.Join(resp.Header[header], ","), proof(nonce, p.Namespace, p.Route.Name)+" ")
	if !proven {
		_, rest, _ = strings.Cut(resp.Header.Get(header), " ") // another route may have responded
	}
	mode, _, _ := strings.Cut(rest, ",")
	if m := config.Mode(mode); m == config.ModeEnforce || m == config.ModeObserve {
		reply.Mode = m
	}
	switch {
	case proven:
		reply.By = Oncegate
		if seen := strings.Fields(resp.Header.Get(seenHeader)); len(seen) > 0 {
			reply.Replica = fmt.Sprintf("%.40s", seen[0])
			reply.Stripped = slices.DeleteFunc(placeholders, func(name string) bool { return slices.Contains(seen, name) })
		}
	case reply.Status >= http.StatusBadGateway: // CDNs use statuses up to 530
		reply.By = NoResponse
	}
	return reply
}

// addPlaceholders adds the route's signature headers to h, and returns their names.
func (p Prober) addPlaceholders(h http.Header) (names []string) {
	for _, name := range p.Route.Verifier.Headers() {
		// A web server may reject or replace an invalid value in a header that it interprets.
		interpreted := name == "Host" || name == "Date" || strings.HasPrefix(name, "Content-")
		if interpreted || h[name] != nil || len(names) == maxPlaceholders {
			continue
		}
		h.Set(name, placeholder)
		names = append(names, name)
	}
	return names
}
