package proxy

import (
	"net/http"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/proxy/internal/problem"
	"oncegate/transport/routing"
)

// A head is what is known of a delivery before its body is read.
type head struct {
	method, target string
	header         http.Header
	length         int64 // of the body; -1: not announced
}

func headOf(req *http.Request) head {
	return head{req.Method, req.RequestURI, req.Header, req.ContentLength}
}

// headOfWhole is the head of a delivery that was read.
func headOfWhole(d *delivery.Delivery) head {
	return head{d.Method, d.Target, d.Header, int64(len(d.Body))}
}

// admit looks at the head alone: nothing is read for a stranger.
func admit(r *config.Route, h head) error {
	switch {
	case !routing.ValidTarget(h.method, h.target):
		return problem.ErrTarget
	case !slices.Contains(r.Methods, h.method):
		return problem.ErrMethod
	case h.length > r.MaxBody:
		return problem.ErrTooLarge
	case r.Verifier == nil:
		return nil
	case foreign(r, posedMethods(h)):
		return problem.ErrMethod
	case r.WhenVerified:
		return nil
	}
	err := r.Verifier.Plausible(h.header)
	if err != nil && mayBeUnsigned(r, h.method) && h.length <= maxHandshake {
		return nil
	}
	return err
}

// foreign reports whether one of the methods that a delivery poses as is not its route's. A
// signature does not vouch for that, and the 200 that a framework gives an OPTIONS by itself
// would make the event done.
func foreign(r *config.Route, posed []string) bool {
	return slices.ContainsFunc(posed, func(m string) bool { return !slices.Contains(r.Methods, strings.ToUpper(m)) })
}

// maxHandshake bounds the body of a handshake that comes unsigned: it is a word or
// two, or nothing.
const maxHandshake = 64 << 10

// mostOf returns how large a delivery's body may be, and what it means if it is
// larger: one that can be nothing but an unsigned handshake lacks a signature then.
func mostOf(r *config.Route, h head) (int64, error) {
	if r.Verifier == nil || r.WhenVerified || !mayBeUnsigned(r, h.method) {
		return r.MaxBody, problem.ErrTooLarge
	}
	if err := r.Verifier.Plausible(h.header); err != nil {
		return min(r.MaxBody, maxHandshake), err
	}
	return r.MaxBody, problem.ErrTooLarge
}

// mayBeUnsigned reports whether a handshake with this method may come without a
// signature.
func mayBeUnsigned(r *config.Route, method string) bool {
	return slices.ContainsFunc(r.Handshakes, func(h config.Handshake) bool {
		return h.Unsigned && slices.Contains(h.Methods, method)
	})
}
