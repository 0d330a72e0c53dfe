package forward

import (
	"net"
	"sync"
)

// A Tunnel is the connection after a 101, as the body of that answer: from here
// on it carries another protocol, both ways, until one side closes it or the
// request's context ends.
type Tunnel struct {
	x    *exchange
	once sync.Once
}

func (t *Tunnel) Read(p []byte) (int, error)  { return t.x.conn.in.Read(p) }
func (t *Tunnel) Write(p []byte) (int, error) { return t.x.conn.stream.Write(p) }

// CloseWrite passes on that one side has nothing more to say.
func (t *Tunnel) CloseWrite() error {
	stream := t.x.conn.stream
	if w, ok := stream.(*wire); ok {
		stream = w.Conn
	}
	if half, ok := stream.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return net.ErrClosed
}

// Close ends it, from any goroutine.
func (t *Tunnel) Close() error {
	t.once.Do(t.x.drop)
	return nil
}
