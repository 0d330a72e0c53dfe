//go:build !unix

package server

import "net"

// maxConnections returns the limit on concurrent public connections.
func maxConnections() int { return 1 << 14 }

// setSocketBuffers does nothing on this platform.
func setSocketBuffers(*net.TCPListener, int) error { return nil }
