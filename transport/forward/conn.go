package forward

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// A trackedSocket records whether any byte has been written during the current exchange.
// Error.Sent relies on this. It sits below TLS, which does not report partial writes
// reliably.
type trackedSocket struct {
	net.Conn
	sent atomic.Bool
}

func (ts *trackedSocket) Write(p []byte) (int, error) {
	n, err := ts.Conn.Write(p)
	if n > 0 {
		ts.sent.Store(true)
	}
	return n, err
}

// A conn is one connection to the app. One exchange owns it at a time.
type conn struct {
	socket *trackedSocket
	stream net.Conn        // the socket, or a TLS connection over it
	raw    syscall.RawConn // used to peek at an idle connection; nil if unsupported
	in     *bufio.Reader
	limit  int       // remaining header bytes allowed; negative means no limit
	idle   time.Time // when the connection was returned to the pool
}

func newConn(socket, stream net.Conn, ts *trackedSocket) *conn {
	c := &conn{socket: ts, stream: stream, limit: -1}
	if s, ok := socket.(syscall.Conn); ok {
		if raw, err := s.SyscallConn(); err == nil {
			c.raw = raw
		}
	}
	c.in = bufio.NewReaderSize(c, 4<<10)
	return c
}

// Read reads from the app and enforces the size limit for response headers.
func (c *conn) Read(p []byte) (int, error) {
	if c.limit < 0 {
		return c.stream.Read(p)
	}
	if c.limit == 0 {
		return 0, errHeaderTooLarge
	}
	if len(p) > c.limit {
		p = p[:c.limit]
	}
	n, err := c.stream.Read(p)
	c.limit -= n
	return n, err
}

// reusable reports whether an idle connection is still open and has no unread data. Such
// data could be the remainder of the response to another request.
func (c *conn) reusable() bool {
	return c.raw != nil && c.in.Buffered() == 0 && openAndEmpty(c.raw) && !c.tlsHasBuffered()
}

// tlsHasBuffered reports whether the TLS layer has buffered unread data. A read with an
// expired deadline returns only such data and leaves the connection usable.
func (c *conn) tlsHasBuffered() bool {
	stream, ok := c.stream.(*tls.Conn)
	if !ok {
		return false
	}
	if stream.SetReadDeadline(time.Unix(1, 0)) != nil {
		return true
	}
	_, err := stream.Read(make([]byte, 1))
	return !errors.Is(err, os.ErrDeadlineExceeded) || stream.SetReadDeadline(time.Time{}) != nil
}

// abort closes the socket without a TLS shutdown, which makes pending reads and writes fail.
// It may be called from any goroutine.
func (c *conn) abort() { c.socket.Conn.Close() }

// skipTimeWait makes a connection to another host close with a TCP reset, which avoids the
// TIME_WAIT state. Otherwise each request would occupy a local port for a minute, and the
// ports would run out at about 470 requests per second. Loopback connections are left alone,
// because Linux reuses their ports by default.
func (c *conn) skipTimeWait() {
	tcp, ok := c.socket.Conn.(*net.TCPConn)
	if ok && !tcp.RemoteAddr().(*net.TCPAddr).IP.IsLoopback() {
		_ = tcp.SetLinger(0) // fails only if the connection is already closed
	}
}

// A dialer makes connections to one upstream.
type dialer struct {
	network, address string
	bind             netip.Addr
	timeout          time.Duration
	tls              *tls.Config   // nil disables TLS
	retrySlot        chan struct{} // semaphore that lets one goroutine at a time retry; see connect
}

func (d *dialer) dial(ctx context.Context) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	socket, err := d.connect(ctx)
	if err != nil {
		return nil, err
	}
	ts := &trackedSocket{Conn: socket}
	if d.tls == nil {
		return newConn(socket, ts, ts), nil
	}
	stream := tls.Client(ts, d.tls)
	if err := stream.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, err
	}
	ts.sent.Store(false) // the handshake is not part of the request
	return newConn(socket, stream, ts), nil
}

// backlogRetryInterval is the delay between attempts to connect to a socket with a full
// backlog.
const backlogRetryInterval = 5 * time.Millisecond

// connect dials the app and retries while its listen backlog is full. Unlike TCP, a Unix
// socket fails immediately with EAGAIN in that case, which happens to PHP-FPM during bursts.
// Only one goroutine retries at a time, so that polling does not take CPU time from the app.
func (d *dialer) connect(ctx context.Context) (net.Conn, error) {
	if d.bind.IsValid() {
		return d.connectFrom(ctx, d.bind)
	}
	var nd net.Dialer
	socket, full := nd.DialContext(ctx, d.network, d.address)
	if !errors.Is(full, syscall.EAGAIN) {
		return socket, full
	}
	select {
	case d.retrySlot <- struct{}{}:
		defer func() { <-d.retrySlot }()
	case <-ctx.Done():
		return nil, full
	}
	pause := time.NewTicker(backlogRetryInterval)
	defer pause.Stop()
	for {
		socket, err := nd.DialContext(ctx, d.network, d.address)
		if !errors.Is(err, syscall.EAGAIN) {
			return socket, err
		}
		select {
		case <-pause.C:
		case <-ctx.Done():
			return nil, full
		}
	}
}

// connectFrom dials the app from the given address. If that fails, it tries the other IP
// version, because an app that listens on "localhost" may use either.
func (d *dialer) connectFrom(ctx context.Context, from netip.Addr) (net.Conn, error) {
	bound := net.Dialer{LocalAddr: &net.TCPAddr{IP: from.AsSlice()}}
	socket, boundErr := bound.DialContext(ctx, "tcp", d.address)
	if boundErr == nil {
		return socket, nil
	}
	other := "tcp4"
	if from.Is4() {
		other = "tcp6"
	}
	socket, err := new(net.Dialer).DialContext(ctx, other, d.address)
	if _, noAddress := errors.AsType[*net.AddrError](err); noAddress {
		return nil, boundErr
	}
	return socket, err
}
