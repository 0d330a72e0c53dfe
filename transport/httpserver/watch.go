package httpserver

import (
	"errors"
	"os"
	"time"
)

// sweepInterval is the time between checks for long-running requests. Detecting a disconnect
// needs a goroutine that reads from the socket. net/http starts one for every request, but
// this package does so only if a request is still running at two consecutive checks.
const sweepInterval = 40 * time.Millisecond

// bodyReceived records that the whole request has been read from the socket.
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
		_ = c.socket.SetReadDeadline(time.Time{}) // if the socket is closed, the read reports it
		go c.watchClient(c.watch)
	}
}

// watchClient cancels the connection's context if the client disconnects. It returns early
// if more data arrives or stopReading interrupts it.
func (c *conn) watchClient(read chan<- []byte) {
	next := make([]byte, 1)
	n, err := c.socket.Read(next)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.cancel()
	}
	read <- next[:n]
}

// stopReading interrupts any pending read, and reports whether the whole request has
// arrived.
func (c *conn) stopReading() (whole bool) {
	c.mu.Lock()
	was, watch := c.phase, c.watch
	if was != released {
		c.phase = ending
	}
	c.mu.Unlock()
	if was == receiving || was == watched {
		_ = c.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed, which also ends reads
	}
	if was == watched {
		c.unread = append(c.unread, <-watch...)
	}
	return was != receiving && was != released
}
