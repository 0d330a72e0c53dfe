package forward

import (
	"net"
	"sync"
)

// A Tunnel is the body of a 101 response. It carries the new protocol in both directions
// until either side closes it or the request's context ends.
type Tunnel struct {
	x    *exchange
	once sync.Once
}

func (t *Tunnel) Read(p []byte) (int, error)  { return t.x.conn.in.Read(p) }
func (t *Tunnel) Write(p []byte) (int, error) { return t.x.conn.stream.Write(p) }

// CloseWrite closes the write side of the connection to the app.
func (t *Tunnel) CloseWrite() error {
	stream := t.x.conn.stream
	if ts, ok := stream.(*trackedSocket); ok {
		stream = ts.Conn
	}
	if half, ok := stream.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return net.ErrClosed
}

// Close closes the tunnel. It may be called from any goroutine.
func (t *Tunnel) Close() error {
	t.once.Do(t.x.drop)
	return nil
}
