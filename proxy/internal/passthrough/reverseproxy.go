// Package passthrough carries the traffic that is not claimed: a [ReverseProxy] streams it, a
// [StatusWriter] remembers what was answered, and [PageTurns] holds a page back while a delivery
// works on its object. Its tests are package proxy's, which run behind both HTTP servers.
package passthrough

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/textproto"
	"slices"
	"strings"
	"sync"

	"golang.org/x/net/http/httpguts"

	"oncegate/config"
	"oncegate/engine/problem"
	"oncegate/transport/clientconn"
	"oncegate/transport/clientip"
	"oncegate/transport/forward"
	"oncegate/transport/routing"
)

// A ReverseProxy carries everything that is not a route between client and app, as if
// nothing stood between them: target, Host and header lines as they came, bodies
// streamed both ways with the framing they came in, trailers, 1xx answers, WebSockets.
//
// Added is the peer's address to X-Forwarded-For (see clientip.Report). Taken away are
// hop-by-hop headers, oncegate's own header names (which only oncegate may say), and
// every upgrade but WebSocket's: on an h2c connection a client could walk round all
// routes. It is safe for concurrent use.
type ReverseProxy struct {
	app     forward.Streamer
	options Options

	tunnels      context.Context
	closeTunnels context.CancelFunc
}

// Options are the settings of a ReverseProxy.
type Options struct {
	// Report is told of every exchange with the app that failed and whose client was
	// still there; at most once each.
	Report func(*http.Request, error)
	// Hop says that the app sees oncegate as its peer.
	Hop bool
	// MaxBody bounds a body, in bytes, where the configuration says nothing. 0: any size.
	MaxBody int64
}

// New returns a ReverseProxy to an app, which stays the caller's to close.
func New(app forward.Streamer, o Options) *ReverseProxy {
	p := &ReverseProxy{app: app, options: o}
	p.tunnels, p.closeTunnels = context.WithCancel(context.Background())
	return p
}

// CloseTunnels ends upgraded connections, which no server waits for or closes.
func (p *ReverseProxy) CloseTunnels() { p.closeTunnels() }

// Pace returns how clients have to get on with bodies that pass through to the app.
func (p *ReverseProxy) Pace(c *config.Config) clientconn.Pace {
	pace := clientconn.Pace{Timeout: c.ClientBodyTimeout, MinRate: c.ClientBodyMinRate, Most: c.ClientMaxBodySize}
	if pace.Most == config.Unsaid {
		pace.Most = p.options.MaxBody
	}
	return pace
}

// Serve passes on a request whose body, if it has one, was made paced. An answer that breaks
// off ends it with [http.ErrAbortHandler].
func (p *ReverseProxy) Serve(w http.ResponseWriter, r *http.Request, c *config.Config, paced *clientconn.PacedBody) {
	defer paced.End()
	if !routing.ValidTarget(r.Method, r.RequestURI) {
		Refuse(w, problem.ErrTarget)
		return
	}
	out := p.outbound(w, r, c)
	upload, err := attachBody(out, w, r, paced)
	var resp *http.Response
	if err == nil {
		resp, err = p.app.Stream(r.Context(), out) //nolint:bodyclose // by tunnel or relay
	}
	if err == nil && resp.StatusCode == http.StatusSwitchingProtocols {
		paced.End()
		if err = p.tunnel(w, resp); err == nil {
			return
		}
	}
	if upload.Unfinished() {
		// A server that finds the rest after the answer would take it for the next request.
		w.Header().Set("Connection", "close")
	}
	if err != nil {
		p.fail(w, r, paced, err)
	} else if !p.relay(w, r, resp) {
		panic(http.ErrAbortHandler) // a partial answer must not look complete
	}
	paced.End()
	// An answer whose end the client can't see before the connection's has to end that.
	if upload.Unfinished() && w.Header().Get("Content-Length") != "" {
		clientconn.Linger(w, upload)
	}
}

// outbound returns the head that the app gets.
func (p *ReverseProxy) outbound(w http.ResponseWriter, r *http.Request, c *config.Config) *forward.StreamRequest {
	header := forward.EndToEnd(r.Header)
	if httpguts.HeaderValuesContainsToken(r.Header["Te"], "trailers") && !httpguts.HeaderValuesContainsToken(r.Header["Connection"], "te") {
		header["Te"] = []string{"trailers"}
	}
	if websocket(r.Header) {
		header["Connection"], header["Upgrade"] = []string{"Upgrade"}, r.Header["Upgrade"]
	}
	clientip.Report(header, c.TrustedProxies, r.RemoteAddr, r.Host, p.options.Hop)
	remote, https := c.Proxies().AsSent(r.RemoteAddr, r.Header)
	return &forward.StreamRequest{
		Request: forward.Request{Method: r.Method, Target: r.RequestURI, Host: r.Host, Header: header, Remote: remote, HTTPS: https},
		Interim: func(status int, header http.Header) {
			maps.Copy(w.Header(), header)
			w.WriteHeader(status)
			clear(w.Header())
		},
	}
}

