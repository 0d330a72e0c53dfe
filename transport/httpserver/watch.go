package httpserver

import (
	"errors"
	"os"
	"time"
)

// That a client has left is known only to who reads its connection. net/http starts a
// goroutine for that with each request. Here one sweep does it for those that are still
// unanswered after one or two of its intervals, so that quick ones cost nothing.
const sweepInterval = 40 * time.Millisecond

// bodyReceived notes that the handler will read nothing more from the socket.
func (c *conn) bodyReceived() {
	if c.advance(receiving, received) {
		c.server.scheduleSweep()
	}
}

func (s *Server) scheduleSweep() {
	if !s.sweeping.Load() && !s.sweeping.Swap(true) {
		time.AfterFunc(sweepInterval, func() {
			s.sweeping.Store(false)
			s.each((*conn).sweep)
		})
	}
}

func (c *conn) sweep() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch c.phase {
	case received:
		c.phase = overdue
		c.server.scheduleSweep()
	case overdue:
		c.phase, c.watch = watched, make(chan []byte, 1)
		_ = c.socket.SetReadDeadline(time.Time{}) // a closed socket fails the read too
		go c.watchClient(c.watch)
	}
}

// watchClient waits until the client leaves, begins its next request, or is answered.
func (c *conn) watchClient(read chan<- []byte) {
	next := make([]byte, 1)
	n, err := c.socket.Read(next)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.cancel()
	}
	read <- next[:n]
}

// stopReading interrupts whoever reads the socket for the request, and reports whether all
// of the request has come.
func (c *conn) stopReading() (whole bool) {
	c.mu.Lock()
	was, watch := c.phase, c.watch
	if was != released {
		c.phase = ending
	}
	c.mu.Unlock()
	if was == receiving || was == watched {
		_ = c.socket.SetReadDeadline(time.Unix(1, 0)) // nobody waits on a closed socket
	}
	if was == watched {
		c.unread = append(c.unread, <-watch...)
	}
	return was != receiving && was != released
}
