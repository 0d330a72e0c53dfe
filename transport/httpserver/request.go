package httpserver

import (
	"bytes"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// maxLines is the maximum number of header lines that this package parses. A request with
// more lines is passed to net/http.
const maxLines = 100

// parseHeader parses the request line and headers at the start of b into req, and returns
// their size. It returns false if they are incomplete, malformed or need net/http, as a
// chunked body does. req must then be discarded. parseHeader does not retain b.
func parseHeader(req *http.Request, b []byte) (size int, plain bool) {
	end := bytes.Index(b, []byte("\r\n\r\n"))
	if end < 0 {
		return 0, false
	}
	first, lines, _ := strings.Cut(string(b[:end+2]), "\r\n")
	return end + 4, parseRequestLine(req, first) && parseLines(req, lines) && parseFraming(req)
}

// parseRequestLine accepts the common methods with a target in origin form (RFC 9112,
// section 3.2.1).
func parseRequestLine(req *http.Request, line string) bool {
	method, rest, _ := strings.Cut(line, " ")
	target, version, _ := strings.Cut(rest, " ")
	switch method {
	case "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS":
	default:
		return false
	}
	if version != "HTTP/1.1" || !strings.HasPrefix(target, "/") {
		return false
	}
	req.Method, req.RequestURI = method, target
	if isBarePath(target) {
		req.URL = &url.URL{Path: target}
		return true
	}
	var err error
	req.URL, err = url.ParseRequestURI(target)
	return err == nil
}

// isBarePath reports whether target is a simple path that needs no URL parsing.
func isBarePath(target string) bool {
	for _, c := range []byte(target) {
		if !('a' <= c|0x20 && c|0x20 <= 'z' || '-' <= c && c <= '9' || c == '_') {
			return false
		}
	}
	return true
}

// parseLines accepts only well-formed "name: value" lines that end in CRLF. It does not
// accept folded lines.
func parseLines(req *http.Request, lines string) bool {
	n := strings.Count(lines, "\n")
	if n > maxLines {
		return false
	}
	req.Header = make(http.Header, n)
	values := make([]string, n) // one allocation for all values
	for i := range n {
		var line string
		line, lines, _ = strings.Cut(lines, "\n")
		line, crlf := strings.CutSuffix(line, "\r")
		name, value, colon := strings.Cut(line, ":")
		if !crlf || !colon || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return false
		}
		name, values[i] = textproto.CanonicalMIMEHeaderKey(name), textproto.TrimString(value)
		switch name {
		case "Transfer-Encoding", "Trailer", "Expect", "Upgrade":
			return false
		case "Host":
			if req.Host != "" || values[i] == "" {
				return false
			}
			req.Host = values[i]
			continue
		}
		if before := req.Header[name]; before != nil {
			req.Header[name] = append(before, values[i])
		} else {
			req.Header[name] = values[i : i+1 : i+1]
		}
	}
	// net/http may derive Cache-Control from Pragma, so leave such requests to it.
	rewritten := req.Header["Pragma"] != nil && req.Header["Cache-Control"] == nil
	return req.Host != "" && httpguts.ValidHostHeader(req.Host) && !rewritten
}

// parseFraming accepts at most one decimal Content-Length, and only "close" or "keep-alive"
// in Connection.
func parseFraming(req *http.Request) bool {
	for _, option := range req.Header["Connection"] {
		if len(option) == len("close") && strings.EqualFold(option, "close") { // the length check rules out Unicode case folding
			req.Close = true
		} else if !strings.EqualFold(option, "keep-alive") {
			return false
		}
	}
	declared := req.Header["Content-Length"]
	if len(declared) != 1 {
		return len(declared) == 0
	}
	length, err := strconv.ParseUint(declared[0], 10, 63)
	req.ContentLength = int64(length)
	return err == nil
}
