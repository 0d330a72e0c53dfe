package proxy

import (
	"errors"
	"io"
	"net/http"
	"time"

	"oncegate/delivery"
)

// Limits on the request bodies that are read to find a page's object.
const (
	maxPageBody     = 64 << 10 // bytes
	maxPageBodyTime = 2 * time.Second
	maxPageBodies   = 2 * maxVisits // at a time
)

// peekPageBody is like peekBody. It returns nil if the body is large, slow or compressed.
//
// Interrupting a read would break the connection, so a client that stalls is only noticed when
// it continues. The caller must limit how long one read can take.
func peekPageBody(req *http.Request) []byte {
	if req.ContentLength > maxPageBody || len(delivery.HeaderLines(req.Header, "Content-Encoding")) > 0 {
		return nil
	}
	start := time.Now()
	return peekBody(req, func(read []byte) bool { return len(read) <= maxPageBody && time.Since(start) <= maxPageBodyTime })
}

// peekBody returns the body of req. It returns nil if the body is broken, or if allow returns false
// for the part that has been read. In every case, req.Body then still yields the same bytes and the
// same error.
func peekBody(req *http.Request, allow func(read []byte) bool) []byte {
	b := &peekedBody{ReadCloser: req.Body, unread: []byte{}}
	req.Body = b
	chunk := make([]byte, 4<<10)
	for b.err == nil {
		var n int
		n, b.err = b.ReadCloser.Read(chunk)
		b.unread = append(b.unread, chunk[:n]...)
		if !allow(b.unread) {
			return nil
		}
	}
	if !errors.Is(b.err, io.EOF) {
		return nil
	}
	return b.unread
}

// A peekedBody is a request body whose beginning is in memory.
type peekedBody struct {
	io.ReadCloser
	unread []byte
	err    error // what ended the body after unread; nil if the body continues
}

func (b *peekedBody) Read(p []byte) (int, error) {
	if len(b.unread) == 0 && b.err == nil {
		return b.ReadCloser.Read(p)
	}
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	if len(b.unread) > 0 {
		return n, nil
	}
	return n, b.err
}
