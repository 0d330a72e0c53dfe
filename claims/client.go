package claims

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

var (
	// ErrUnreachable says that oncegate did not answer before the context was over.
	ErrUnreachable = errors.New("the claims API does not answer")
	// ErrRefused says that a call was invalid or forbidden. Asking again is of no use.
	ErrRefused = errors.New("the claims API refuses the call")

	errTooLarge = fmt.Errorf("%w: it has more than %d bytes", ErrRefused, MaxBody)
)

const (
	firstPause = 10 * time.Millisecond
	maxPause   = 500 * time.Millisecond
	maxReply   = 8 * MaxItems * MaxAnswer // JSON writes some bytes as six
	maxDetail  = 1 << 10                  // more than is kept, so that oncegate says that it has cut it
)

// A Client talks to one oncegate over one connection, since claims may live by that. Its
// methods may be called concurrently, and take turns: each worker has a Client of its own.
//
// Every call may be repeated, and is, on a new connection, until it is answered or its
// context is over. Errors are ErrUnreachable or ErrRefused, wrapped.
type Client struct {
	// Dial makes a connection. It may be replaced before the first call.
	Dial func(context.Context) (net.Conn, error)

	authorization string // a header line, or nothing

	mu   sync.Mutex // guards what follows; held through a call
	conn net.Conn
	in   *bufio.Reader
}

// NewClient returns a Client of unix:/path or host:port, which connects with its first
// call. The token is one of claims_tokens, or empty where the socket's user is let in.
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

// Begin asks for one claim. Where the result is Run, the caller settles it.
func (c *Client) Begin(ctx context.Context, b BeginRequest) (Reply, error) {
	b.complete()
	return call[Reply](ctx, c, "POST /v1/begin", &b)
}

// BeginAll asks for up to MaxItems claims, and answers each apart, in their order. All
// waits end as soon as one item may run.
func (c *Client) BeginAll(ctx context.Context, items []BeginRequest) ([]Reply, error) {
	items = slices.Clone(items)
	for i := range items {
		items[i].complete()
	}
	return call[[]Reply](ctx, c, "POST /v1/begin", items)
}

func (b *BeginRequest) complete() {
	if b.Token == "" {
		b.Token = rand.Text()
	}
}

// Renew keeps a claim. Where the result is Lost, the work should stop.
func (c *Client) Renew(ctx context.Context, r RenewRequest) (Reply, error) {
	return call[Reply](ctx, c, "POST /v1/renew", &r)
}

// Settle ends an attempt. After Unavailable or Overload it is to be called again.
func (c *Client) Settle(ctx context.Context, s SettleRequest) (Reply, error) {
	s.bound()
	return call[Reply](ctx, c, "POST /v1/settle", &s)
}

// SettleAll is Settle for up to MaxItems attempts, in several calls where they are too large
// for one. After an error some may be settled, and all may be repeated.
func (c *Client) SettleAll(ctx context.Context, items []SettleRequest) ([]Reply, error) {
	items = slices.Clone(items)
	for i := range items {
		items[i].bound()
	}
	replies, err := call[[]Reply](ctx, c, "POST /v1/settle", items)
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

// bound leaves out what oncegate would not keep, so that the call is not too large to be
// taken. An answer that is too large stays so: a part must not pass for the whole.
func (s *SettleRequest) bound() {
	s.Answer, s.Detail = s.Answer[:min(len(s.Answer), MaxAnswer+1)], s.Detail[:min(len(s.Detail), maxDetail)]
}

// Peek says how a claim stands.
func (c *Client) Peek(ctx context.Context, p PeekRequest) (Reply, error) {
	return call[Reply](ctx, c, "POST /v1/peek", &p)
}

// Status says whether to take work.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return call[Status](ctx, c, "GET /v1/status", nil)
}

// Close ends the connection: claims that live by it become unknown. A later call makes
// another.
func (c *Client) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.disconnect()
}

func (c *Client) disconnect() (err error) {
	if c.conn != nil {
		err, c.conn = c.conn.Close(), nil
	}
	return err
}

func call[T any](ctx context.Context, c *Client, operation string, message any) (reply T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err = ctx.Err()
	start, next, reached := time.Now(), message, false
	for pause := firstPause; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		if err = c.try(ctx, operation, next, &reply); err == nil || errors.Is(err, ErrRefused) {
			return reply, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		reached = reached || !errors.As(err, new(dialError))
		if !reached {
			start = time.Now() // nobody has begun to wait
		}
		next = repetition(message, time.Since(start))
	}
	return reply, fmt.Errorf("%w: %w", ErrUnreachable, err)
}

// A dialError says that a try has sent nothing.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// repetition returns a message as it is to be sent again: a begin waits for what is left.
func repetition(message any, elapsed time.Duration) any {
	switch m := message.(type) {
	case *BeginRequest:
		return new(m.after(elapsed))
	case []BeginRequest:
		items := make([]BeginRequest, len(m))
		for i := range m {
			items[i] = m[i].after(elapsed)
		}
		return items
	}
	return message
}

func (b *BeginRequest) after(elapsed time.Duration) BeginRequest {
	next := *b
	if b.Wait != nil {
		next.Wait = new(SecondsOf(b.Wait.Duration() - elapsed))
	} else if elapsed >= time.Second { // how much of the scope's is left is not known here
		next.Wait = new(Seconds(0))
	}
	return next
}

// try makes a call once.
func (c *Client) try(ctx context.Context, operation string, message, reply any) (err error) {
	var body []byte
	if message != nil {
		if body, err = json.Marshal(message, jsontext.AllowInvalidUTF8(true)); err != nil {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
	}
	if len(body) > MaxBody {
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
	var refusal Reply
	if json.Unmarshal(body, &refusal) != nil {
		return fmt.Errorf("%w: status %d; is this the address of `claims`?", ErrRefused, status)
	}
	return fmt.Errorf("%w: %s", ErrRefused, refusal.Error)
}

// exchange sends a request and reads its answer. It keeps the connection only where
// another can follow.
func (c *Client) exchange(ctx context.Context, request []byte) (status int, body []byte, err error) {
	conn := c.conn
	if conn == nil {
		if conn, err = c.Dial(ctx); err != nil {
			return 0, nil, dialError{err}
		}
		c.conn, c.in = conn, bufio.NewReader(conn)
	}
	stop, reusable := context.AfterFunc(ctx, func() { conn.Close() }), false
	defer func() {
		if !stop() || !reusable {
			_ = c.disconnect() // the exchange says what there is to say
		}
	}()
	if _, err := conn.Write(request); err != nil {
		return 0, nil, err
	}
	answer, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	body, err = io.ReadAll(io.LimitReader(answer.Body, maxReply))
	reusable = err == nil && !answer.Close
	return answer.StatusCode, body, err
}
