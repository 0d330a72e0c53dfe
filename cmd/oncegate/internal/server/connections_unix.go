//go:build unix

package server

import (
	"errors"
	"net"
	"syscall"
)

// maxConnections is how many public connections are accepted at a time; more
// wait in the kernel's queue. Each may need another one to the app, and the
// store, the health listener and the log must never find no descriptor left.
func maxConnections() int {
	const reserved, least, most = 128, 64, 1 << 16
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return least
	}
	files := min(uint64(limit.Cur), 2*most+reserved) //nolint:unconvert // FreeBSD's is signed
	return max(least, (int(files)-reserved)/2)
}

// boundSockets bounds what waits in the sockets of a listener's connections.
func boundSockets(l *net.TCPListener, n int) error {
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
