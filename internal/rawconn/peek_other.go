//go:build !unix

package rawconn

import "syscall"

// Silent is false where a connection can't be looked at without waiting.
func Silent(syscall.RawConn) bool { return false }
