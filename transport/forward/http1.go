package forward

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
)

// http1 is HTTP/1.1, over TCP, TLS or a unix socket.
type http1 struct{}

func newHTTP(u Upstream, o Options) (*client, error) {
	cl := &client{
		protocol:  http1{},
		dialer:    dialer{network: "tcp", address: u.Address, bind: u.Bind, timeout: o.DialTimeout, retrySlot: make(chan struct{}, 1)},
		host:      u.Address,
		pool:      newPool(o.MaxIdle, u.IdleTimeout),
		maxHeader: o.MaxHeader,
	}
	switch u.Scheme {
	case "unix":
		cl.dialer.network = "unix"
		cl.host = "localhost"
	case "https":
		host := u.Host
		if host == "" {
			var err error
			if host, _, err = net.SplitHostPort(u.Address); err != nil {
				return nil, fmt.Errorf("upstream address: %w", err)
			}
		}
		cl.dialer.tls = &tls.Config{}
		if o.TLS != nil {
			cl.dialer.tls = o.TLS.Clone()
		}
		cl.dialer.tls.ServerName = host
		cl.dialer.tls.NextProtos = []string{"http/1.1"}
		if cl.dialer.tls.ClientSessionCache == nil {
			cl.dialer.tls.ClientSessionCache = tls.NewLRUClientSessionCache(0)
		}
	}
	return cl, nil
}

func (http1) appendRequest(b []byte, o *outgoingRequest) ([]byte, error) {
	b, err := o.appendHeader(b)
	if err == nil && len(b)+len(o.buffered) <= maxInline {
		b = append(b, o.buffered...)
		o.buffered = nil
	}
	return b, err
}

func (http1) writeBody(w io.Writer, u *upload) error {
	if u.length >= 0 {
		return u.copy(w, frameNone)
	}
	if err := u.copy(w, frameChunk); err != nil {
		return err
	}
	return u.endChunked(w)
}

// maxInterim is the maximum number of 1xx responses discarded for one request. It allows a
// slow app to report progress every few seconds.
const maxInterim = 128

// readResponse reads the headers of the final response, after any 1xx responses.
func (http1) readResponse(ex *exchange, o *outgoingRequest) (*http.Response, error) {
	c := ex.conn
	for n := 0; ; n++ {
		resp, err := readHeader(c.in, o.method)
		if err != nil {
			if c.limit == 0 {
				err = errHeaderTooLarge
			}
			return nil, err
		}
		switch status := resp.StatusCode; {
		case status >= 200, status == http.StatusSwitchingProtocols && o.upgrades():
			c.limit = -1
			resp.Close = resp.Close || mayHaveStrayBody(o.method, resp)
			return resp, nil
		case status == http.StatusSwitchingProtocols:
			return nil, errSwitched
		case status < 100:
			return nil, errStatus
		case status == http.StatusContinue && ex.upload != nil:
			ex.upload.signalContinue()
		}
		if o.interim != nil {
			o.interim(resp.StatusCode, resp.Header)
			c.limit = ex.client.maxHeader
		} else if n == maxInterim {
			return nil, errInterim
		}
	}
}

// mayHaveStrayBody reports whether a buggy app might send a body with a response that must
// not have one (RFC 9110, section 8.6). The connection cannot be reused then, because the
// body would be read as the next response.
func mayHaveStrayBody(method string, resp *http.Response) bool {
	return method == http.MethodHead || resp.StatusCode == http.StatusNoContent || resp.StatusCode == http.StatusNotModified
}
