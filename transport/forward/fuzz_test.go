package forward

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"
)

// A cannedConn returns fixed data and discards writes.
type cannedConn struct {
	net.Conn
	data io.Reader
}

func (c cannedConn) Read(p []byte) (int, error)       { return c.data.Read(p) }
func (c cannedConn) Write(p []byte) (int, error)      { return len(p), nil }
func (c cannedConn) Close() error                     { return nil }
func (c cannedConn) SetDeadline(time.Time) error      { return nil }
func (c cannedConn) LocalAddr() net.Addr              { return nil }
func (c cannedConn) RemoteAddr() net.Addr             { return nil }
func (c cannedConn) SetReadDeadline(time.Time) error  { return nil }
func (c cannedConn) SetWriteDeadline(time.Time) error { return nil }

// Any input must produce either a complete response or an *Error whose Sent method returns
// true.
func FuzzResponse(f *testing.F) {
	for _, s := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX: y\r\n\r\n",
		"HTTP/1.0 200 OK\r\n\r\nok", "HTTP/1.1 100 Continue\r\n\r\n", "HTTP/1.1 101 x\r\nUpgrade: h2c\r\n\r\n", "HTTP/1.1 204 x\r\n\r\nmore", "\x16\x03\x01",
	} {
		f.Add(false, []byte(s))
	}
	out := func(kind byte, s string) string {
		return string(appendRecordHeader(nil, kind, len(s))) + s
	}
	end := out(typeEnd, "\x00\x00\x00\x00\x00\x00\x00\x00")
	for _, s := range []string{
		out(typeStdout, "Status: 200 OK\r\n\r\nok") + end, out(typeStdout, "A: b\n\n") + out(typeStderr, "x") + out(typeStdout, "") + end,
		out(typeStdout, "Content-Length: 9\n\nok") + end, out(typeEnd, "\x00\x00\x00\x00\x03\x00\x00\x00"), out(typeStdout, "Status: 101\n\n"),
	} {
		f.Add(true, []byte(s))
	}
	f.Fuzz(func(t *testing.T, cgi bool, data []byte) {
		cl := &client{protocol: http1{}, maxHeader: 4 << 10, pool: newPool(1, time.Minute)}
		if cgi {
			cl.protocol = &fastCGI{root: "/srv", log: slog.New(slog.DiscardHandler)}
		}
		ts := &trackedSocket{Conn: cannedConn{data: bytes.NewReader(data)}}
		c := newConn(ts.Conn, ts, ts)
		ex, err := exchangeOn(cl, c)
		if err == nil {
			_, err = io.Copy(io.Discard, ex)
			ex.Close()
		}
		var fe *Error
		if err != nil && (!errors.As(err, &fe) || !fe.Sent()) {
			t.Fatalf("got %v (%T)", err, err)
		}
		cl.Close()
	})
}

// exchangeOn is like client.start, but uses the given connection.
func exchangeOn(cl *client, c *conn) (*exchange, error) {
	o := &outgoingRequest{method: "POST", target: "/", host: "h"}
	header, err := cl.protocol.appendRequest(nil, o)
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	ex := &exchange{client: cl, ctx: ctx, conn: c, unhook: context.AfterFunc(ctx, c.abort)}
	c.limit = cl.maxHeader
	if _, err := c.stream.Write(header); err != nil {
		return nil, err
	}
	resp, err := cl.protocol.readResponse(ex, o)
	if err != nil {
		return nil, ex.fail(err)
	}
	ex.body, ex.close = resp.Body, resp.Close
	return ex, nil
}
