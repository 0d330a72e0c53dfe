// Package claimstest provides a client of the claims API for tests.
package claimstest

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/queue/claimsapi/wire"
)

var (
	// ErrUnreachable means that oncegate did not respond before the context ended.
	ErrUnreachable = errors.New("cannot reach the claims API")
	// ErrRejected means that a call was invalid or forbidden. Retrying will not help.
	ErrRejected = errors.New("the claims API rejected the call")

	errTooLarge = fmt.Errorf("%w: the request is larger than %d bytes", ErrRejected, wire.MaxBody)
)

const (
	firstPause = 10 * time.Millisecond
	maxPause   = 500 * time.Millisecond
	maxReply   = 8 * wire.MaxItems * wire.MaxResponse // JSON escaping can expand a byte to six
	maxDetail  = 1 << 10                              // above the server's limit, so that the server marks the truncation
)

// A Client calls the claims API over a single connection, because claims can be tied to that
// connection. It is safe for concurrent use, but calls run one at a time, so give each
// worker its own Client.
//
// A failed call is retried, reconnecting if necessary, until its context ends. Errors wrap
// ErrUnreachable or ErrRejected.
type Client struct {
	// Dial makes a connection. It may be replaced before the first call.
	Dial func(context.Context) (net.Conn, error)

	authorization string // a complete header line, or empty

	mu   sync.Mutex // guards conn and in; held for the whole call
	conn net.Conn
	in   *bufio.Reader
}

// NewClient returns a Client for an address of the form unix:/path or host:port. It connects
// on first use. token is one of claims_tokens. It may be empty if the caller's Unix user is
// authorized on the socket.
func NewClient(address, token string) *Client {
	network := "tcp"
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		network, address = "unix", path
	}
	c := &Client{Dial: func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, network, address) }}
	token = strings.TrimSpace(token)
	if token != "" {
		c.authorization = "Authorization: Bearer " + token + "\r\n"
	}
	return c
}

// Begin asks for a claim. If the result is Run, the caller must do the work and call Settle.
func (c *Client) Begin(ctx context.Context, b wire.BeginRequest) (wire.Reply, error) {
	addToken(&b)
	return call[wire.Reply](ctx, c, "POST /v1/begin", &b)
}

// BeginAll asks for up to MaxItems claims and returns one reply for each, in order. As soon
// as one item may run, the others stop waiting.
func (c *Client) BeginAll(ctx context.Context, items []wire.BeginRequest) ([]wire.Reply, error) {
	items = slices.Clone(items)
	for i := range items {
		addToken(&items[i])
	}
	return call[[]wire.Reply](ctx, c, "POST /v1/begin", items)
}

func addToken(b *wire.BeginRequest) {
	if b.Token == "" {
		b.Token = rand.Text()
	}
}

// Renew extends a claim's lease. If the result is Lost, the caller should stop the work.
func (c *Client) Renew(ctx context.Context, r wire.RenewRequest) (wire.Reply, error) {
	return call[wire.Reply](ctx, c, "POST /v1/renew", &r)
}

// Settle records the outcome of an attempt. If the result is Unavailable or Overload, call
// it again.
func (c *Client) Settle(ctx context.Context, s wire.SettleRequest) (wire.Reply, error) {
	truncate(&s)
	return call[wire.Reply](ctx, c, "POST /v1/settle", &s)
}

// SettleAll settles up to MaxItems attempts, using several calls if the request would be too
// large. After an error, some may have been settled, and it is safe to repeat them all.
func (c *Client) SettleAll(ctx context.Context, items []wire.SettleRequest) ([]wire.Reply, error) {
	items = slices.Clone(items)
	for i := range items {
		truncate(&items[i])
	}
	replies, err := call[[]wire.Reply](ctx, c, "POST /v1/settle", items)
	if !errors.Is(err, errTooLarge) || len(items) < 2 {
		return replies, err
	}
	for half := range slices.Chunk(items, (len(items)+1)/2) {
		some, err := c.SettleAll(ctx, half)
		if err != nil {
			return nil, err
		}
		replies = append(replies, some...)
	}
	return replies, nil
}

// truncate removes data that the server would discard, to keep the request within MaxBody.
// An oversized response stays one byte too long, so that the server drops it instead of
// storing a fragment.
func truncate(s *wire.SettleRequest) {
	s.Response = s.Response[:min(len(s.Response), wire.MaxResponse+1)]
	s.Detail = s.Detail[:min(len(s.Detail), maxDetail)]
}

