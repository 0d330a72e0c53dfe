package connlimit

import (
	"io"
	"time"
)

// lingerTime is how long what still comes of a request is read after its answer.
const lingerTime = 10 * time.Second

// lingers reports whether a connection that http.Server ends is to be read on
// first. Some requests http.Server answers itself: a head that is malformed or too
// large, a coding or an expectation that it doesn't know. It closes the connection
// right after that, which resets it under a sender that is still writing: that one
// sees no answer, and a proxy takes it for a server that broke down, and may try
// another.
func (c *Conn) lingers() bool {
	return c.listener.Linger && c.active.Load() && c.wrote.Load() && !c.ended.Load() && !c.listener.hurried.Load()
}

// linger says that nothing more comes, and throws away what the other side still
// writes, until it ends too or its time is over. Who needs the slot closes it
// meanwhile, and so does a second Close.
func (c *Conn) linger() {
	tcp, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok || !c.listener.move(c, lingering) {
		return
	}
	if tcp.CloseWrite() != nil || c.Conn.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	// However it ends, the connection ends after it.
	_, _ = io.Copy(io.Discard, c.Conn)
}

// StopLingering lets connections end without being read on.
func (l *Listener) StopLingering() { l.hurried.Store(true) }
