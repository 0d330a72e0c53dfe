// Package httpserver is the HTTP/1 server of the public listener.
//
// # Plain requests
//
// A request is plain if it uses HTTP/1.1, its headers are well formed and arrive in one
// read, and any body has a Content-Length. Nearly all requests are plain. This package
// serves them itself, using much less CPU time than net/http.
//
// Its parser never rejects or repairs a request. At the first request that is not plain, it hands
// the connection and its unread data over to net/http permanently. This covers chunked
// bodies, upgrades, Expect, HTTP/1.0, slow or large headers, and malformed requests. A fuzz
// test checks that both servers parse plain requests identically.
//
// With the [Standard] implementation, net/http serves every request.
//
// # Differences from net/http
//
// A handler sees these differences for a plain request:
//
//   - The request context belongs to the connection. It ends within 100 ms after the client
//     disconnects, but not when the handler returns.
//   - The body may be read while the response is being written. Its Arrived method reports
//     whether it arrived together with the headers.
//   - The response's Content-Type is never guessed.
//   - A response without a Content-Length is always chunked.
//
// # Files
//
//	server.go           accepting connections, draining and shutdown
//	conn.go             the request loop of a connection
//	request.go          parsing plain requests
//	body.go             reading request bodies
//	response.go         writing responses
//	watch.go            detecting disconnects
//	handover.go         passing connections to net/http
//	framing.go          rejecting body lengths that net/http would repair
//	connectionclose.go  deciding when net/http must close a connection
//	proxyprotocol.go    the PROXY protocol
package httpserver
