package forward

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"strconv"
)

// A chunkedBody is a body in chunks (RFC 9112, section 7.1). At its end the answer has its
// trailers. As for nginx, and unlike for net/http, a line may end in LF alone, and anything may
// follow a size and a blank: a 2xx that is refused here runs again.
type chunkedBody struct {
	in   *bufio.Reader
	resp *http.Response
	open bool   // a chunk has begun, and the end of its line has not been read
	left uint64 // of that chunk, in bytes
	err  error
}

func (b *chunkedBody) Read(p []byte) (n int, _ error) {
	for b.err == nil && n < len(p) && (n == 0 || b.hasCome()) {
		if b.left == 0 {
			b.err = b.readLine()
			continue
		}
		got, err := b.in.Read(p[n:][:min(uint64(len(p)-n), b.left)])
		n, b.left, b.err = n+got, b.left-uint64(got), unexpected(err)
	}
	return n, b.err
}

// hasCome reports whether what is to be read next takes no waiting.
func (b *chunkedBody) hasCome() bool {
	buffered, _ := b.in.Peek(b.in.Buffered())
	return b.left > 0 && len(buffered) > 0 || bytes.IndexByte(buffered, '\n') >= 0
}

// readLine reads what ends a chunk, or begins one. After the last it returns io.EOF.
func (b *chunkedBody) readLine() error {
	line, err := b.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return errNotHTTP
	} else if err != nil {
		return unexpected(err)
	}
	line = bytes.TrimSuffix(line[:len(line)-1], []byte("\r"))
	b.open = !b.open
	if !b.open {
		if len(line) > 0 {
			return errNotHTTP
		}
		return nil
	}
	if end := bytes.IndexAny(line, "; \t"); end >= 0 {
		line = line[:end]
	}
	if b.left, err = strconv.ParseUint(string(line), 16, 64); err != nil {
		return errNotHTTP // err quotes what the app wrote
	}
	if b.left == 0 {
		return b.trailers()
	}
	return nil
}

// maxTrailers bounds the trailers of an answer, in bytes.
const maxTrailers = 64 << 10

// trailers reads them. It returns io.EOF where they are whole.
func (b *chunkedBody) trailers() error {
	text, err := readBlock(b.in, maxTrailers)
	if err != nil {
		return err
	}
	h, err := parseLines(text, func(string) error { return nil })
	if err != nil {
		return err
	}
	if b.resp.Trailer == nil {
		b.resp.Trailer = h
	} else {
		maps.Copy(b.resp.Trailer, h)
	}
	return io.EOF
}
