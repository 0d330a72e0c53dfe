package proxy

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/engine/problem"
	"oncegate/telemetry/outcome"
	"oncegate/transport/httpserver"
	"oncegate/transport/inflight"
)

// observe passes a delivery through as if there were no route, and reports what enforcing
// would have done. It records verified successes in the background.
func (x *exchange) observe(ctx context.Context) {
	h, out := x.h, &x.report
	if !h.unauthenticated.Enter() {
		result := engine.Reject(inflight.ErrOverload)
		x.request.Note(result)
		x.writeRejection(result)
		return
	}
	defer h.unauthenticated.Leave()
	x.w.Timeout = h.pageTimeout // as if there were no route
	seen := &observedBody{ReadCloser: x.req.Body, limiter: h.limiter, length: x.req.ContentLength, limit: x.route.MaxBody}
	var body io.ReadCloser = seen
	if x.req.ContentLength == 0 {
		body = http.NoBody
	}
	responded := false
	defer func() { // also runs if a broken response aborts the handler
		whole, ok := seen.end()
		err := checkMeta(x.route.Route, metaOf(x.req))
		if err == nil && seen.tooLarge() && x.route.Run != config.RunTurns {
			err = problem.ErrTooLarge
		}
		switch {
		case err != nil:
			noteRejection(out, x.route, err)
			x.noteSignature(nil, false, err)
		case ok:
			x.inspectObserved(ctx, whole, responded)
		default:
			out.Detail = "not inspected: the body was incomplete or could not be buffered"
		}
		x.noteTrial(responded)
		seen.release()
	}()
	x.forwardAsIs(ctx, body, outcome.Observed)
	responded = out.Result == outcome.Observed && out.Error == outcome.ErrorNone
}

// forwardAsIs streams the delivery to the app like any pass-through request. result applies if
// the app responds.
func (x *exchange) forwardAsIs(ctx context.Context, body io.ReadCloser, result outcome.Result) {
	req := x.req.WithContext(ctx)
	req.Body = body
	to := x.table.proxies[x.route.Upstream]
	paced := httpserver.NewPacedBody(x.w, req, x.h.uploadTimeout)
	req.Header = x.req.Header.Clone()
	req.Header.Del("Upgrade") // an upgraded connection could bypass the route
	w := &statusWriter{ResponseWriter: x.w, result: result, final: !req.ProtoAtLeast(1, 1)}
	defer func() {
		x.report.Result = w.result
		x.report.Status = w.status
		x.report.Error = w.class
	}()
	guarded, err := x.table.public.Guard(routingRequest(req, req.RequestURI), req.Body, enforced)
	if err != nil { // an observed route must not be a bypass for an enforced one
		paced.End()
		rejectPassThrough(w, errors.Join(problem.ErrTarget, err))
		return
	}
	req.Body = guarded
	to.serve(w, req, x.table.Config, paced)
}

// inspectObserved inspects a delivery after it has been forwarded. responded is true if the
// app's response was received completely.
func (x *exchange) inspectObserved(ctx context.Context, body []byte, responded bool) {
	d := delivery.Of(x.req, body, x.arrived, x.remote)
	memory := spareMemory{limiter: x.h.limiter}
	defer memory.release()
	d.Grow = memory.grow
	ctx = context.WithoutCancel(ctx)
	r, in := chooseEndpoint(ctx, x.candidates, d)
	x.setRoute(r)
	x.noteObserved(d, identify(ctx, r.Route, d, r.Verifier, in), responded)
}

// observeVerified forwards a delivery without a claim. Its route is not enforced, but shares
// its URL with one that is, so the delivery had to be verified first.
func (x *exchange) observeVerified(ctx context.Context) {
	if err := x.screenUnsigned(); err != nil {
		x.reject(err)
		return
	}
	if !x.slot.Admitted() {
		x.reject(inflight.ErrOverload)
		return
	}
	result := x.callEngine(ctx, engine.Unclaimed{Outcome: outcome.Observed})
	x.respond(result)
	responded := result.Err == nil && !x.truncated
	x.noteObserved(x.request.Delivery, x.inspection, responded)
	x.noteTrial(responded)
}

