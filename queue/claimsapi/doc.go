// Package claimsapi serves the claims API: the Gate, for consumers that are no HTTP
// handlers. Package claims has its messages and its client, openapi.json its contract.
//
// # What this process remembers
//
// Next to nothing. A handle is a lock.Ticket under a MAC, so any replica renews and
// settles any attempt, and a client that renews by itself lives by the store's lease
// alone. Only an attempt that is renewed by its connection stays in flight here, as a hold.
//
// # The files, in the order to read them
//
//	server.go listen.go           its start and its end
//	table.go witness.go           the configuration, ready to serve
//	access.go                     who calls
//	peer_linux.go peer_other.go   what the system says of a socket
//	call.go                       from a request to its items, and back
//	validate.go begin.go          begin and peek
//	settle.go                     renew and settle
//	holds.go handle.go            where an attempt is between its calls
package claimsapi
