package proxy

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/proxy/internal/passthrough"
	"oncegate/engine/problem"
	"oncegate/telemetry/outcome"
	"oncegate/transport/clientconn"
	"oncegate/transport/inflight"
)

// observe passes a delivery on as if there were no route, and notes what it saw
// go by.
func (h *Handler) observe(ctx context.Context, x *exchange, out *outcome.Outcome) {
	if !h.strangers.Enter(ctx) {
		refused := refuse(inflight.ErrOverload)
		refused.note(out, x.route)
		_ = refused.write(x.w, x.req.Method, x.route) // a refusal never breaks off
		return
	}
	defer h.strangers.Leave()
	x.w.Timeout = h.pageTime // as if there were no route
	seen := &observedBody{ReadCloser: x.req.Body, limiter: &h.limiter, length: x.req.ContentLength, most: x.route.MaxBody}
	var body io.ReadCloser = seen
	if x.req.ContentLength == 0 {
		body = http.NoBody
	}
	defer func() { // also when an answer that broke off ends the handler
		whole, ok := seen.end()
		err := admit(x.route.Route, headOf(x.req))
		if err == nil && seen.large() {
			err = problem.ErrTooLarge
		}
		switch {
		case err != nil:
			noteRefusal(out, x.route, err)
		case ok:
			h.look(ctx, x, whole, out)
		default:
			out.Detail = "the body was not seen whole"
		}
		seen.giveBack()
	}()
	x.forwardAsIs(ctx, body, out)
}

// forwardAsIs takes a delivery along the way of all other traffic.
func (x *exchange) forwardAsIs(ctx context.Context, body io.ReadCloser, out *outcome.Outcome) {
	req := x.req.WithContext(ctx)
	req.Body = body
	to := x.route.pages
	paced := clientconn.NewPacedBody(x.w, req, to.Pace(x.table.config))
	req.Header = x.req.Header.Clone()
	req.Header.Del("Upgrade") // nobody leaves the ways of a route
	w := &passthrough.StatusWriter{ResponseWriter: x.w, Result: outcome.Observed, Final: !req.ProtoAtLeast(1, 1)}
	defer func() {
		out.Result, out.Status, out.Error = w.Result, w.Status, w.Class
	}()
	guarded, err := x.table.routes.Guard(lookedUp(req, req.RequestURI), req.Body, enforced)
	if err != nil { // an observed route is no way round an enforced one
		paced.End()
		passthrough.Refuse(w, errors.Join(problem.ErrTarget, err))
		return
	}
	req.Body = guarded
	to.Serve(w, req, x.table.config, paced)
}

// look notes what enforcing would have made of a delivery.
func (h *Handler) look(ctx context.Context, x *exchange, body []byte, out *outcome.Outcome) {
	r := x.route
	d := delivery.Of(x.req, body, x.arrived, x.remote)
	var taken int64
	d.Grow = func(n int64) error {
		if !h.limiter.Take(n) {
			return errNoSpare
		}
		taken += n
		return nil
	}
	defer func() { h.limiter.GiveBack(taken) }()
	j := judge(context.WithoutCancel(ctx), r.Route, d, r.Verifier)
	out.Verified = j.voucher == bySignature
	if j.err != nil {
		noteRefusal(out, r, j.err)
		return
	}
	if len(j.values.Keys) == 0 {
		return // a handshake, or the route has no key
	}
	out.Key, out.MoreKeys = j.values.Keys[0], j.values.Keys[1:]
	out.Payload, out.Unproven = r.payload(d), r.Verifier == nil
	h.seen.compare(out, r, j.values)
}

// compare notes whether a delivery is a duplicate: a batch is where nothing of
// it is new; and whether one of its events came before with another payload.
func (s *sightings) compare(out *outcome.Outcome, r *route, values keyextract.Values) {
	var oldest time.Duration
	out.Duplicate, out.WouldReplay, out.Tags = true, true, values.Tags
	done := r.Succeeds(out.Status)
	for i, key := range values.Keys {
		payload := out.Payload
		if values.Sums != nil {
			payload = values.Sums[i]
		}
		before, again := s.note(lock.KeyOf(r.namespace, r.Scope, key), payload, done)
		out.Duplicate = out.Duplicate && again
		taken := before.taken != lock.Digest{}
		out.WouldReplay = out.WouldReplay && taken
		out.Differs = out.Differs || taken && before.taken != payload
		if again {
			oldest = max(oldest, time.Since(before.at))
		}
	}
	noteMismatch(out, r.Route, lock.Replay, values.Torn)
	if out.Duplicate {
		out.Age = oldest
	}
}

