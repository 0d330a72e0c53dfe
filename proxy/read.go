package proxy

import (
	"io"

	"oncegate/delivery"
	"oncegate/proxy/internal/problem"
	"oncegate/transport/inflight"
)

// A body takes no more room than twice what has come of it, whatever length was
// announced, and this much at first.
const firstRoom = 8 << 10

// read reads the whole body, and makes the delivery of it.
func (h *Handler) read(x *exchange, s *inflight.Slot) (*delivery.Delivery, error) {
	// An error says that this connection has no deadlines; then the server's own hold.
	_ = x.w.Control.SetReadDeadline(x.arrived.Add(h.bodyTime))
	h.limiter.Enter(s)
	most, tooLarge := mostOf(x.route.Route, headOf(x.req))
	body, err := readBody(x.req.Body, x.req.ContentLength, most, tooLarge, s)
	s.Read()
	if err != nil {
		return nil, err
	}
	d := delivery.Of(x.req, body, x.arrived, x.remote)
	d.Grow = s.Grow
	if x.route.Verifier == nil {
		d.Unverified = d.Arrived
	}
	return d, nil
}

// readBody reads a body of the length given, or of at most `most` bytes where
// the length is not known.
func readBody(from io.Reader, length, most int64, tooLarge error, s *inflight.Slot) (body []byte, err error) {
	limit := length
	if length < 0 {
		limit = most + 1
	}
	for int64(len(body)) < limit {
		if len(body) == cap(body) {
			size := min(max(2*int64(cap(body)), firstRoom), limit)
			if err := s.Grow(size - int64(cap(body))); err != nil {
				return nil, err
			}
			body = append(make([]byte, 0, size), body...)
		}
		n, err := from.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		if err == io.EOF && (length < 0 || int64(len(body)) == length) {
			break
		}
		if err != nil {
			return nil, problem.ErrIncomplete
		}
	}
	if int64(len(body)) > most {
		return nil, tooLarge
	}
	return body, nil
}
