// Package delivery holds the one value that travels from the edge to the
// store's door: a delivery as it arrived.
//
// Everything between verification and settlement sees a delivery as this plain
// value, never as an *http.Request, so that another front (a queue, an inbox, a
// faster listener) can stand before the same steps.
package delivery

import (
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// A Delivery is one HTTP request, or one queue message, that carries an event
// or a batch of events. It is not changed once it is made; its slices and maps
// belong to it and are only read.
type Delivery struct {
	Method string
	// Target is the raw request target as it stood on the request line:
	// nothing decoded, nothing merged, the query included.
	Target string
	// Host is the Host header's value, as sent.
	Host string
	// Header holds the header lines as received; values of one name keep
	// their order. Names are in canonical MIME form.
	Header http.Header
	// Body is the whole body, bytes as sent (content coding not undone).
	Body []byte
	// Peer is the address and port that it came from, as the server saw them; empty: unknown.
	Peer string
	// Arrived is when the request's head had been read. Signature tolerances
	// are judged against it, however long the delivery waits afterwards.
	Arrived time.Time
	// Unverified is when it came by a route that verifies nothing; zero: it did not. That is
	// kept with it, since the route may have a secret by the time it is sent.
	Unverified time.Time
	// Batch says that it was claimed as several events. That is kept with it too.
	Batch bool
	// Remote is the sender's address after trusted proxies were peeled off.
	// It is the zero Addr where none is known.
	Remote netip.Addr
	// Grow, where it is not nil, is asked before something is made of the delivery
	// that takes n bytes of memory; an error says that there is no room for it. What
	// reads a delivery reads what anybody sends.
	Grow func(n int64) error
}

// Of makes the delivery of a request whose body has been read. It shares the request's header.
func Of(req *http.Request, body []byte, arrived time.Time, remote netip.Addr) *Delivery {
	return &Delivery{
		Method: req.Method, Target: req.RequestURI, Host: req.Host, Header: req.Header,
		Body: body, Peer: req.RemoteAddr, Arrived: arrived, Remote: remote,
	}
}

// Room asks for n bytes of memory. Its error is Grow's.
func (d *Delivery) Room(n int) error {
	if d.Grow == nil || n == 0 {
		return nil
	}
	return d.Grow(int64(n))
}

// RawQuery returns the target's query as sent, without the question mark.
func (d *Delivery) RawQuery() string {
	_, query, _ := strings.Cut(d.Target, "?")
	return query
}

// RawPath returns the target without its query, as sent.
func (d *Delivery) RawPath() string {
	path, _, _ := strings.Cut(d.Target, "?")
	return path
}

// describing are headers that say something of the body's own bytes.
var describing = []string{"Content-Encoding", "Content-Digest", "Repr-Digest", "Digest", "Content-Md5"}

// WithBody returns a delivery that has another body.
func (d *Delivery) WithBody(body []byte) *Delivery {
	other := *d
	other.Body = body
	other.Header = d.Header.Clone()
	for _, name := range describing {
		delete(other.Header, name)
	}
	return &other
}
