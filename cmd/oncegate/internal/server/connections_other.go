//go:build !unix

package server

import "net"

// maxConnections is how many public connections are accepted at a time; more
// wait in the kernel's queue.
func maxConnections() int { return 1 << 14 }

// boundSockets bounds what waits in the sockets of a listener's connections.
func boundSockets(*net.TCPListener, int) error { return nil }
