package keyextract

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
)

// A decompressed body may not exceed maxDecoded bytes. Above maxPlain bytes, it also may not
// exceed maxRatio times its compressed size.
const (
	maxDecoded = 32 << 20
	maxPlain   = 1 << 20
	maxRatio   = 100
)

// decodeBody decompresses gzip or deflate. It rejects other compression formats, because
// their raw bytes would be mistaken for a form without an event key.
func (doc *Document) decodeBody(codings []string, body []byte) ([]byte, *Error) {
	if len(body) == 0 || len(codings) == 0 {
		return body, nil
	}
	for _, coding := range codings {
		if coding != "gzip" && coding != "x-gzip" && coding != "deflate" {
			return nil, malformed("unsupported Content-Encoding %s; only gzip and deflate are supported", coding)
		}
	}
	if len(codings) > 1 {
		return nil, malformed("the body has more than one Content-Encoding")
	}
	// Decompress once without keeping the output, to learn its size before reserving memory.
	// An oversized body is then reported as too large, not as a temporary lack of memory.
	size, err := decompress(io.Discard, codings[0], body)
	if err != nil {
		return nil, err
	}
	size += bytes.MinRead // keeps the buffer from growing
	if err := doc.reserve(size); err != nil {
		return nil, err
	}
	plain := bytes.NewBuffer(make([]byte, 0, size))
	_, err = decompress(plain, codings[0], body)
	return plain.Bytes(), err
}

// decompress writes the decompressed body to w, and returns its size.
func decompress(w io.Writer, coding string, body []byte) (int, *Error) {
	r, err := decoder(coding, body)
	if err != nil {
		return 0, malformed("the body does not match its Content-Encoding %s", coding)
	}
	limit := int64(min(maxDecoded, max(maxPlain, maxRatio*len(body))))
	size, err := io.Copy(w, io.LimitReader(r, limit+1))
	switch {
	case size > limit:
		return 0, &Error{Kind: Malformed, Detail: fmt.Sprintf("the decompressed body exceeds %d bytes", limit), Err: ErrTooLarge}
	case err != nil:
		return 0, malformed("the %s body is corrupt or truncated", coding)
	}
	return int(size), nil
}

func decoder(coding string, body []byte) (io.Reader, error) {
	if coding != "deflate" {
		return gzip.NewReader(bytes.NewReader(body))
	}
	// "deflate" means the zlib format (RFC 9110, section 8.4.1.2), but some senders omit the
	// zlib wrapper.
	if r, err := zlib.NewReader(bytes.NewReader(body)); err == nil {
		return r, nil
	}
	return flate.NewReader(bytes.NewReader(body)), nil
}