// Peek returns the state of a claim without changing it.
func (c *Client) Peek(ctx context.Context, p wire.PeekRequest) (wire.Reply, error) {
	return call[wire.Reply](ctx, c, "POST /v1/peek", &p)
}

// Status reports whether oncegate is ready and which scopes the client may use.
func (c *Client) Status(ctx context.Context) (wire.Status, error) {
	return call[wire.Status](ctx, c, "GET /v1/status", nil)
}

// Close closes the connection. Unsettled claims that use ByConnection become unknown. A
// later call opens a new connection.
func (c *Client) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.disconnect()
}

func (c *Client) disconnect() (err error) {
	if c.conn != nil {
		err = c.conn.Close()
		c.conn = nil
	}
	return err
}

func call[T any](ctx context.Context, c *Client, operation string, message any) (reply T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err = ctx.Err()
	start, next, reached := time.Now(), message, false
	for pause := firstPause; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		if err = c.try(ctx, operation, next, &reply); err == nil || errors.Is(err, ErrRejected) {
			return reply, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		reached = reached || !errors.As(err, new(dialError))
		if !reached {
			start = time.Now() // the wait starts only when the server is reached
		}
		next = forRetry(message, time.Since(start))
	}
	return reply, fmt.Errorf("%w: %w", ErrUnreachable, err)
}

// A dialError is a failure to connect, which means that nothing was sent.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// forRetry returns the message to send on a retry. It subtracts the elapsed time from the
// Wait of begin requests.
func forRetry(message any, elapsed time.Duration) any {
	switch m := message.(type) {
	case *wire.BeginRequest:
		return new(shortenWait(m, elapsed))
	case []wire.BeginRequest:
		items := make([]wire.BeginRequest, len(m))
		for i := range m {
			items[i] = shortenWait(&m[i], elapsed)
		}
		return items
	}
	return message
}

func shortenWait(b *wire.BeginRequest, elapsed time.Duration) wire.BeginRequest {
	next := *b
	if b.Wait != nil {
		next.Wait = new(wire.SecondsOf(b.Wait.Duration() - elapsed))
	} else if elapsed >= time.Second { // we do not know the scope's wait, so assume that it is used up
		next.Wait = new(wire.Seconds(0))
	}
	return next
}

// try sends the request once, without retries.
func (c *Client) try(ctx context.Context, operation string, message, reply any) (err error) {
	var body []byte
	if message != nil {
		if body, err = json.Marshal(message, jsontext.AllowInvalidUTF8(true)); err != nil {
			return fmt.Errorf("%w: %w", ErrRejected, err)
		}
	}
	if len(body) > wire.MaxBody {
		return errTooLarge
	}
	request := fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: oncegate\r\n%sContent-Length: %d\r\n\r\n%s", operation, c.authorization, len(body), body)
	status, body, err := c.exchange(ctx, request)
	switch {
	case err != nil:
		return err
	case status == http.StatusOK:
		return json.Unmarshal(body, reply)
	case status >= http.StatusInternalServerError:
		return fmt.Errorf("status %d", status)
	}
	var rejection wire.Reply
	if json.Unmarshal(body, &rejection) != nil {
		return fmt.Errorf("%w: unexpected response with status %d; check that the address matches the `claims` setting", ErrRejected, status)
	}
	return fmt.Errorf("%w: %s", ErrRejected, rejection.Error)
}

// exchange sends a request and reads the response. It closes the connection unless it can be
// reused.
func (c *Client) exchange(ctx context.Context, request []byte) (status int, body []byte, err error) {
	conn := c.conn
	if conn == nil {
		if conn, err = c.Dial(ctx); err != nil {
			return 0, nil, dialError{err}
		}
		c.conn = conn
		c.in = bufio.NewReader(conn)
	}
	stop, reusable := context.AfterFunc(ctx, func() { conn.Close() }), false
	defer func() {
		if !stop() || !reusable {
			_ = c.disconnect() // a close error adds nothing to the result
		}
	}()
	if _, err := conn.Write(request); err != nil {
		return 0, nil, err
	}
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxReply))
	reusable = err == nil && !response.Close
	return response.StatusCode, body, err
}
