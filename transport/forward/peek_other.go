//go:build !unix

package forward

import "syscall"

// openAndEmpty always returns false on systems that cannot peek at a socket
// without blocking. Idle connections are therefore never reused there.
func openAndEmpty(syscall.RawConn) bool { return false }
