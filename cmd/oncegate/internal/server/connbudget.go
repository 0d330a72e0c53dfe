package server

import (
	"math"
	"net"
	"runtime/debug"

	"oncegate/config"
)

// Memory estimates in bytes, used to derive a connection limit from the memory limit.
const (
	baseMemory       = 32 << 20 // the idle process
	connectionMemory = 80 << 10 // one connection's headers or streaming buffers
	socketMemory     = 64 << 10 // one connection's kernel buffers, which count against the cgroup

	// socketBuffer is the requested size of each send and receive buffer. Linux doubles it.
	// Without a limit, a buffer grows to megabytes if the client does not read.
	socketBuffer = 16 << 10
)

// affordableConnections returns how many connections fit in memory bytes, up to the given
// number. It first reserves 1.5 times inFlight bytes for bodies, because a body's buffer is
// copied as it grows. If fewer than 64 connections fit, it allows 64 anyway and sets fits to
// false.
func affordableConnections(connections int, memory, inFlight int64) (n int, fits bool) {
	const minimum = 64
	if memory == math.MaxInt64 {
		return connections, true // no limit
	}
	rest := (memory - inFlight - inFlight/2 - baseMemory) / (connectionMemory + socketMemory)
	return int(min(max(rest, minimum), int64(connections))), rest >= minimum
}

// A connBudget limits the memory that public connections use.
type connBudget struct {
	connections  int
	socketBuffer int // in bytes; 0 keeps the kernel's default
}

// budgetConnections derives the limit on public connections from the limits on memory and
// file descriptors. If Go's memory limit came from the cgroup, it also lowers that limit,
// because the kernel's socket buffers count against the cgroup too.
func (s *service) budgetConnections(c *config.Config) connBudget {
	memory := debug.SetMemoryLimit(-1)
	n, fits := affordableConnections(maxConnections(), memory, c.MaxInFlightBytes)
	if !fits {
		s.log.Warn("memory limit is too low; raise it or lower max_in_flight_bytes")
	}
	if memory == math.MaxInt64 {
		return connBudget{connections: n}
	}
	if s.autoMemoryLimit {
		debug.SetMemoryLimit(max(memory-int64(n)*socketMemory, memory/2))
	}
	return connBudget{n, socketBuffer}
}

// apply sets the listener's socket buffer sizes, which accepted connections inherit.
func (r connBudget) apply(l net.Listener) error {
	if tcp, ok := l.(*net.TCPListener); ok && r.socketBuffer > 0 {
		return setSocketBuffers(tcp, r.socketBuffer)
	}
	return nil
}
