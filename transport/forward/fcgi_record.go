package forward

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
)

// Records of the FastCGI 1.0 specification, section 3.3.
const (
	fcgiVersion  = 1
	recordHeader = 8
	maxRecord    = 65535

	typeBegin  = 1
	typeEnd    = 3
	typeParams = 4
	typeStdin  = 5
	typeStdout = 6
	typeStderr = 7

	roleResponder = 1
	requestID     = 1 // one request at a time
)

func appendRecordHeader(b []byte, kind byte, n int) []byte {
	return append(b, fcgiVersion, kind, 0, requestID, byte(n>>8), byte(n), 0, 0)
}

func appendBegin(b []byte) []byte {
	return append(appendRecordHeader(b, typeBegin, 8), 0, roleResponder, 0, 0, 0, 0, 0, 0)
}

var (
	errRecord   = errors.New("invalid or unexpected FastCGI record")
	errRejected = errors.New("the FastCGI server rejected the request")
)

// maxLogged is the maximum number of bytes logged from one FCGI_STDERR record.
const maxLogged = 4 << 10

// A recordReader reads the app's output from FCGI_STDOUT records and logs FCGI_STDERR
// records. It returns io.EOF only after a successful FCGI_END_REQUEST.
type recordReader struct {
	c     *conn
	log   *slog.Logger
	left  int // unread bytes in the current output record
	pad   int // padding after the current record
	ended bool
}

func (r *recordReader) Read(p []byte) (int, error) {
	for r.left == 0 {
		if r.ended {
			return 0, io.EOF
		}
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	n, err := r.c.in.Read(p[:min(len(p), r.left)])
	r.left -= n
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// next reads the next record header, and handles the record unless it contains output.
func (r *recordReader) next() error {
	if _, err := r.c.in.Discard(r.pad); err != nil {
		return unexpected(err)
	}
	r.pad = 0
	var header [recordHeader]byte
	if _, err := io.ReadFull(r.c.in, header[:]); err != nil {
		return unexpected(err)
	}
	if header[0] != fcgiVersion || binary.BigEndian.Uint16(header[2:]) != requestID {
		return errRecord
	}
	n := int(binary.BigEndian.Uint16(header[4:]))
	r.pad = int(header[6])
	switch header[1] {
	case typeStdout:
		r.left = n
		return nil
	case typeStderr:
		return r.logStderr(n)
	case typeEnd:
		return r.end(n)
	}
	return errRecord
}

// logStderr logs an FCGI_STDERR record of n bytes.
func (r *recordReader) logStderr(n int) error {
	line := make([]byte, min(n, maxLogged))
	if _, err := io.ReadFull(r.c.in, line); err != nil {
		return unexpected(err)
	}
	if _, err := r.c.in.Discard(n - len(line)); err != nil {
		return unexpected(err)
	}
	if r.c.limit >= 0 {
		r.c.limit += n // error output does not count toward the header limit
	}
	if len(line) > 0 {
		r.log.Warn("app wrote to its error stream", slog.String("text", strings.TrimRight(string(line), "\r\n")))
	}
	return nil
}

// end reads FCGI_END_REQUEST. Like nginx, it ignores the application status, which is only
// PHP's exit code.
func (r *recordReader) end(n int) error {
	var body [8]byte
	if n != len(body) {
		return errRecord
	}
	if _, err := io.ReadFull(r.c.in, body[:]); err != nil {
		return unexpected(err)
	}
	if _, err := r.c.in.Discard(r.pad); err != nil {
		return unexpected(err)
	}
	r.pad = 0
	if status := body[4]; status != 0 { // 0: FCGI_REQUEST_COMPLETE
		return fmt.Errorf("%w: protocol status %d", errRejected, status)
	}
	r.ended = true
	return nil
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
