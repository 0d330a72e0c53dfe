// Package httpserver is the public listener's HTTP/1 server.
//
// # Plain requests, and all others
//
// Nearly all requests are plain: HTTP/1.1, a head that came in one piece and holds nothing
// odd, a body of a stated length or none. Those are read and answered here, on the
// connection's goroutine, at a fraction of what net/http's server costs.
//
// This package refuses nothing and repairs nothing. With the first request that is not
// plain the connection goes to net/http, unread bytes and all, and stays there: chunked
// bodies, upgrades, Expect, HTTP/1.0, slow or large heads, and whatever is malformed. So
// there is one question to defend, and a fuzz test asks it: does net/http read alike what
// is taken for plain here?
//
// With the [Standard] implementation, net/http serves every request, plain or not.
//
// # What a handler can tell
//
// The same http.Handler serves both. Of a plain request
//
//   - the context is the connection's: it ends when the client leaves, which is noticed
//     within a tenth of a second, and not when the handler returns;
//   - the body may be read while the answer is written, and says by its method Arrived
//     whether all of it came with the head;
//   - the answer's Content-Type is never guessed, and an answer without Content-Length is
//     chunked, however short.
//
// # The files
//
//	server.go        accepts, drains and shuts down
//	conn.go          one connection's requests, one after the other
//	request.go       which requests are plain
//	body.go          their bodies
//	response.go      their answers
//	watch.go         notices clients that leave
//	handover.go      gives a connection to net/http
//	lastanswer.go    which of net/http's answers end their connection
//	proxyprotocol.go whose connection it is, where a proxy says so
package httpserver