// noteObserved reports what enforcing would have done with a forwarded delivery, and records
// a verified success.
func (x *exchange) noteObserved(d *delivery.Delivery, in inspection, responded bool) {
	h, r, out := x.h, x.route, &x.report
	if r.Handling == config.HandleOff {
		return
	}
	out.Verified = in.auth == authSignature
	out.SuccessRedirect = r.RedirectSucceeds(d, out.Status, x.w.Header())
	defer x.noteSignature(d, in.signed, in.err)
	if in.err != nil {
		noteRejection(out, r, in.err)
		return
	}
	if len(in.values.Keys) == 0 {
		return // a handshake, or the route has no key
	}
	out.Key = in.values.Keys[0]
	out.MoreKeys = in.values.Keys[1:]
	out.Payload = r.PayloadDigest(d)
	out.Tags = in.values.Tags
	out.Unauthenticated = r.Verifier == nil
	x.observed = observation{in.values, marksDone(r, out)}
	if responded && out.Verified && marksDone(r, out) {
		h.engine.RecordObserved(r, d, in.values)
	}
}

// noteTrial records whether the app would have missed a delivery that it accepted, had the route
// been enforced. Call it when the rest of the report is complete.
func (x *exchange) noteTrial(responded bool) {
	r, out := x.route, &x.report
	// Frameworks accept OPTIONS without running the handler.
	if !responded || !marksDone(r, out) || x.req.Method == http.MethodOptions {
		return
	}
	switch {
	case out.Rejection == outcome.Unverified && out.Signature == outcome.SignatureWrong:
		out.Trial = outcome.TrialWrongSignature
	case out.Rejection == outcome.Unverified:
		out.Trial = outcome.TrialUnsigned
	case out.Rejection == outcome.Unavailable:
		out.Trial = outcome.TrialUnverifiable
	case out.Rejection == outcome.Malformed:
		out.Trial = outcome.TrialMalformed
	case out.Rejection == outcome.Unkeyed:
		out.Trial = outcome.TrialBadKey
	case out.Key != "", !r.UsesKeys() && out.Detail == "": // a notification has no key
		out.Trial = outcome.TrialPassed
	}
}

// marksDone reports whether the app's response would mark an event done on an enforced route.
func marksDone(r *engine.Route, out *outcome.Outcome) bool {
	return out.SuccessRedirect || r.Succeeds(out.Status) && !r.UnknownStatuses.Has(out.Status)
}

// errNoSpare means that an observed delivery could not be inspected with the spare capacity.
var errNoSpare = errors.New("not inspected: not enough spare memory")

// noteRejection records in out why an enforced route would not have claimed the delivery,
// and whether that route would have rejected it.
func noteRejection(out *outcome.Outcome, r *engine.Route, err error) {
	if errors.Is(err, errNoSpare) {
		out.Detail = errNoSpare.Error() // not a finding about the delivery
		return
	}
	row := problem.Of(err)
	if !row.ForwardsOn(r.Route) {
		out.Rejection = row.Outcome
	}
	if out.Error == outcome.ErrorNone {
		out.Error = row.Class
	}
	out.Detail = err.Error()
}

// An observedBody keeps a copy of what is read from it, as long as there is spare capacity.
type observedBody struct {
	io.ReadCloser
	limiter       *inflight.Limiter
	length, limit int64

	// The exchange may end while another goroutine is still reading the body.
	mu       sync.Mutex // guards the fields below
	body     []byte
	reserved int64
	read     int64 // all bytes read, whether copied or not
	stopped  bool  // no more data is copied
	eof      bool
}

func (w *observedBody) Read(b []byte) (int, error) {
	n, err := w.ReadCloser.Read(b)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.eof = w.eof || err == io.EOF
	w.read += int64(n)
	switch {
	case w.stopped:
	case int64(len(w.body)+n) > w.limit, !w.grow(len(w.body) + n):
		w.discard()
	default:
		w.body = append(w.body, b[:n]...)
	}
	return n, err
}

// grow makes sure that the copy can hold size bytes. It returns false if there is no capacity.
func (w *observedBody) grow(size int) bool {
	if size <= cap(w.body) {
		return true
	}
	size = max(size, 2*cap(w.body), initialBuffer)
	if !w.limiter.Reserve(int64(size - cap(w.body))) {
		return false
	}
	w.reserved += int64(size - cap(w.body))
	w.body = append(make([]byte, 0, size), w.body...)
	return true
}

func (w *observedBody) discard() {
	w.limiter.Release(w.reserved)
	w.stopped = true
	w.body = nil
	w.reserved = 0
}

// end stops copying. It returns the copy, and whether that is the whole body.
func (w *observedBody) end() (body []byte, whole bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	reachedEnd := w.eof || int64(len(w.body)) == w.length
	whole = reachedEnd && !w.stopped
	w.stopped = true
	return w.body, whole
}

// tooLarge reports whether the body exceeded the route's limit.
func (w *observedBody) tooLarge() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.read > w.limit
}

// release discards the copy and releases its capacity.
func (w *observedBody) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.discard()
}
