package delivery

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"regexp"
	"slices"
)

// A Dump is a raw HTTP request that was saved as text. Its Delivery has no arrival time.
//
// A saved request often differs from the original, because editors add newlines and tools
// reformat bodies. Such changes break the signature of a genuine delivery.
type Dump struct {
	Delivery *Delivery
	// Warnings lists reasons why the saved bytes may differ from the original.
	Warnings []string
}

// ErrDumpFormat is wrapped by the errors for input that is not a raw HTTP request.
var ErrDumpFormat = errors.New("cannot parse the saved request")

func dumpError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDumpFormat, fmt.Sprintf(format, args...))
}

// ParseDump parses a raw HTTP request. Header lines may end with LF instead of CRLF, because
// editors often change them.
func ParseDump(text []byte) (Dump, error) {
	text = bytes.TrimLeft(bytes.TrimPrefix(text, []byte("\ufeff")), " \t\r\n")
	if len(text) == 0 {
		return Dump{}, dumpError("the input is empty")
	}
	headers, body := splitHeaders(text)
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(slices.Concat(headers, []byte("\r\n\r\n")))))
	if err != nil {
		return Dump{}, dumpError("the input is not a raw HTTP request: %v", err)
	}
	d := Dump{Delivery: &Delivery{
		Method: request.Method, Target: request.RequestURI, Host: request.Host,
		Header: request.Header, Body: body,
	}}
	if slices.Contains(request.TransferEncoding, "chunked") {
		return unchunk(d), nil
	}
	return checkLength(d, request.ContentLength, request.Header.Get("Content-Length") != "")
}

// IsDump reports whether text begins with an HTTP request line.
func IsDump(text []byte) bool { return requestLine.Match(text) }

var requestLine = regexp.MustCompile(`^\x{feff}?\s*[A-Z]+ \S+ HTTP/\d`)

// WriteDump writes d as a raw HTTP request, which [ParseDump] reads.
func WriteDump(w io.Writer, d *Delivery) error {
	var text bytes.Buffer
	fmt.Fprintf(&text, "%s %s HTTP/1.1\r\nHost: %s\r\n", d.Method, d.Target, d.Host)
	_ = d.Header.WriteSubset(&text, map[string]bool{"Content-Length": true}) // a Buffer never fails
	fmt.Fprintf(&text, "Content-Length: %d\r\n\r\n%s", len(d.Body), d.Body)
	_, err := text.WriteTo(w)
	return err
}

// splitHeaders splits a request at its first empty line.
func splitHeaders(text []byte) (headers, body []byte) {
	end, skip := len(text), 0
	for _, blank := range []string{"\r\n\r\n", "\n\n", "\n\r\n"} {
		if i := bytes.Index(text, []byte(blank)); i >= 0 && i < end {
			end, skip = i, len(blank)
		}
	}
	return text[:end], text[end+skip:]
}

// unchunk decodes a chunked body. If the body was already decoded, it is left unchanged.
func unchunk(d Dump) Dump {
	plain, err := io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(d.Delivery.Body)))
	if err == nil {
		d.Delivery.Body = plain
	}
	return d
}

// checkLength compares the body with its Content-Length. It removes one extra trailing
// newline, which an editor probably added.
func checkLength(d Dump, length int64, announced bool) (Dump, error) {
	body := d.Delivery.Body
	switch {
	case !announced:
		if bytes.HasSuffix(body, []byte("\n")) {
			d.Warnings = append(d.Warnings, "the body ends with a newline that an editor may have added, and there is no Content-Length to check it against")
		}
	case int64(len(body)) == length+1 && body[length] == '\n':
		d.Delivery.Body = body[:length]
	case int64(len(body)) != length:
		return Dump{}, dumpError("Content-Length is %s but the body has %d; save the request again without changing it", formatBytes(length), len(body))
	}
	return d, nil
}

func formatBytes(n int64) string {
	if n == 1 {
		return "1 byte"
	}
	return fmt.Sprintf("%d bytes", n)
}
