package forward

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
)

// A client sends requests to one upstream.
type client struct {
	protocol protocol
	dialer   dialer
	host     string // what is asked for where the sender named no host
	pool     *pool
	maxHead  int
	// spool, if positive, is how much of a body is kept in memory, where each is read
	// whole before the app is asked: the protocol must say its length, the app takes
	// half of one for a whole one, and a worker waits for one that comes slowly.
	spool   int64
	room    Room  // nil: no bound for all of them together
	disk    *Disk // nil: there is none
	uploads sync.WaitGroup
}

// Close implements App.
func (cl *client) Close() error {
	cl.pool.close()
	cl.uploads.Wait()
	return nil
}

// Forward implements Forwarder.
func (cl *client) Forward(ctx context.Context, r *Request) (*Answer, error) {
	x, resp, err := cl.start(ctx, cl.outgoing(r))
	if err != nil {
		return nil, err
	}
	if resp.Body == http.NoBody {
		x.err = io.EOF
		x.finish()
	}
	StripHop(resp.Header)
	return &Answer{Status: resp.StatusCode, Header: resp.Header, Length: resp.ContentLength, Body: x}, nil
}

// Stream implements Streamer.
func (cl *client) Stream(ctx context.Context, r *StreamRequest) (*http.Response, error) {
	o := cl.outgoing(&r.Request)
	o.through, o.interim = true, r.Interim
	if r.Upload != nil {
		o.takeUpload(r)
	}
	if cl.spool > 0 && o.stream != nil {
		defer cl.giveBack(o)
		if err := cl.readAhead(o); err != nil {
			return nil, invalid(err)
		}
	}
	x, resp, err := cl.start(ctx, o)
	if o.stream != nil { // it was never begun
		o.stream.body.Close()
	}
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusSwitchingProtocols {
		resp.Body = &Tunnel{x: x}
		return resp, nil
	}
	if resp.Body == http.NoBody {
		x.err = io.EOF
		x.finish()
	}
	resp.Body = x
	return resp, nil
}

// Readable reports whether an answer that Stream returned can be read without waiting.
func Readable(resp *http.Response) bool {
	x, ok := resp.Body.(*exchange)
	return ok && (x.err != nil || x.in.Buffered() > 0)
}

func (cl *client) outgoing(r *Request) *outgoingRequest {
	return &outgoingRequest{
		method: r.Method, target: r.Target, host: cmp.Or(r.Host, cl.host), header: r.Header, remote: r.Remote, https: r.HTTPS,
		whole: r.Body, length: int64(len(r.Body)), before: r.BeforeFirstByte,
	}
}

// takeUpload prepares the streaming of a body, trailers and all.
func (o *outgoingRequest) takeUpload(r *StreamRequest) {
	u := newUpload(io.NopCloser(r.Upload), r.Length)
	if r.Length < 0 && r.Trailer != nil {
		u.announce(r.Trailer())
		u.trailer = r.Trailer
	}
	if strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		u.gate = make(chan struct{}, 1)
	}
	o.stream, o.length = u, r.Length
}

// memory is a body in memory as an upload wants it.
func memory(b []byte) io.ReadCloser { return io.NopCloser(bytes.NewReader(b)) }

// heads holds the buffers in which requests are put together.
var heads = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}
