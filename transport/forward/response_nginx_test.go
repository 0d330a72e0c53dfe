//go:build integration

package forward_test

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/transport/forward"
)

// An irregularResponse is a raw response that the app sends before closing the connection.
type irregularResponse struct {
	name, response string
	want           string // expected status and body; empty if an error is expected
	difference     string // why nginx's result differs; empty if it is the same
	header         string // a header that must be present, or absent if it starts with '-'
}

const chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"

var irregularHTTP = []irregularResponse{
	{"a line without a colon", "HTTP/1.1 200 OK\r\ncharset=utf-8\r\nX-A: 1\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", "X-A: 1"},
	{"words without a colon", "HTTP/1.1 200 OK\r\nWarning in line 3\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502, but the status and length are valid", ""},
	{"a non-ASCII name", "HTTP/1.1 200 OK\r\nX-Café: 1\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", "-X-Café: 1"},
	{"an invalid name", "HTTP/1.1 200 OK\r\nX(a): 1\r\nX/b: 1\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", ""},
	{"a space before the colon", "HTTP/1.1 200 OK\r\nX-A : 1\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502, but net/http accepts it", ""},
	{"an empty name", "HTTP/1.1 200 OK\r\n: 1\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502, but net/http accepts it", ""},
	{"control characters in a value", "HTTP/1.1 200 OK\r\nX-A: a\x01b\x7f\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", "X-A: a\x01b\x7f"},
	{"NUL in a value", "HTTP/1.1 200 OK\r\nX-A: a\x00b\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502, but the status and length are valid", "-X-A"},
	{"CR in a value", "HTTP/1.1 200 OK\r\nX-A: a\rX-B: 1\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502, but the status and length are valid", "-X-A"},
	{"a folded value", "HTTP/1.1 200 OK\r\nX-A: a\r\n  b\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502, but net/http accepts it", "X-A: a b"},
	{"a folded first line", "HTTP/1.1 200 OK\r\n  b\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502, but the status and length are valid", ""},
	{"LF alone", "HTTP/1.1 200 OK\nX-A: 1\nContent-Length: 2\n\nok", "200 ok", "", "X-A: 1"},
	{"two Content-Types", "HTTP/1.1 200 OK\r\nContent-Type: text/a\r\nContent-Type: text/b\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", "Content-Type: text/a"},
	{"two Locations", "HTTP/1.1 302 Found\r\nLocation: /a\r\nLocation: /b\r\nContent-Length: 0\r\n\r\n", "302 ", "", "Location: /a"},
	{"a Location with blanks and UTF-8", "HTTP/1.1 302 Found\r\nLocation: /a b/é\r\nContent-Length: 0\r\n\r\n", "302 ", "", "Location: /a b/é"},
	{"no reason", "HTTP/1.1 200\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", ""},
	{"IIS's status", "HTTP/1.1 403.1 Forbidden\r\nContent-Length: 2\r\n\r\nok", "403 ok", "", ""},
	{"no headers", "HTTP/1.1 200 OK\r\n\r\nok", "200 ok", "", ""},
	{"a second status line", "HTTP/1.1 200 OK\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", ""},
	{"a second status line that differs", "HTTP/1.1 200 OK\r\nHTTP/1.1 500 No\r\nContent-Length: 2\r\n\r\nok", "", "nginx returns 200, but the outcome is ambiguous", ""},
	{"an empty length", "HTTP/1.1 200 OK\r\nContent-Length:\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a length without its colon", "HTTP/1.1 200 OK\r\nContent-Length\r\n\r\nok", "200 ok", "", ""},
	{"a non-numeric length", "HTTP/1.1 200 OK\r\nContent-Length: false\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a length with a sign", "HTTP/1.1 200 OK\r\nContent-Length: +2\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a negative length", "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a list of lengths", "HTTP/1.1 200 OK\r\nContent-Length: 2, 2\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a length that overflows", "HTTP/1.1 200 OK\r\nContent-Length: 99999999999999999999\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"an unusable length in chunks", "HTTP/1.1 200 OK\r\nContent-Length:\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "200 ok", "", "-Content-Length"},
	{"a length twice", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", "Content-Length: 2"},
	{"two lengths", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 1\r\n\r\nok", "", "nginx uses the last value, and rejects the response since 1.23", ""},
	{"a length and an empty one", "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length:\r\n\r\nok", "", "nginx uses the last value, and rejects the response since 1.23", ""},
	{"a space before the length's colon", "HTTP/1.1 200 OK\r\nContent-Length : 1\r\n\r\nok", "", "", ""},
	{"a length behind a CR", "HTTP/1.1 200 OK\r\nX: 1\rContent-Length: 1\r\n\r\nok", "", "", ""},
	{"a length with NUL", "HTTP/1.1 200 OK\r\nContent-Length: 1\x00\r\n\r\nok", "", "", ""},
	{"a length and chunks", "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "200 ok", "", "-Content-Length"},
	{"HTTP/1.0 with chunks", "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "200 ok", "", "-Transfer-Encoding"},
	{"HTTP/1.0 with truncated chunks", "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n", "", "", ""},
	{"HTTP/1.0 with invalid chunks", "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nhello", "", "", ""},
	{"chunks whose lines end in LF alone", chunked + "2\nok\n0\n\n", "200 ok", "", ""},
	{"chunks with mixed line endings", chunked + "1\r\no\n1\nk\r\n0\n\r\n", "200 ok", "", ""},
	{"a space before a chunk's extension", chunked + "2 ;a=b\r\nok\r\n0\t;c\r\n\r\n", "200 ok", "", ""},
	{"words after a chunk's size", chunked + "2 bytes\r\nok\r\n0\r\n\r\n", "200 ok", "", ""},
	{"a chunk's size of twenty digits", chunked + "00000000000000000002\r\nok\r\n0\r\n\r\n", "200 ok", "", ""},
	{"a chunk's size with a sign", chunked + "+2\r\nok\r\n0\r\n\r\n", "", "", ""},
	{"a chunk size that overflows", chunked + "10000000000000002\r\nok\r\n0\r\n\r\n", "", "", ""},
	{"a chunk that is longer than its size", chunked + "1\r\nok\r\n0\r\n\r\n", "", "", ""},
	{"a malformed trailer", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nodd\r\nX-Café: 1\r\n\r\n", "200 ok", "", ""},
	{"a forbidden trailer is declared", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: Content-Length\r\n\r\n2\r\nok\r\n0\r\n\r\n", "200 ok", "", ""},
	{"identity coding", "HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", "-Transfer-Encoding"},
	{"an empty coding", "HTTP/1.1 200 OK\r\nTransfer-Encoding:\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", ""},
	{"another coding", "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "", "nginx treats it as chunked, and rejects the response since 1.23", ""},
	{"a preceding 1xx response", "HTTP/1.1 103 Early\r\nodd\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", "200 ok", "nginx 1.22 does not support 103", ""},
	{"a line of 3 kB", "HTTP/1.1 200 OK\r\nX-A: " + strings.Repeat("a", 3000) + "\r\nContent-Length: 2\r\n\r\nok", "200 ok", "", ""},
	{"60 kB of headers", "HTTP/1.1 200 OK\r\n" + strings.Repeat("X-A: "+strings.Repeat("a", 6000)+"\r\n", 10) + "Content-Length: 2\r\n\r\nok", "200 ok", "nginx returns 502 because its buffer is too small", ""},
	{"truncated headers", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n", "", "", ""},
	{"not HTTP", "hello\r\n\r\n", "", "for nginx this is HTTP/0.9", ""},
	{"an invalid status", "HTTP/1.1 2x0 OK\r\n\r\nok", "", "for nginx this is HTTP/0.9", ""},
}

var irregularCGI = []irregularResponse{
	{"a line without a colon", "charset=utf-8\r\nX-A: 1\r\n\r\nok", "200 ok", "", "X-A: 1"},
	{"words without a colon", "Status: 201 Created\r\nWarning in line 3\r\n\r\nok", "201 ok", "nginx returns 502, but the status is valid", ""},
	{"a non-ASCII name", "X-Café: 1\n\nok", "200 ok", "", "-X-Café: 1"},
	{"a space before the colon", "X-A : 1\r\n\r\nok", "200 ok", "nginx returns 502, but net/http accepts it", ""},
	{"no headers", "\r\nok", "200 ok", "", ""},
	{"an empty length", "Content-Length:\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a non-numeric length", "Content-Length: false\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a length with a sign", "Content-Length: +1\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a list of lengths", "Content-Length: 1, 1\r\n\r\nok", "200 ok", "", "-Content-Length"},
	{"a length without its colon", "Content-Length\r\n\r\nok", "200 ok", "", ""},
	{"a space before the length's colon", "Content-Length : 1\r\n\r\nok", "200 ok", "nginx returns 502, but FastCGI does not need the length", "-Content-Length"},
	{"two lengths", "Content-Length: 2\r\nContent-Length: 1\r\n\r\nok", "200 ok", "nginx uses the last value", "-Content-Length"},
	{"a length that is too short", "Content-Length: 1\r\n\r\nok", "200 o", "", ""},
	{"a length that is too long", "Content-Length: 3\r\n\r\nok", "", "", ""},
	{"falsely declared as chunked", "Transfer-Encoding: chunked\r\n\r\nok", "200 ok", "", "-Transfer-Encoding"},
	{"a status without a reason", "Status: 201\r\n\r\nok", "201 ok", "", ""},
	{"no space before the reason", "Status: 404Not Found\r\n\r\nok", "404 ok", "", ""},
	{"an invalid status", "Status: fine\r\n\r\nok", "", "", ""},
	{"a status with four digits", "Status: 2000\r\n\r\nok", "", "nginx reads three digits of it", ""},
	{"an empty status", "Status:\r\n\r\nok", "", "", ""},
	{"a space before the status's colon", "Status : 500\r\n\r\nok", "", "", ""},
	{"a status without its colon", "Status 500\r\n\r\nok", "", "", ""},
	{"two statuses", "Status: 200\r\nStatus: 500\r\n\r\nok", "", "the outcome is ambiguous; nginx uses the last value", ""},
	{"one status twice", "Status: 201\r\nStatus: 201\r\n\r\nok", "201 ok", "", ""},
	{"a status line", "HTTP/1.1 500 No\r\nX-A: 1\r\n\r\nok", "500 ok", "nginx turns the error into a 200", ""},
	{"a status line and another status", "HTTP/1.1 500 No\r\nStatus: 200\r\n\r\nok", "", "nginx returns 200, but the outcome is ambiguous", ""},
	{"a Location", "Location: /x\r\n\r\n", "302 ", "", "Location: /x"},
	{"a Location and a status", "Status: 201\r\nLocation: /x y\r\n\r\nok", "201 ok", "", "Location: /x y"},
	{"an empty Location", "Location:\r\n\r\nok", "302 ok", "", ""},
	{"a space before the Location's colon", "Location : /x\r\n\r\n", "", "", ""},
	{"60 kB of headers", strings.Repeat("X-A: "+strings.Repeat("a", 6000)+"\r\n", 10) + "\r\nok", "200 ok", "nginx returns 502 because its buffer is too small", ""},
	{"truncated headers", "Status: 200\r\n", "", "", ""},
}

// A response is accepted if its status and framing are unambiguous. Each result is compared
// with that of nginx 1.22, and the tables explain any difference.
func TestIrregularResponses(t *testing.T) {
	http1 := startRaw(t, func(c *rawConn) {
		request, _ := c.request()
		c.send(irregularHTTP[numberIn(request)].response)
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cgi := startRawOn(t, l, func(c *rawConn) {
		params, ok := readFastCGIParams(c.in)
		if ok {
			c.send(stdoutRecords(irregularCGI[numberIn(params)].response))
		}
	})
	nginx := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf(`server {
			listen %s;
			location /http/ { proxy_http_version 1.1; proxy_set_header Connection ""; proxy_pass http://%s; }
			location /cgi/ { fastcgi_param REQUEST_URI $request_uri; fastcgi_pass %s; }
		}`, listen, http1.Addr(), cgi.Addr())
	})
	for _, c := range []struct {
		name, path string
		app        forward.App
		malformed  []irregularResponse
	}{
		{"HTTP", "/http/", clientOf(t, forward.Upstream{Scheme: "http", Address: http1.Addr().String()}, forward.Options{}), irregularHTTP},
		{"FastCGI", "/cgi/", clientOf(t, forward.Upstream{Scheme: "fcgi", Address: cgi.Addr().String(), Root: "/srv"}, forward.Options{}), irregularCGI},
	} {
		for i, malformed := range c.malformed {
			t.Run(c.name+", "+malformed.name, func(t *testing.T) {
				r := &forward.Request{Method: "GET", Target: c.path + strconv.Itoa(i), Host: "h"}
				got := ""
				resp, body, err := read(t, c.app, r)
				if err == nil {
					got = fmt.Sprintf("%d %s", resp.Status, body)
				} else {
					wantError(t, err, forward.Broken, true)
				}
				if got != malformed.want {
					t.Fatalf("got %q (%v), want %q", got, err, malformed.want)
				}
				theirs := askNginx(t, nginx.Addr, r.Target)
				if same := theirs == got; same != (malformed.difference == "") {
					t.Errorf("nginx returned %q and Forward returned %q; documented difference: %q", theirs, got, malformed.difference)
				}
				name, value, _ := strings.Cut(malformed.header, ": ")
				if absent, ok := strings.CutPrefix(name, "-"); ok && len(resp.Header[absent]) > 0 {
					t.Errorf("unexpected header %s: %q", absent, resp.Header[absent])
				} else if !ok && name != "" && (resp.Header[name] == nil || resp.Header[name][0] != value) {
					t.Errorf("%s: got %q, want %q", name, resp.Header[name], value)
				}
			})
		}
	}
}

// numberIn extracts the test case index from the path in a raw request.
func numberIn(s string) int {
	for _, prefix := range []string{"/http/", "/cgi/"} {
		if _, rest, ok := strings.Cut(s, prefix); ok {
			end := strings.IndexFunc(rest, func(r rune) bool { return r < '0' || r > '9' })
			if end < 0 {
				end = len(rest)
			}
			n, _ := strconv.Atoi(rest[:end])
			return n
		}
	}
	return 0
}

// askNginx returns nginx's response in the format of irregularResponse.want.
func askNginx(t *testing.T, addr, target string) string {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n", target)
	in := bufio.NewReader(c)
	var header strings.Builder
	for !strings.HasSuffix(header.String(), "\r\n\r\n") {
		line, err := in.ReadString('\n')
		header.WriteString(line)
		if err != nil {
			return ""
		}
	}
	if !strings.HasPrefix(header.String(), "HTTP/1.1 ") {
		return "HTTP/0.9"
	}
	lower := strings.ToLower(header.String())
	body := io.Reader(in)
	length := -1
	if _, rest, ok := strings.Cut(lower, "\r\ncontent-length: "); ok {
		length, _ = strconv.Atoi(rest[:strings.IndexByte(rest, '\r')])
	}
	if strings.Contains(lower, "\r\ntransfer-encoding: chunked\r\n") {
		body = httputil.NewChunkedReader(in)
	}
	b, err := io.ReadAll(body)
	status := lower[len("http/1.1 "):][:3]
	if status == strconv.Itoa(http.StatusBadGateway) || err != nil || length >= 0 && length != len(b) {
		return ""
	}
	return status + " " + string(b)
}

// readFastCGIParams reads one request, and returns its parameters.
func readFastCGIParams(in *bufio.Reader) (string, bool) {
	var params strings.Builder
	for {
		header := make([]byte, 8)
		if _, err := io.ReadFull(in, header); err != nil {
			return "", false
		}
		content := make([]byte, int(binary.BigEndian.Uint16(header[4:]))+int(header[6]))
		if _, err := io.ReadFull(in, content); err != nil {
			return "", false
		}
		switch {
		case header[1] == 4:
			params.Write(content)
		case header[1] == 5 && len(content) == 0:
			return params.String(), true
		}
	}
}

// stdoutRecords encodes out as FCGI_STDOUT records followed by FCGI_END_REQUEST.
func stdoutRecords(out string) string {
	var b strings.Builder
	for len(out) > 0 {
		n := min(len(out), 8000)
		b.Write([]byte{1, 6, 0, 1, byte(n >> 8), byte(n), 0, 0})
		b.WriteString(out[:n])
		out = out[n:]
	}
	b.WriteString("\x01\x03\x00\x01\x00\x08\x00\x00" + strings.Repeat("\x00", 8))
	return b.String()
}
