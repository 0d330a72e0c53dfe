package proxy

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/lock"
	"oncegate/proxy/internal/passthrough"
	"oncegate/proxy/internal/problem"
	"oncegate/telemetry/outcome"
)

// A response is what a delivery's sender is answered: a refusal, the app's answer, or a
// stored one.
type response interface {
	// note says in an outcome what the response is.
	note(out *outcome.Outcome, r *route)
	// write writes it. Its error says that the app's answer broke off, which the
	// sender must be able to tell.
	write(w http.ResponseWriter, method string, r *route) error
	// close gives back what it holds, once it is written.
	close()
}

// A refusal is the answer to a delivery that failed.
type refusal struct {
	err        error
	retryAfter time.Duration
	// final: it is not to be forwarded without a claim instead, whatever its route
	// would rather.
	final  bool
	closes bool // the connection
}

// refuse refuses for an error that says nothing of when to come again.
func refuse(err error) *refusal { return &refusal{err: err, retryAfter: problem.RetryAfter} }

func (f *refusal) note(out *outcome.Outcome, r *route) {
	row := problem.Of(f.err)
	out.Result, out.Error, out.Detail = row.Word, row.Class, f.err.Error()
	out.Status = row.StatusOn(r.Route)
}

func (f *refusal) write(w http.ResponseWriter, _ string, r *route) error {
	row, header := problem.Of(f.err), w.Header()
	clear(header)
	if f.closes {
		header.Set("Connection", "close")
	}
	if errors.Is(f.err, problem.ErrMethod) {
		header.Set("Allow", strings.Join(r.Methods, ", "))
	}
	row.Write(w, row.StatusOn(r.Route), f.retryAfter, r.Bare)
	return nil
}

func (*refusal) close() {}

// keptHeaders are the header names of an answer that are kept for replay,
// besides all that begin with Content-. They describe the answer; what belongs
// to one exchange or one caller (cookies, credentials, dates, request IDs, rate
// limits, and whatever else an app may say) is not kept, so it can't be replayed
// to somebody else.
var keptHeaders = map[string]bool{
	"Accept-Ranges": true,
	"Cache-Control": true,
	"Etag":          true,
	"Expires":       true,
	"Last-Modified": true,
	"Link":          true,
	"Location":      true,
	"Vary":          true,
}

// keep returns an answer as it is stored, with the headers that are named beside
// those that always are.
func keep(status int, header http.Header, body []byte, stub bool, named []string) *lock.Answer {
	a := &lock.Answer{Status: status, Body: body, Stub: stub}
	for name, values := range header {
		if !keptHeaders[name] && !slices.Contains(named, name) && (!strings.HasPrefix(name, "Content-") || name == "Content-Length") {
			continue
		}
		if stub && ofBody(name) {
			continue
		}
		if a.Header == nil {
			a.Header = make([]lock.Line, 0, 4)
		}
		for _, v := range values {
			a.Header = append(a.Header, lock.Line{Name: name, Value: v})
		}
	}
	return a
}

// ofBody reports whether a header speaks of a body that a stub has not got.
func ofBody(name string) bool {
	switch name {
	case "Content-Digest", "Content-Encoding", "Content-Md5", "Content-Range":
		return true
	}
	return false
}

// bodyAllowed reports whether an answer with this status may have a body.
func bodyAllowed(status int) bool {
	return status >= 200 && status != http.StatusNoContent && status != http.StatusNotModified
}

// A replay is a stored answer.
type replay struct {
	result outcome.Result
	answer *lock.Answer
}

func (p *replay) note(out *outcome.Outcome, _ *route) {
	out.Result, out.Status, out.Stub = p.result, p.answer.Status, p.answer.Stub
}

func (p *replay) write(w http.ResponseWriter, _ string, _ *route) error {
	writeStored(w, p.answer, p.result, true)
	return nil
}

// writeStored writes an answer that does not come from the app now.
func writeStored(w http.ResponseWriter, a *lock.Answer, result outcome.Result, replayed bool) {
	header := w.Header()
	clear(header)
	header["Content-Type"] = nil                 // as passthrough.AsIs, but the Date is the current one
	values := make([]string, 0, len(a.Header)+4) // one allocation for all lines
	set := func(name, value string) {
		values = append(values, value)
		header[name] = slices.Clip(values[len(values)-1:])
	}
	for _, l := range a.Header {
		switch before := header[l.Name]; {
		case a.Stub && ofBody(l.Name):
		case before == nil:
			set(l.Name, l.Value)
		default:
			header[l.Name] = append(before, l.Value)
		}
	}
	set(problem.ResultHeader, string(result))
	if replayed {
		set("Idempotent-Replayed", "true")
	}
	if a.Stub {
		set("Oncegate-Answer", "stub")
	}
	if bodyAllowed(a.Status) {
		set("Content-Length", strconv.Itoa(len(a.Body)))
	}
	w.WriteHeader(a.Status)
	// The sender may be gone: the next delivery gets the same.
	_, _ = w.Write(a.Body)
}

func (*replay) close() {}

// A relay is the app's own answer: what was read of its body, then the rest.
type relay struct {
	reply
	result outcome.Result
	end    func() // of the exchange's context; nil: it needs none
}

func (p *relay) note(out *outcome.Outcome, _ *route) { out.Result, out.Status = p.result, p.status }

func (p *relay) write(w http.ResponseWriter, method string, _ *route) error {
	h := w.Header()
	clear(h)
	passthrough.AsIs(h)
	for name, values := range p.header {
		h[name] = values
	}
	h.Set(problem.ResultHeader, string(p.result))
	if p.rest == nil && bodyAllowed(p.status) && method != http.MethodHead {
		h.Set("Content-Length", strconv.Itoa(len(p.body)))
	}
	w.WriteHeader(p.status)
	_, err := w.Write(p.body)
	if p.rest == nil {
		return nil // all there is was written, or the sender is gone
	}
	if err == nil {
		flush := http.NewResponseController(w)
		_ = flush.Flush() // can't be told apart from the sender's being gone
	}
	return drain(w, p.rest)
}

func (p *relay) close() {
	p.reply.close()
	if p.end != nil {
		p.end()
	}
}

// drain copies what is left of the app's answer to its end, also when nobody
// reads it any more: an app whose answer is not taken may stop in the middle of
// its work. Its error is the app's.
func drain(w io.Writer, rest io.Reader) error {
	buf := make([]byte, 32<<10)
	gone := false
	for {
		n, err := rest.Read(buf)
		if n > 0 && !gone {
			_, werr := w.Write(buf[:n])
			gone = werr != nil
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// brokeOff says of a delivery that its answer was not whole.
const brokeOff = "the app's answer broke off after it was settled"

// discard notes a response that nobody waits for, and reads it to its end.
func discard(res response, r *route, d *delivery.Delivery, out *outcome.Outcome) {
	defer res.close()
	res.note(out, r)
	if err := res.write(&discardWriter{http.Header{}}, d.Method, r); err != nil {
		out.Error, out.Detail = problem.ClassOf(err), brokeOff
	}
	out.Total = time.Since(d.Arrived)
}

// A discardWriter takes an answer that nobody waits for.
type discardWriter struct{ header http.Header }

func (w *discardWriter) Header() http.Header         { return w.header }
func (w *discardWriter) Write(b []byte) (int, error) { return len(b), nil }
func (w *discardWriter) WriteHeader(int)             {}