// attachBody gives out the request's body: whole, where it came with the head, so that it
// leaves with the head too; else as a stream, which it returns.
func attachBody(out *forward.StreamRequest, w http.ResponseWriter, r *http.Request, paced *clientconn.PacedBody) (*clientconn.SharedBody, error) {
	if r.ContentLength == 0 {
		return nil, nil
	}
	if paced.Arrived() && !paced.TooLarge(r) {
		var err error
		if out.Body, err = forward.ReadAll(r.Body, r.ContentLength); err != nil {
			return nil, &forward.Error{Kind: forward.Invalid, Err: fmt.Errorf("%w: %w", forward.ErrRequestBody, err)}
		}
		return nil, nil
	}
	// The app may answer while the body is still coming. An error means that this
	// connection can't; then the server's own way holds.
	_ = http.NewResponseController(w).EnableFullDuplex()
	upload := clientconn.NewSharedBody(r.Body)
	if paced.TooLarge(r) {
		return upload, &forward.Error{Kind: forward.Invalid, Err: forward.ErrTooLarge}
	}
	out.Upload, out.Length = upload, r.ContentLength
	out.Trailer = func() http.Header {
		forward.StripReserved(r.Trailer)
		return r.Trailer
	}
	return upload, nil
}

// relay hands the app's answer on, and reports whether all of it was.
func (p *ReverseProxy) relay(w http.ResponseWriter, r *http.Request, resp *http.Response) bool {
	defer resp.Body.Close()
	header := w.Header()
	AsIs(header)
	forward.StripHop(resp.Header)
	maps.Copy(header, resp.Header)
	if len(resp.Trailer) > 0 {
		header.Set("Trailer", strings.Join(slices.Sorted(maps.Keys(resp.Trailer)), ", "))
	}
	w.WriteHeader(resp.StatusCode)
	if err := copyBody(w, resp); err != nil {
		if broken := new(forward.Error); errors.As(err, &broken) {
			row := problem.Of(err)
			note(w, &row)
			p.tell(r, err)
		}
		return false
	}
	for name, values := range resp.Trailer {
		delete(header, name) // the head's line of that name would be sent again
		header[http.TrailerPrefix+name] = values
	}
	return true
}

var copyBuffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// copyBody copies an answer's body. Nothing is held back while the app is waited for, and an
// answer that has come in one piece leaves in one.
func copyBody(w http.ResponseWriter, resp *http.Response) error {
	buf := copyBuffers.Get().(*[32 << 10]byte)
	defer copyBuffers.Put(buf)
	for flush := resp.ContentLength < 0 || !forward.Readable(resp); ; flush = true {
		if flush {
			_ = http.NewResponseController(w).Flush() // that the client is gone the write tells too
		}
		n, err := resp.Body.Read(buf[:])
		if n > 0 {
			if _, err := w.Write(buf[:n]); err != nil {
				return err
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// websocket reports whether a head is of an upgrade to WebSocket and nothing else.
func websocket(h http.Header) bool {
	upgrade := h["Upgrade"]
	return len(upgrade) == 1 && strings.EqualFold(textproto.TrimString(upgrade[0]), "websocket") &&
		httpguts.HeaderValuesContainsToken(h["Connection"], "upgrade")
}

var errOtherProtocol = errors.New("the app switched to another protocol than WebSocket")

// tunnel hands on the app's 101, and then bytes both ways until the app ends. With an error
// the client has been told nothing.
func (p *ReverseProxy) tunnel(w http.ResponseWriter, resp *http.Response) error {
	app := resp.Body.(*forward.Tunnel)
	defer app.Close()
	if !websocket(resp.Header) {
		return &forward.Error{Kind: forward.Broken, Err: errOtherProtocol}
	}
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return &forward.Error{Kind: forward.Broken, Err: err}
	}
	end := func() { client.Close(); app.Close() }
	defer context.AfterFunc(p.tunnels, end)()
	var up sync.WaitGroup
	defer up.Wait()
	defer end()
	// Beyond what it holds, the server's reader would take a half close for the client's leaving.
	sent := io.MultiReader(io.LimitReader(buffered, int64(buffered.Reader.Buffered())), client)
	up.Go(func() {
		if _, err := io.Copy(app, sent); err != nil || app.CloseWrite() != nil {
			end()
		}
	})
	resp.Body = nil // the head alone
	if resp.Write(buffered.Writer) == nil && buffered.Flush() == nil {
		_, _ = io.Copy(client, app) // however it ends, both connections end
	}
	return nil
}

// fail answers a request that got no answer from the app.
func (p *ReverseProxy) fail(w http.ResponseWriter, r *http.Request, paced *clientconn.PacedBody, err error) {
	if paced.Stalled() {
		// Else it looks as if the client had left: the server ends the request's context
		// when a read of its connection fails.
		err = &forward.Error{Kind: forward.Broken, Err: clientconn.ErrSlow}
	}
	failed, _ := errors.AsType[*forward.Error](err)
	if page, ok := w.(*StatusWriter); ok && page.Turn != nil && failed != nil {
		page.Turn.outlasts = failed.Sent() && r.Context().Err() != nil // PHP does not notice that its client has left
	}
	p.tell(r, err)
	Refuse(w, err)
}

func (p *ReverseProxy) tell(r *http.Request, err error) {
	if r.Context().Err() == nil {
		p.options.Report(r, err)
	}
}

// AsIs keeps net/http's server from adding what the app did not say.
func AsIs(h http.Header) {
	h["Date"] = nil
	h["Content-Type"] = nil
}
