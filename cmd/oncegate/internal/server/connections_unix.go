//go:build unix

package server

import (
	"errors"
	"net"
	"syscall"
)

// maxConnections derives the limit on public connections from the file descriptor limit.
// Each connection may need a second descriptor for the app, and some are reserved for the
// store, the health listener and the log.
func maxConnections() int {
	const reserved, minimum, maximum = 128, 64, 1 << 16
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return minimum
	}
	files := min(uint64(limit.Cur), 2*maximum+reserved) //nolint:unconvert // the field is signed on FreeBSD
	return max(minimum, (int(files)-reserved)/2)
}

// setSocketBuffers sets the send and receive buffers of l's connections to n bytes.
func setSocketBuffers(l *net.TCPListener, n int) error {
	raw, err := l.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = errors.Join(
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, n),
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF, n))
	})
	return errors.Join(err, set)
}
