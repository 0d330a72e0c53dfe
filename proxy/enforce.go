package proxy

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/proxy/internal/problem"
	"oncegate/telemetry/outcome"
	"oncegate/transport/clientconn"
	"oncegate/transport/clientip"
	"oncegate/transport/inflight"
)

// An exchange is a sender's request on a route, and the way back to the sender.
type exchange struct {
	w       *clientconn.DeadlineWriter
	req     *http.Request
	table   *table
	route   *route
	arrived time.Time
	remote  netip.Addr // behind trusted proxies
	// stranger: until it is answered it is counted among those who come without a
	// signature.
	stranger bool
	slot     inflight.Slot
	out      outcome.Outcome
}

// serveRoute serves a request on a route. It returns when all is done, also when the
// sender has left long before.
func (h *Handler) serveRoute(w http.ResponseWriter, req *http.Request, t *table, r *route) {
	x := &exchange{w: clientconn.NewDeadlineWriter(w, h.answerTime), req: req, table: t, route: r, arrived: time.Now()}
	x.remote = clientip.Of(t.config.TrustedProxies, req.RemoteAddr, req.Header)
	lingers, err := h.deliver(x)
	if lingers { // and is in flight no more
		clientconn.Linger(w, req.Body)
	}
	if err != nil {
		panic(http.ErrAbortHandler) // how net/http is told to break an answer off
	}
}

// deliver takes a delivery its way, and records how it ended. Lingers says that it was
// answered before its body was read, which is still coming; an error, that the answer
// broke off.
func (h *Handler) deliver(x *exchange) (lingers bool, err error) {
	h.deliveries.Add(1)
	defer h.deliveries.Done()
	ctx, span := h.tel.StartServer(x.req.Context(), x.req, x.route.Name)
	out, s := &x.out, &x.slot
	x.noteArrival()
	defer func() {
		conclude(out, x.route)
		if ctx.Err() != nil {
			// Nobody was left to answer.
			out.Status, out.Error = 0, cmp.Or(out.Error, outcome.ErrorCanceled)
		}
		h.tel.Record(ctx, out)
		span.End(ctx, out.Status, out.Error)
	}()
	defer x.w.Renew()
	if x.route.Mode == config.ModeObserve {
		h.observe(ctx, x, out)
		return false, nil
	}
	defer h.leaveStrangers(x)
	defer s.Leave()
	d, res := h.enforce(ctx, x, s, out)
	defer res.close()
	res.note(out, x.route)
	if refused, ok := res.(*refusal); ok {
		// Who takes its time over the answer holds nothing meanwhile.
		s.Leave()
		if d == nil && x.req.ContentLength != 0 {
			// Else the server would wait for the rest of the body before it lets the
			// answer out. It is waited for afterwards, and not for ever.
			refused.closes = true
			lingers = h.awaitsRest(x, s, refused.err)
		}
	}
	if err = res.write(x.w, x.req.Method, x.route); err != nil {
		out.Error, out.Detail = problem.ClassOf(err), brokeOff
	}
	return lingers, err
}

