package httpserver

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const post = "POST /a?b=c;d HTTP/1.1\r\nHost: h\r\n"

var plainRequests = []string{
	"GET / HTTP/1.1\r\nhOsT:\t[::1]:80 \r\n",
	"GET //a-Z_9/../b. HTTP/1.1\r\nHost: h\r\n", "GET /a[b]@{ HTTP/1.1\r\nHost: h\r\n", "GET /a? HTTP/1.1\r\nHost: h\r\n",
	"HEAD //é/../%2F#x HTTP/1.1\r\nHost: h\r\nConnection: Close\r\n",
	post + "content-length: 003\r\nx_y.z: \xff\r\nA: 1\r\nB:\r\na: 2\r\n",
	post + "Pragma: no-cache\r\nCache-Control: no-store\r\n",
}

var otherRequests = []string{
	"GET / HTTP/1.0\r\nHost: h\r\n", "GET  / HTTP/1.1\r\nHost: h\r\n", "GET / HTTP/1.1 \r\nHost: h\r\n",
	"get / HTTP/1.1\r\nHost: h\r\n", "GET http://a/ HTTP/1.1\r\nHost: h\r\n", "OPTIONS * HTTP/1.1\r\nHost: h\r\n",
	"GET /%zz HTTP/1.1\r\nHost: h\r\n", "GET /a\nb HTTP/1.1\r\nHost: h\r\n", "CONNECT /a HTTP/1.1\r\nHost: h\r\n",
	"GET / HTTP/1.1\r\n", "GET / HTTP/1.1\r\nHost: a\"b\r\n", "GET / HTTP/1.1\r\nHost:\r\nHost: h\r\n", "\r\n" + post,
	post + "Host: h\r\n", post + "Transfer-Encoding: chunked\r\n", post + "Content-Length: 3\r\ntransfer-encoding:\r\n",
	post + "Content-Length: 3\r\nContent-Length: 3\r\n", post + "Content-Length: +3\r\n", post + "Content-Length: 3, 3\r\n",
	post + "Content-Length:\r\n", post + "Content-Length: 0x3\r\n", post + "Content-Length: 9223372036854775808\r\n",
	post + "Content-Length : 3\r\n", post + "A: b\r\n Content-Length: 3\r\n", post + "A: b\nContent-Length: 3\r\n",
	post + "A: b\rContent-Length: 3\r\n", post + "A: b\r\r\n", post + "\nA: b\r\n", post + "A: \x00\r\n", post + ": b\r\n", post + "A\r\n",
	post + "Expect: 100-continue\r\n", post + "Upgrade: h2c\r\n", post + "Trailer: A\r\n", post + "Pragma: no-cache\r\n",
	post + "Connection: a close\r\n", post + "Connection: cloſe\r\n", post + strings.Repeat("A: b\r\n", maxLines),
}

func TestPlainRequestDetection(t *testing.T) {
	for _, head := range slices.Concat(plainRequests, otherRequests) {
		if _, plain := parseHeader(new(http.Request), []byte(head+"\r\n")); plain != slices.Contains(plainRequests, head) {
			t.Errorf("%q: plain is %v", head, plain)
		}
		if _, plain := parseHeader(new(http.Request), []byte(head+"\r")); plain {
			t.Errorf("%q was accepted although it is incomplete", head)
		}
	}
}

// A parsedRequest contains the request fields that a handler sees.
type parsedRequest struct {
	Method, Target, Host, Body string
	URL                        url.URL
	Header                     http.Header
	Length                     int64
	Close                      bool
}

func parsedRequestOf(r *http.Request, body []byte) parsedRequest {
	return parsedRequest{r.Method, r.RequestURI, r.Host, string(body), *r.URL, r.Header, r.ContentLength, r.Close}
}

// A scriptedConn returns fixed data and discards writes.
type scriptedConn struct {
	net.Conn
	script io.Reader
}

func (c scriptedConn) Read(p []byte) (int, error) { return c.script.Read(p) }
func (scriptedConn) Write(p []byte) (int, error)  { return len(p), nil }

// readByNetHTTP returns the requests that net/http's server parses from b.
func readByNetHTTP(b []byte) (all []parsedRequest) {
	l := newHandover(nil)
	server := http.Server{
		Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			all = append(all, parsedRequestOf(r, body))
		}),
		ConnState: func(_ net.Conn, s http.ConnState) {
			if s == http.StateClosed {
				l.Close()
			}
		},
	}
	pipe, _ := net.Pipe()
	go l.give(scriptedConn{pipe, bytes.NewReader(b)})
	server.Serve(l)
	return all
}

// FuzzPlain checks that if this package's parser accepts a request, net/http parses it
// identically and agrees on where it ends.
func FuzzPlain(f *testing.F) {
	for _, head := range slices.Concat(plainRequests, otherRequests) {
		f.Add([]byte(head + "\r\nbody"))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var req http.Request
		size, plain := parseHeader(&req, b)
		if !plain {
			return
		}
		body := b[size:][:min(req.ContentLength, int64(len(b)-size))]
		want, b := []parsedRequest{parsedRequestOf(&req, body)}, slices.Clip(b[:size+len(body)])
		if !req.Close && int64(len(body)) == req.ContentLength {
			b = append(b, "GET /next HTTP/1.1\r\nHost: h\r\n\r\n"...)
			want = append(want, parsedRequest{Method: "GET", Target: "/next", URL: url.URL{Path: "/next"}, Host: "h", Header: http.Header{}})
		}
		if got := readByNetHTTP(b); !reflect.DeepEqual(got, want) {
			t.Errorf("%q:\nnet/http: %+v\nbuiltin:  %+v", b, got, want)
		}
	})
}
