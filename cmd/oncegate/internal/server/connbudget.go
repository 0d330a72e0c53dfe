package server

import (
	"math"
	"net"
	"runtime/debug"

	"oncegate/config"
)

// What memory is for, where it is limited: this much for the process itself, what
// may be in flight half as much again (a body that grows is copied), and so much for
// each connection: a head that is being sent, or an answer that is streamed, and what
// the kernel holds for its sockets, which control groups count as the process's.
const (
	ownRoom        = 32 << 20
	connectionRoom = 80 << 10
	socketRoom     = 64 << 10

	// socketBuffer is what may wait in a socket each way; the kernel takes twice that
	// for it. Left to itself it takes megabytes for one whose client does not read.
	socketBuffer = 16 << 10
)

// fitting returns how many of so many connections the memory has room for, and
// whether it has any beside what may be in flight.
func fitting(connections int, memory, inFlight int64) (n int, fits bool) {
	const least = 64
	if memory == math.MaxInt64 {
		return connections, true // no limit
	}
	rest := (memory - inFlight - inFlight/2 - ownRoom) / (connectionRoom + socketRoom)
	return int(min(max(rest, least), int64(connections))), rest >= least
}

// A connBudget is what of the memory's limit is for connections.
type connBudget struct {
	connections  int
	socketBuffer int // 0: the kernel's own choice
}

// budgetConnections finds out how many connections there may be, and leaves room for their
// sockets beside what is collected. GOMEMLIMIT in the environment stays as it is.
func (s *service) budgetConnections(c *config.Config) connBudget {
	memory := debug.SetMemoryLimit(-1)
	n, fits := fitting(maxConnections(), memory, c.MaxInFlightBytes)
	if !fits {
		s.log.Warn("the memory's limit leaves no room beside what may be in flight; make max_in_flight_bytes smaller, or the limit larger")
	}
	if memory == math.MaxInt64 {
		return connBudget{connections: n}
	}
	if s.ownLimit {
		debug.SetMemoryLimit(max(memory-int64(n)*socketRoom, memory/2))
	}
	return connBudget{n, socketBuffer}
}

// bound bounds what waits in the sockets of a listener's connections, which have its
// own bounds.
func (r connBudget) bound(l net.Listener) error {
	if tcp, ok := l.(*net.TCPListener); ok && r.socketBuffer > 0 {
		return boundSockets(tcp, r.socketBuffer)
	}
	return nil
}