// enforce is the request flow on an enforced route. It returns what the sender is to
// be answered, and the delivery, where it came whole.
func (h *Handler) enforce(ctx context.Context, x *exchange, s *inflight.Slot, out *outcome.Outcome) (*delivery.Delivery, response) {
	r := x.route
	if r.Verifier == nil && !h.enterStrangers(ctx, x) {
		return nil, refuse(inflight.ErrOverload)
	}
	if err := admit(r.Route, headOf(x.req)); err != nil {
		return nil, refuse(err)
	}
	var cancel context.CancelFunc // ends a wait for keys when the room is needed for another
	if r.Verifier != nil && !r.Verifier.Local() {
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
	}
	s.Bind(cancel, x.w.Control, x.arrived)
	d, err := h.read(x, s)
	if err != nil {
		return nil, refuse(unlessDropped(err, s))
	}
	read := s.Held()
	j := authenticate(ctx, r.Route, d, r.Verifier)
	if j.voucher == byNobody {
		return d, refuse(unlessDropped(j.err, s))
	}
	*j.doc = *keyextract.Parse(d) // what was parsed for a stranger is forgotten, with its room
	s.Shrink(read)
	j = x.identify(ctx, d, j)
	out.Verified = j.voucher == bySignature
	f := &forwarding{h: h, route: r, delivery: d, judgement: j, slot: s, out: out, toInbox: r.Inbox.On}
	if j.err != nil || !r.SplitBatches { // which are cut by what was read of them
		s.Shrink(read + int64(j.values.Size()))
		f.judgement.doc = nil
	}
	// A form may be a second click, which needs no seat, and must not be forwarded for want of
	// room to find that out.
	var noRoom error
	if r.DoubleSubmit != nil && !s.Seated() && !errors.Is(j.err, inflight.ErrUnread) {
		noRoom = x.seat(s, j.voucher)
	}
	switch {
	case j.voucher != bySignature && x.table.choosesAnother(r, x.req, d.Body):
		return d, refuse(problem.ErrTarget)
	case j.voucher == byMode && !h.enterStrangers(ctx, x):
		return d, refuse(inflight.ErrOverload)
	case j.err != nil, noRoom != nil && j.handshake != "":
		return d, f.refuseOrForward(ctx, refuse(cmp.Or(noRoom, j.err)))
	case j.handshake != "":
		if j.voucher == byShape && !h.enterStrangers(ctx, x) {
			return d, refuse(inflight.ErrOverload)
		}
		return d, f.unclaimed(ctx, outcome.Handshake)
	case r.DoubleSubmit != nil:
		return d, h.submissions.submit(ctx, f, noRoom)
	}
	res := f.claim(ctx)
	if refused, ok := res.(*refusal); ok {
		return d, f.refuseOrForward(ctx, refused)
	}
	return d, res
}

// identify seats a delivery, and says what it is. But a form is taken apart while it is unread,
// where a large one has room only if it is alone; failing that once more, in a seat.
func (x *exchange) identify(ctx context.Context, d *delivery.Delivery, vouched judgement) judgement {
	r, s := x.route, &x.slot
	if r.DoubleSubmit == nil {
		vouched.err = x.seat(s, vouched.voucher)
		return identify(ctx, r.Route, d, r.Verifier, vouched)
	}
	read := s.Held()
	j := identify(ctx, r.Route, d, r.Verifier, vouched)
	if !errors.Is(j.err, inflight.ErrUnread) {
		return j
	}
	*j.doc = *keyextract.Parse(d)
	s.Shrink(read)
	if s.Move(inflight.Open) {
		if again := identify(ctx, r.Route, d, r.Verifier, vouched); !errors.Is(again.err, keyextract.ErrNoRoom) {
			return again
		}
	}
	return j // as unread, which is never forwarded
}

// unlessDropped returns what kept a delivery from being read or verified, unless that
// was another's need of the room.
func unlessDropped(err error, s *inflight.Slot) error {
	if s.Dropped() {
		return inflight.ErrUnread
	}
	return err
}

// seat takes a delivery that may go on out of those that are unread. One for which
// there is no room may still be forwarded, if there is room for that.
func (x *exchange) seat(s *inflight.Slot, by voucher) error {
	to := inflight.Open
	if by == bySignature {
		to = inflight.Claims
	}
	if s.Move(to) {
		return nil
	}
	keeps := x.table.closed && by != bySignature // what is aside is for others
	if x.route.OnOverload == "forward" && !keeps {
		s.Move(inflight.Aside)
	}
	return inflight.ErrOverload
}

// refuseOrForward refuses a delivery of which nothing was sent, unless the route would
// rather have it forwarded without a claim, and there is room for that.
func (f *forwarding) refuseOrForward(ctx context.Context, refused *refusal) response {
	row := problem.Of(refused.err)
	if refused.final || !f.slot.Seated() || !row.ForwardsOn(f.route.Route) {
		return refused
	}
	f.out.Detail = refused.err.Error()
	return f.unclaimed(ctx, outcome.Unclaimed)
}

// enterStrangers counts an exchange among those that come without a signature, if
// there is room.
func (h *Handler) enterStrangers(ctx context.Context, x *exchange) bool {
	x.stranger = x.stranger || h.strangers.Enter(ctx)
	return x.stranger
}

func (h *Handler) leaveStrangers(x *exchange) {
	if x.stranger {
		h.strangers.Leave()
	}
}

// awaitsRest reports whether the rest of a body is read once its delivery is refused.
func (h *Handler) awaitsRest(x *exchange, s *inflight.Slot, err error) bool {
	if s.Dropped() {
		return false
	}
	// An error says that this connection has no deadlines.
	_ = x.w.Control.SetReadDeadline(x.arrived.Add(h.bodyTime))
	return !errors.Is(err, problem.ErrIncomplete)
}
