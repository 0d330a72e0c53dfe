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
	"slices"
	"strings"
	"time"

	"oncegate/config"
)

// A Responder is who answered a probe.
type Responder string

// The responders.
const (
	Oncegate Responder = "oncegate" // on the route that was meant
	Nobody   Responder = "nobody"   // a redirect to the route, or what a path gets that has no handler
	Unsure   Responder = "unsure"   // another redirect or 404 than such a path gets: a web server's, or a handler's
	Other    Responder = "other"    // the probe went round the route
	None     Responder = "none"     // no answer, or a gateway's 502, 503 or 504
)

// A Reply is what became of one probe.
type Reply struct {
	By     Responder
	Status int         // 0 where there was no answer
	Mode   config.Mode // the route's, in the oncegate that answered
	Server string      // what somebody else calls itself: hostile text, of 40 characters at most
	Err    error       // why there was no answer

	allow    string  // the header Allow
	location url.URL // where a redirect leads
}

// String says who answered, for a person.
func (r Reply) String() string {
	switch {
	case r.By == Oncegate:
		return "answered by oncegate"
	case os.IsTimeout(r.Err):
		return "no answer in time"
	case r.Err != nil:
		return "no answer: " + r.Err.Error()
	case r.Mode != "":
		return "answered by another route, or by another app's oncegate"
	case r.By == Unsure:
		return fmt.Sprintf("answered %d, unlike a path that has no handler", r.Status)
	case r.By == Nobody && r.Status/100 == 3:
		return fmt.Sprintf("answered %d, a redirect", r.Status)
	case r.By == Nobody:
		return fmt.Sprintf("answered %d, like a path that has no handler", r.Status)
	case r.Server != "":
		return fmt.Sprintf("answered %d by %q or the app behind it, not by oncegate", r.Status, r.Server)
	}
	return fmt.Sprintf("answered %d, and not by oncegate", r.Status)
}

// NewClient returns a client for probes: it follows no redirect, and keeps no
// connection, since a kept one stays with a web server's old configuration.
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

// methods are those to probe with, the best first. Where nothing is verified, the app
// may take any POST for an event, so a probe that goes round oncegate must not be one.
func (p Prober) methods() []string {
	switch {
	case p.takesUnsigned():
		return append([]string{http.MethodOptions}, p.Route.Methods...)
	case slices.Contains(p.Route.Methods, http.MethodPost):
		return append([]string{http.MethodPost}, p.Route.Methods...)
	}
	return p.Route.Methods
}

func (p Prober) takesUnsigned() bool { return p.Route.Verifier == nil || p.Route.WhenVerified }

// Send sends one probe to a raw target at an origin (scheme and host). It does not tell
// Nobody from Other.
func (p Prober) Send(ctx context.Context, origin *url.URL, target string) Reply {
	return p.send(ctx, p.Route.Pattern.Method(p.methods()), origin, target)
}

func (p Prober) send(ctx context.Context, method string, origin *url.URL, target string) Reply {
	nonce := rand.Text()
	req, err := http.NewRequestWithContext(ctx, method, origin.Scheme+"://"+origin.Host+target, nil)
	if err != nil {
		return Reply{By: None, Err: errors.Unwrap(err)}
	}
	for name, value := range p.Route.Pattern.Header() {
		req.Header.Set(name, value)
	}
	req.Header.Set(header, nonce)
	req.Header.Set("User-Agent", userAgent)
	resp, err := p.Client.Do(req)
	if err != nil {
		return Reply{By: None, Err: errors.Unwrap(err)} // without the URL
	}
	defer resp.Body.Close()
	// Only so that no server is cut off in the middle of a page: the head says it all.
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 64<<10))

	reply := Reply{By: Other, Status: resp.StatusCode, Server: fmt.Sprintf("%.40s", resp.Header.Get("Server"))}
	reply.allow = strings.Join(resp.Header["Allow"], ",")
	if to, err := resp.Location(); err == nil && reply.Status/100 == 3 {
		reply.location = *to
	}
	got, mode, _ := strings.Cut(resp.Header.Get(header), " ")
	if m := config.Mode(mode); m == config.ModeEnforce || m == config.ModeObserve {
		reply.Mode = m
	}
	switch {
	case got == proof(nonce, p.Namespace, p.Route.Name):
		reply.By = Oncegate
	case reply.Status >= http.StatusBadGateway && reply.Status <= http.StatusGatewayTimeout:
		reply.By = None
	}
	return reply
}
