// Package claimsapi serves the claims API, which gives queue workers access to lock.Gate.
// Package wire contains the message types, and openapi.json specifies the API.
//
// The server is almost stateless. A client identifies its attempt by a handle, which is a
// lock.Ticket with a MAC, so any replica can renew or settle any attempt. The server tracks
// only the attempts that it renews on behalf of an open connection. These are called holds.
//
// # Files
//
//	server.go listen.go           startup and shutdown
//	table.go                      compiled configuration
//	access.go                     authentication and connection limits
//	peer_linux.go peer_other.go   Unix socket credentials
//	call.go                       decoding, batching and memory limits
//	validate.go begin.go          begin and peek
//	settle.go                     renew and settle
//	agent.go                      attempts that run with the PHP agent
//	holds.go handle.go            the state of an attempt between calls
package claimsapi
