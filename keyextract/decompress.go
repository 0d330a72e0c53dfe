package keyextract

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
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
	coding := codings[0]
	r, err := decoder(coding, body)
	if err != nil {
		return nil, malformed("the body does not match its Content-Encoding %s", coding)
	}
	limit := min(maxDecoded, max(maxPlain, maxRatio*len(body)))
	var plain []byte
	for err == nil {
		if len(plain) > limit {
			return nil, malformed("the decompressed body exceeds %d bytes", limit)
		}
		if len(plain) == cap(plain) {
			size := min(max(2*cap(plain), 4*len(body), 512), limit+1)
			if err := doc.reserve(size); err != nil {
				return nil, err
			}
			plain = append(make([]byte, 0, size), plain...)
		}
		var n int
		n, err = r.Read(plain[len(plain):cap(plain)])
		plain = plain[:len(plain)+n]
	}
	if !errors.Is(err, io.EOF) {
		return nil, malformed("the %s body is corrupt or truncated", coding)
	}
	return plain, nil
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
