//go:build !linux

package claimsapi

import "net"

// peerUser is implemented only on Linux, so claims_users matches no client on other systems.
func peerUser(*net.UnixConn) (uid uint32, known bool) { return 0, false }
