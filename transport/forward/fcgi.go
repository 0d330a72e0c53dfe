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

// fastCGI speaks FastCGI 1.0 to PHP-FPM, as nginx does: one request at a time on
// a connection, always for the front controller.
//
// No connection is kept. What PHP says after fastcgi_finish_request would stand
// before the next answer on it, whose request would wait for that work to end; and
// an idle one is a worker that nobody else can have. A new connection over a unix
// socket costs some 100 µs (BenchmarkFastCGI).
type fastCGI struct {
	root string
	log  *slog.Logger
}

func newFastCGI(u Upstream, o Options) (*client, error) {
	if !filepath.IsAbs(u.Root) {
		return nil, fmt.Errorf("fcgi upstream: root %q is no absolute path; want the folder that holds index.php", u.Root)
	}
	cl := &client{
		protocol: &fastCGI{root: path.Clean(u.Root), log: o.Log},
		dialer:   dialer{network: "tcp", address: u.Address, timeout: o.DialTimeout, buffer: o.SocketBuffer, looking: make(chan struct{}, 1)},
		pool:     newPool(0, 0),
		maxHead:  o.MaxHead,
		spool:    o.MaxSpool,
		room:     o.Room,
		disk:     o.Disk,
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
	if o.stream == nil && len(b)+len(o.whole)+3*recordHead <= inline && len(o.whole) <= maxRecord {
		if len(o.whole) > 0 {
			b = append(appendRecordHead(b, typeStdin, len(o.whole)), o.whole...)
			o.whole = nil
		}
		b = appendRecordHead(b, typeStdin, 0)
	}
	return b, nil
}

func (f *fastCGI) writeBody(w io.Writer, u *upload) error {
	if err := u.copy(w, stdin); err != nil {
		return err
	}
	_, err := w.Write(appendRecordHead(nil, typeStdin, 0))
	return err
}

// stdin is the frame of a piece of a body.
func stdin(buf []byte, n int) []byte {
	appendRecordHead(buf[front-recordHead:front-recordHead], typeStdin, n)
	return buf[front-recordHead : front+n]
}

// readAnswer reads the head of a CGI answer (RFC 3875, section 6).
func (f *fastCGI) readAnswer(x *exchange, o *outgoingRequest) (*http.Response, error) {
	records := &records{c: x.conn, log: f.log}
	out := bufio.NewReaderSize(records, 4<<10)
	resp, err := readCGIHead(out)
	if err != nil {
		if x.conn.limit == 0 {
			err = errHeadTooLarge
		}
		return nil, err
	}
	x.in, resp.Close = out, true
	x.conn.limit = -1
	body := &cgiBody{out: out, left: resp.ContentLength}
	if o.method == http.MethodHead || resp.StatusCode == http.StatusNoContent || resp.StatusCode == http.StatusNotModified {
		body.left, body.mute = 0, true
	}
	resp.Body = io.NopCloser(body)
	return resp, nil
}

// A cgiBody is the body of an answer. It ends where the app says that the
// request has ended, and must by then have been as long as was announced. What
// goes beyond that is dropped, as nginx does it: the announced answer is whole.
type cgiBody struct {
	out  io.Reader
	left int64 // of the announced length; -1: none was announced
	mute bool  // what comes belongs to no body: HEAD, 204, 304, or too long
}

func (b *cgiBody) Read(p []byte) (int, error) {
	n, err := b.out.Read(p)
	for b.mute && err == nil {
		n, err = b.out.Read(p)
	}
	if b.mute {
		return 0, err
	}
	if b.left < 0 {
		return n, err
	}
	if int64(n) > b.left {
		n, b.mute = int(b.left), true
	}
	b.left -= int64(n)
	if err == io.EOF && b.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
