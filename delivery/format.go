package delivery

import (
	"bytes"
	"compress/gzip"
	"io"
	"regexp"
)

// The media types that [MediaTypeOf] recognizes.
const (
	JSON      = "application/json"
	XML       = "application/xml"
	Form      = "application/x-www-form-urlencoded"
	Multipart = "multipart/form-data"
)

// sniffLength is the number of bytes that MediaTypeOf examines.
const sniffLength = 256

var (
	formStart      = regexp.MustCompile(`^[\w.%\[\]-]+=[^=\s]`)
	multipartStart = regexp.MustCompile(`^--.+\n(?i:content-)`)
)

// MediaTypeOf returns the usual media type for a body, judging by its first bytes. The body
// may be compressed with gzip. It returns "" if it does not recognize the format.
func MediaTypeOf(body []byte) string {
	if bytes.HasPrefix(body, []byte("\x1f\x8b")) {
		if r, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
			body, _ = io.ReadAll(io.LimitReader(r, sniffLength)) // a partial result is enough
		}
	}
	start := bytes.TrimLeft(body, "\ufeff \t\r\n")
	start = start[:min(len(start), sniffLength)]
	switch {
	case len(start) == 0:
		return ""
	case start[0] == '{', start[0] == '[':
		return JSON
	case start[0] == '<':
		return XML
	case multipartStart.Match(start):
		return Multipart
	case formStart.Match(start):
		return Form
	}
	return ""
}
