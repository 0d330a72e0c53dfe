package connlimit

import (
	"io"
	"time"
)

// lingerTime limits how long the rest of a request is read after the response.
const lingerTime = 10 * time.Second

// lingers reports whether Close must first read the rest of the request. http.Server rejects
// some requests itself, such as those with malformed headers, and then closes the
// connection. A client that is still writing would get a reset instead of the response, and
// a proxy might retry the request on another server.
func (c *Conn) lingers() bool {
	return c.listener.Linger && c.active.Load() && c.wrote.Load() && !c.ended.Load() && !c.listener.noLinger.Load()
}

// linger closes the write side and discards input until the client disconnects or lingerTime
// passes. An eviction or a second Close interrupts it.
func (c *Conn) linger() {
	tcp, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok || !c.listener.move(c, lingering) {
		return
	}
	if tcp.CloseWrite() != nil || c.Conn.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	// Errors do not matter, because the connection is closed next.
	_, _ = io.Copy(io.Discard, c.Conn)
}

// StopLingering makes later calls to Conn.Close close the connection immediately.
func (l *Listener) StopLingering() { l.noLinger.Store(true) }
