package proxy

import (
	"net/http"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/problem"
	"oncegate/transport/routing"
)

// A requestMeta is what is known about a request before its body is read.
type requestMeta struct {
	method, host, target string
	header               http.Header
	length               int64 // of the body, or -1 if unknown
}

func metaOf(req *http.Request) requestMeta {
	return requestMeta{req.Method, req.Host, req.RequestURI, req.Header, req.ContentLength}
}

func metaOfDelivery(d *delivery.Delivery) requestMeta {
	return requestMeta{d.Method, d.Host, d.Target, d.Header, int64(len(d.Body))}
}

// checkMeta rejects a request that cannot be a valid delivery, so that its body need not be read.
func checkMeta(r *config.Route, meta requestMeta) error {
	switch {
	case !routing.ValidTarget(meta.method, meta.target):
		return problem.ErrTarget
	case r.Run == config.RunTurns:
		return nil
	case !slices.Contains(r.Methods, meta.method) && !(isPageView(meta) && r.RequiresSignature()):
		return problem.ErrMethod
	case !slices.Contains(r.Methods, meta.method) && !allowsHandshake(r, meta.method):
		return problem.ErrPageView
	case !servesHost(r, meta):
		return problem.ErrHost
	case meta.length > r.MaxBody:
		return problem.ErrTooLarge
	case r.Verifier == nil:
		return nil
	case anyDisallowed(r, methodOverrides(meta)):
		return problem.ErrMethod
	}
	err := r.Verifier.Precheck(meta.header)
	if err != nil && allowsUnsignedHandshake(r, meta.method) && meta.length <= maxUnsignedHandshake {
		return nil
	}
	return err
}

// servesHost reports whether the route serves every host that the request names.
func servesHost(r *config.Route, meta requestMeta) bool {
	if len(r.Pattern.Hosts) == 0 {
		return true
	}
	foreign := func(host string) bool { return !r.Pattern.ServesHost(host) }
	return !foreign(meta.host) && !slices.ContainsFunc(routing.ForwardedHosts(meta.header), foreign)
}

// anyDisallowed reports whether a method override names a method that the route does not
// allow. Signatures do not cover overrides, and a framework's automatic 200 for OPTIONS
// would mark the event done.
func anyDisallowed(r *config.Route, overrides []string) bool {
	return slices.ContainsFunc(overrides, func(m string) bool { return !slices.Contains(r.Methods, strings.ToUpper(m)) })
}

// maxUnsignedHandshake limits the body of an unsigned handshake. Real ones are tiny.
const maxUnsignedHandshake = 64 << 10

// bodyLimit returns the largest allowed body in bytes, and the error to report for a larger
// one. If a route requires signatures except on handshakes (a provider's test of the
// endpoint), an unsigned request gets the much smaller limit for handshakes. Above that
// limit, the request is rejected for its missing signature.
func bodyLimit(r *config.Route, meta requestMeta) (int64, error) {
	if r.Verifier == nil || !allowsUnsignedHandshake(r, meta.method) {
		return r.MaxBody, problem.ErrTooLarge
	}
	if err := r.Verifier.Precheck(meta.header); err != nil {
		return min(r.MaxBody, maxUnsignedHandshake), err
	}
	return r.MaxBody, problem.ErrTooLarge
}

func allowsHandshake(r *config.Route, method string) bool {
	return slices.ContainsFunc(r.Handshakes, func(h config.Handshake) bool { return slices.Contains(h.Methods, method) })
}

func allowsUnsignedHandshake(r *config.Route, method string) bool {
	return slices.ContainsFunc(r.Handshakes, func(h config.Handshake) bool {
		return h.Unsigned && slices.Contains(h.Methods, method)
	})
}
