package forward

import (
	"bufio"
	"io"
	"math"
	"net/http"
	"net/textproto"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// readHead reads the head of an HTTP/1 answer. What it takes for the answer's
// status and framing is as strict as net/http; what else stands there is as
// nginx takes it: an odd line is dropped, and costs no more than the connection.
func readHead(in *bufio.Reader, method string) (*http.Response, error) {
	text, err := readBlock(in, math.MaxInt) // the connection has its limit
	if err != nil {
		return nil, err
	}
	first, rest, _ := strings.Cut(text, "\n")
	resp := &http.Response{}
	if err := readStatus(resp, strings.TrimSuffix(first, "\r")); err != nil {
		return nil, err
	}
	odd := false
	resp.Header, err = parseLines(rest, func(line string) error {
		odd = true
		return oddOfHTTP(resp.StatusCode, line)
	})
	if err != nil {
		return nil, err
	}
	resp.Close = closes(resp) || odd
	if err := frame(resp, method, in); err != nil {
		return nil, err
	}
	return resp, nil
}

// readStatus reads a status line.
func readStatus(resp *http.Response, line string) error {
	proto, status, ok := strings.Cut(line, " ")
	if !ok {
		return errNotHTTP
	}
	if resp.ProtoMajor, resp.ProtoMinor, ok = http.ParseHTTPVersion(proto); !ok {
		return errNotHTTP
	}
	resp.Proto, resp.Status = proto, strings.TrimLeft(status, " ")
	if resp.StatusCode, ok = leadingStatus(resp.Status); !ok {
		return errNotHTTP
	}
	return nil
}

// leadingStatus reads the three digits that a status begins with. After them
// comes nothing, a blank, or, as IIS says it, a dot.
func leadingStatus(s string) (int, bool) {
	if len(s) < 3 || len(s) > 3 && s[3] != ' ' && s[3] != '.' {
		return 0, false
	}
	n, err := strconv.ParseUint(s[:3], 10, 16)
	return int(n), err == nil
}

// oddOfHTTP refuses an odd line that could say where the answer ends, or that is
// another status line, and says something else.
func oddOfHTTP(status int, line string) error {
	if strings.EqualFold(line, "Content-Length") || strings.EqualFold(line, "Transfer-Encoding") {
		return nil // it says nothing
	}
	var other http.Response
	if readStatus(&other, line) == nil && other.StatusCode != status || reads(line, "content-length", "transfer-encoding") {
		return errAmbiguous
	}
	return nil
}

// closes reports whether the app ends the connection with this answer.
func closes(resp *http.Response) bool {
	stated := resp.Header["Connection"]
	switch {
	case resp.ProtoMajor < 1:
		return true
	case resp.ProtoMajor == 1 && resp.ProtoMinor == 0:
		return httpguts.HeaderValuesContainsToken(stated, "close") || !httpguts.HeaderValuesContainsToken(stated, "keep-alive")
	}
	return httpguts.HeaderValuesContainsToken(stated, "close")
}

// frame finds out where the answer ends (RFC 9112, section 6.3), and leaves in
// the header a Content-Length only where it is the body's.
func frame(resp *http.Response, method string, in *bufio.Reader) error {
	chunked, err := isChunked(resp)
	if err != nil {
		return err
	}
	length, err := lengthOf(resp.Header)
	if err != nil {
		return err
	}
	if chunked {
		resp.TransferEncoding = []string{"chunked"}
		announce(resp)
	}
	resp.ContentLength = length
	switch status := resp.StatusCode; {
	case method == http.MethodHead:
		resp.Body = http.NoBody
	case status < 200, status == http.StatusNoContent, status == http.StatusNotModified:
		resp.Body, resp.ContentLength = http.NoBody, 0
	case chunked:
		delete(resp.Header, "Content-Length")
		resp.ContentLength = -1
		resp.Body = io.NopCloser(&chunkedBody{in: in, resp: resp})
	case length == 0:
		resp.Body = http.NoBody
	case length > 0:
		resp.Body = &lengthBody{in: in, left: length}
	default:
		resp.Body, resp.Close = io.NopCloser(in), true
	}
	return nil
}

// isChunked reports whether the answer is in chunks, and takes Transfer-Encoding
// out of its header. HTTP/1.0 has no chunks, and yet apps say so and send them:
// nginx takes them too. Whether they all mean it is too doubtful to keep the
// connection.
func isChunked(resp *http.Response) (bool, error) {
	stated := resp.Header["Transfer-Encoding"]
	delete(resp.Header, "Transfer-Encoding")
	old := !resp.ProtoAtLeast(1, 1)
	switch {
	case len(stated) == 0:
		return false, nil
	case len(stated) == 1 && strings.EqualFold(stated[0], "chunked"):
		resp.Close = resp.Close || old
		return true, nil
	case len(stated) == 1 && (stated[0] == "" || strings.EqualFold(stated[0], "identity")):
		return false, nil
	case old && !strings.Contains(strings.ToLower(strings.Join(stated, ",")), "chunked"):
		return false, nil
	}
	return false, errAmbiguous
}

// lengthOf returns the length that is announced, or -1. One that is no number is
// none, and is taken out: the answer ends with its connection, as for nginx.
func lengthOf(h http.Header) (int64, error) {
	stated := h["Content-Length"]
	if len(stated) == 0 {
		return -1, nil
	}
	for _, other := range stated[1:] {
		if other != stated[0] {
			return 0, errAmbiguous
		}
	}
	if n, err := strconv.ParseUint(stated[0], 10, 63); err == nil {
		if len(stated) > 1 {
			h["Content-Length"] = stated[:1]
		}
		return int64(n), nil
	}
	delete(h, "Content-Length")
	return -1, nil
}

// A lengthBody is a body whose length is known. It says its end with its last
// byte.
type lengthBody struct {
	in   io.Reader
	left int64
}

func (b *lengthBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	if int64(len(p)) > b.left {
		p = p[:b.left]
	}
	n, err := b.in.Read(p)
	b.left -= int64(n)
	switch {
	case b.left == 0:
		return n, io.EOF
	case err != nil:
		err = unexpected(err)
	}
	return n, err
}

func (*lengthBody) Close() error { return nil }

// announce puts the trailers' names where http.Response has them.
func announce(resp *http.Response) {
	for _, line := range resp.Header["Trailer"] {
		for name := range strings.SplitSeq(line, ",") {
			name = textproto.CanonicalMIMEHeaderKey(textproto.TrimString(name))
			if name == "Transfer-Encoding" || name == "Trailer" || name == "Content-Length" || !httpguts.ValidHeaderFieldName(name) {
				continue
			}
			if resp.Trailer == nil {
				resp.Trailer = http.Header{}
			}
			resp.Trailer[name] = nil
		}
	}
	delete(resp.Header, "Trailer")
}