// errNoSpare: what is only watched is looked at as far as there is room to spare.
var errNoSpare = errors.New("no room to spare for a look at it")

// noteRefusal notes what enforcing would have refused a delivery for.
func noteRefusal(out *outcome.Outcome, r *route, err error) {
	if errors.Is(err, errNoSpare) {
		out.Detail = errNoSpare.Error() // which says nothing of the delivery
		return
	}
	row := problem.Of(err)
	if !row.ForwardsOn(r.Route) {
		out.Refusal = row.Word
	}
	if out.Error == outcome.ErrorNone {
		out.Error = row.Class
	}
	out.Detail = err.Error()
}

// An observedBody is a body that keeps what is read of it, as far as there is room to
// spare.
type observedBody struct {
	io.ReadCloser
	limiter      *inflight.Limiter
	length, most int64

	// An exchange may be over while the body is still being read.
	mu   sync.Mutex // guards what follows
	body []byte
	room int64
	read int64 // bytes, kept or not
	lost bool  // nothing is kept any more
	eof  bool
}

func (w *observedBody) Read(b []byte) (int, error) {
	n, err := w.ReadCloser.Read(b)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.eof = w.eof || err == io.EOF
	w.read += int64(n)
	switch {
	case w.lost:
	case int64(len(w.body)+n) > w.most, !w.makeRoom(len(w.body) + n):
		w.lose()
	default:
		w.body = append(w.body, b[:n]...)
	}
	return n, err
}

// makeRoom makes the body able to grow to size.
func (w *observedBody) makeRoom(size int) bool {
	if size <= cap(w.body) {
		return true
	}
	size = max(size, 2*cap(w.body), firstRoom)
	if !w.limiter.Take(int64(size - cap(w.body))) {
		return false
	}
	w.room += int64(size - cap(w.body))
	w.body = append(make([]byte, 0, size), w.body...)
	return true
}

func (w *observedBody) lose() {
	w.limiter.GiveBack(w.room)
	w.lost, w.body, w.room = true, nil, 0
}

// end ends the keeping, and returns the body if it was seen whole.
func (w *observedBody) end() (body []byte, whole bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	whole = !w.lost && (w.eof || int64(len(w.body)) == w.length)
	w.lost = true
	return w.body, whole
}

// large reports whether more has come than the route takes.
func (w *observedBody) large() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.read > w.most
}

// giveBack gives back the room of a body that has been looked at.
func (w *observedBody) giveBack() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lose()
}

// maxSeen bounds the memory of observed events.
const maxSeen = 1 << 16

// sightings remember when observed events were seen first: the last maxSeen of
// them. They are safe for concurrent use.
type sightings struct {
	mu    sync.Mutex // guards what follows
	first map[lock.Key]sighting
	order []lock.Key // a ring
	next  int
}

// A sighting is when an event was first seen, and what was said of it when the app
// took it; zero: it has not yet.
type sighting struct {
	at    time.Time
	taken lock.Digest
}

// note remembers an event. It returns what was known of it before, if anything was.
func (s *sightings) note(k lock.Key, payload lock.Digest, taken bool) (before sighting, again bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if first, ok := s.first[k]; ok {
		if first.taken == (lock.Digest{}) && taken {
			s.first[k] = sighting{first.at, payload}
		}
		return first, true
	}
	if s.first == nil {
		s.first = make(map[lock.Key]sighting)
	}
	if len(s.order) < maxSeen {
		s.order = append(s.order, k)
	} else {
		delete(s.first, s.order[s.next])
		s.order[s.next] = k
		s.next = (s.next + 1) % maxSeen
	}
	if !taken {
		payload = lock.Digest{}
	}
	s.first[k] = sighting{time.Now(), payload}
	return sighting{}, false
}
