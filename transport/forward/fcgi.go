package forward

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path"
	"path/filepath"
	"strings"
)

// fastCGI implements FastCGI 1.0 for PHP-FPM. Every request goes to the front controller,
// index.php.
//
// Connections are never reused. After fastcgi_finish_request, PHP may keep working and
// writing, which would delay and corrupt the next response. An idle connection also occupies
// a worker. A new Unix socket connection costs only about 100 µs.
type fastCGI struct {
	root string
	log  *slog.Logger
}

func newFastCGI(u Upstream, o Options) (*client, error) {
	if !filepath.IsAbs(u.Root) {
		return nil, fmt.Errorf("fcgi upstream: root %q must be the absolute path of the directory that contains index.php", u.Root)
	}
	cl := &client{
		protocol:  &fastCGI{root: path.Clean(u.Root), log: o.Log},
		dialer:    dialer{network: "tcp", address: u.Address, timeout: o.DialTimeout, retrySlot: make(chan struct{}, 1)},
		pool:      newPool(0, 0),
		maxHeader: o.MaxHeader,
		spool:     o.MaxSpool,
		budget:    o.Memory,
		disk:      o.Disk,
	}
	if strings.HasPrefix(u.Address, "/") {
		cl.dialer.network = "unix"
	}
	return cl, nil
}

func (f *fastCGI) appendRequest(b []byte, o *outgoingRequest) ([]byte, error) {
	b = appendBegin(b)
	b, err := f.appendParams(b, o)
	if err != nil {
		return b, err
	}
	if o.stream == nil && len(b)+len(o.buffered)+3*recordHeader <= maxInline && len(o.buffered) <= maxRecord {
		if len(o.buffered) > 0 {
			b = append(appendRecordHeader(b, typeStdin, len(o.buffered)), o.buffered...)
			o.buffered = nil
		}
		b = appendRecordHeader(b, typeStdin, 0)
	}
	return b, nil
}

func (f *fastCGI) writeBody(w io.Writer, u *upload) error {
	if err := u.copy(w, frameStdin); err != nil {
		return err
	}
	_, err := w.Write(appendRecordHeader(nil, typeStdin, 0))
	return err
}

// frameStdin wraps n bytes of the body in an FCGI_STDIN record. See upload.copy.
func frameStdin(buf []byte, n int) []byte {
	appendRecordHeader(buf[framePrefix-recordHeader:framePrefix-recordHeader], typeStdin, n)
	return buf[framePrefix-recordHeader : framePrefix+n]
}

// readResponse reads the headers of a CGI response (RFC 3875, section 6).
func (f *fastCGI) readResponse(ex *exchange, o *outgoingRequest) (*http.Response, error) {
	records := &recordReader{c: ex.conn, log: f.log}
	out := bufio.NewReaderSize(records, 4<<10)
	resp, err := readCGIHeader(out)
	if err != nil {
		if ex.conn.limit == 0 {
			err = errHeaderTooLarge
		}
		return nil, err
	}
	ex.in = out
	resp.Close = true
	ex.conn.limit = -1
	body := &cgiBody{out: out, left: resp.ContentLength}
	if o.method == http.MethodHead || resp.StatusCode == http.StatusNoContent || resp.StatusCode == http.StatusNotModified {
		body.left = 0
		body.discard = true
	}
	resp.Body = io.NopCloser(body)
	return resp, nil
}

// A cgiBody is a FastCGI response body, which ends at FCGI_END_REQUEST. A body shorter than
// its Content-Length is an error. Extra bytes are discarded, as in nginx.
type cgiBody struct {
	out     io.Reader
	left    int64 // remaining bytes of the Content-Length, or -1 if there is none
	discard bool  // set for HEAD, 204 and 304, and beyond the Content-Length
}

func (b *cgiBody) Read(p []byte) (int, error) {
	n, err := b.out.Read(p)
	for b.discard && err == nil {
		n, err = b.out.Read(p)
	}
	if b.discard {
		return 0, err
	}
	if b.left < 0 {
		return n, err
	}
	if int64(n) > b.left {
		n = int(b.left)
		b.discard = true
	}
	b.left -= int64(n)
	if err == io.EOF && b.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
