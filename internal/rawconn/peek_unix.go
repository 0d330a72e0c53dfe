//go:build unix

package rawconn

import (
	"errors"
	"syscall"
)

// Silent reports whether a connection is open and has nothing to be read. It neither waits nor
// takes anything away.
func Silent(c syscall.RawConn) (silent bool) {
	err := c.Control(func(fd uintptr) { silent = errors.Is(peek(fd), syscall.EAGAIN) })
	return err == nil && silent
}
