//go:build !linux

package claimsapi

import "net"

// peerUser knows nobody: here claims_users lets nobody in.
func peerUser(*net.UnixConn) (uid uint32, known bool) { return 0, false }

// boundTo is for systemd, which is Linux's.
func boundTo(int) string { return "" }
