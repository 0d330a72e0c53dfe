package proxy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/engine/problem"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
	"oncegate/transport/inflight"
)

// isSubmission reports whether a request on the path of one of the app's own forms can be
// claimed. Such a route verifies nothing, so other requests pass through to the app.
func isSubmission(r *config.Route, h requestMeta) bool {
	if !slices.Contains(r.Methods, h.method) || h.length > r.MaxBody || !servesHost(r, h) {
		return false
	}
	caller := r.DoubleSubmit.Caller
	if caller == nil || r.OnMissingKey != config.FallbackForward {
		return true
	}
	_, err := caller.Extract(keyextract.Parse(&delivery.Delivery{Header: h.header}))
	return err == nil
}

// identifyForm extracts a form's key without first reserving capacity to forward the form.
// This way a second click is recognized as a duplicate even under overload, when it might
// otherwise be forwarded without a claim.
//
// Parsing a large form can exceed the memory budget for new requests ([inflight.Unread]). If
// that happens, identifyForm moves the request to the budget for unsigned deliveries and
// tries again.
func (x *exchange) identifyForm(ctx context.Context) inspection {
	first := x.identify(ctx)
	if !errors.Is(first.err, inflight.ErrUnread) {
		return first
	}
	x.forgetParsed()
	if x.slot.Move(inflight.Unsigned) {
		if second := x.identify(ctx); !errors.Is(second.err, keyextract.ErrNoCapacity) {
			return second
		}
	}
	return first // a delivery that fails with ErrUnread is never forwarded
}

// deliverForm replaces exchange.deliver on a double-submit route.
func (x *exchange) deliverForm(ctx context.Context) engine.Result {
	in := &x.inspection
	var noCapacity error
	if !x.slot.Admitted() && !errors.Is(in.err, inflight.ErrUnread) {
		noCapacity = x.reserve()
	}
	if err := x.screenUnsigned(ctx); err != nil {
		return engine.Reject(err)
	}
	switch {
	case in.err != nil, noCapacity != nil && in.handshake != "":
		return x.fallBack(ctx, engine.Reject(cmp.Or(noCapacity, in.err)))
	case in.handshake != "":
		return x.deliverHandshake(ctx)
	case noCapacity != nil:
		return x.h.submissions.join(ctx, x, noCapacity)
	}
	return x.h.submissions.submit(ctx, x)
}

// A submission is a form that this process is delivering.
//
// A browser abandons the first request when it sends the second. The second therefore needs
// the whole response to the first, including what is never stored: cookies and failures.
type submission struct {
	cookies lock.Digest // see cookieDigest
	done    chan struct{}

	// These fields are valid once done is closed. A response is nil if it cannot be shared.
	forSameCookies  *lock.Response
	forOtherCookies *lock.Response
	attempt         int
	unknown         *engine.Result // set if the app received the form but did not respond
}

// cookieDigest returns a digest of the request's cookies. A duplicate receives the first
// response's Set-Cookie headers only if the digests match, so that knowing a visitor's CSRF
// token is not enough to get their session. The digest is zero if the route already
// identifies callers by cookie.
func (x *exchange) cookieDigest() (sum lock.Digest) {
	if x.route.DoubleSubmit.ByCookie {
		return sum
	}
	return sha256.Sum256([]byte(strings.Join(x.request.Delivery.Header["Cookie"], ";")))
}

// submissions maps claim keys to running submissions. The in-flight limit bounds its size.
type submissions struct{ running sync.Map }

// submit delivers a form, or waits for an identical one that is already running.
func (all *submissions) submit(ctx context.Context, x *exchange) engine.Result {
	key := x.route.ClaimKey(x.request.Values.Keys[0])
	own := &submission{cookies: x.cookieDigest(), done: make(chan struct{})}
	for {
		found, running := all.running.LoadOrStore(key, own)
		if !running {
			break
		}
		if result, ok := found.(*submission).await(ctx, x); ok {
			return result
		}
	}
	defer close(own.done)
	defer all.running.Delete(key)
	result := x.deliverEvents(ctx)
	own.share(x, result)
	return result
}

// join handles a form that arrives when there is no capacity to claim it. If an identical
// form is running, join waits for its result. Otherwise the route's overload policy decides
// whether the form is rejected or forwarded without a claim.
func (all *submissions) join(ctx context.Context, x *exchange, noCapacity error) engine.Result {
	found, running := all.running.Load(x.route.ClaimKey(x.request.Values.Keys[0]))
	if !running {
		return x.fallBack(ctx, engine.Reject(noCapacity))
	}
	x.request.Delivery.Body = nil // waiting must not use memory
	x.slot.Leave()
	if result, ok := found.(*submission).await(ctx, x); ok {
		return result
	}
	return engine.Reject(noCapacity)
}

// await waits for s to finish, and returns the result for x, a duplicate of the same form.
// The result is a busy rejection if the route's wait expires first. ok is false if s ended
// without a response that x may receive.
func (s *submission) await(ctx context.Context, x *exchange) (_ engine.Result, ok bool) {
	ctx, cancel := context.WithDeadline(ctx, x.arrived.Add(x.route.Wait))
	defer cancel()
	defer func(start time.Time) { x.report.Waited += time.Since(start) }(time.Now())
	x.report.Key, x.report.Tags, x.report.Duplicate = x.request.Values.Keys[0], x.request.Values.Tags, true
	select {
	case <-ctx.Done():
		return engine.Reject(problem.ErrBusy), true
	case <-s.done:
	}
	if s.unknown != nil {
		return *s.unknown, true
	}
	response := s.forOtherCookies
	if x.cookieDigest() == s.cookies {
		response = s.forSameCookies
	}
	if response == nil {
		return engine.Result{}, false
	}
	x.report.Attempt = s.attempt
	return engine.Replay(outcome.Waited, response), true
}

// share saves the result for the clicks that are waiting. This works even if the store is
// down and the form was forwarded without a claim.
func (s *submission) share(x *exchange, result engine.Result) {
	if result.Outcome == outcome.Unknown {
		s.unknown = new(result)
	}
	response := result.Response
	if response == nil {
		return
	}
	s.forSameCookies = response.ForReplay(append([]string{"Set-Cookie"}, x.route.ReplayHeaders...))
	s.attempt = x.report.Attempt
	switch {
	case x.route.Succeeds(response.Status) && result.Outcome != outcome.Failed:
		s.forOtherCookies = response.ForReplay(x.route.ReplayHeaders)
	case problem.ServerError(response.Status):
		// The form may have taken effect, so it must not run again. Share only the status,
		// because a debug page can show the first request's cookies.
		s.forOtherCookies = &lock.Response{Status: response.Status, Stub: true}
	}
}
