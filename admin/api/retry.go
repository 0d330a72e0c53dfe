package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"oncegate/admin"
)

// streamKind is the content type of a sequence of JSON values.
const streamKind = "application/x-ndjson"

// retry handles POST /v1/retries. The retry stops after its current request if the client
// disconnects or stops reading, or if the server shuts down.
func (s *Server) retry(w http.ResponseWriter, r *http.Request, token admin.Token) error {
	// Ignore the errors of the deadlines, which a connection may not support.
	connection := http.NewResponseController(w)
	_ = connection.SetReadDeadline(time.Now().Add(decisionTimeout))
	var d admin.Decision
	if err := readRetry(r, &d); err != nil {
		return err
	}
	_ = connection.SetReadDeadline(time.Time{})
	d.Who = token.Who(d.Who)

	ctx, stop := context.WithCancel(r.Context())
	defer stop()
	defer context.AfterFunc(s.stopping, stop)()
	w.Header().Set("Content-Type", streamKind)
	w.Header().Set("X-Accel-Buffering", "no") // asks nginx to pass each line on
	lines := json.NewEncoder(w)
	write := func(line RetryProgress) {
		_ = connection.SetWriteDeadline(time.Now().Add(decisionTimeout))
		if lines.Encode(line) != nil || connection.Flush() != nil {
			stop()
		}
	}
	if err := s.o.Service.Retry(ctx, d, func(p admin.Progress) { write(RetryProgress{Progress: p}) }); err != nil {
		return err
	}
	write(RetryProgress{Ended: true})
	return nil
}

// stopTimeout is how long Client.Retry waits for each further line after its context has ended.
const stopTimeout = 5 * time.Second

// Retry calls [admin.Service.Retry] on the server. If the error wraps ErrAPI, the server may have
// got further than it has reported.
func (c *Client) Retry(ctx context.Context, d admin.Decision, report func(admin.Progress)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var body bytes.Buffer
	values, events := json.NewEncoder(&body), d.Events
	d.Events = []admin.Ref{}
	_ = values.Encode(d) // these types always marshal
	for _, ref := range events {
		_ = values.Encode(ref)
	}
	// When ctx ends, close only the sending half of the connection. The server then stops, but can
	// still report what it has done.
	reading, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	var connection atomic.Value
	progress := make(chan struct{}, 1)
	reading = httptrace.WithClientTrace(reading, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { connection.Store(info) }})
	defer context.AfterFunc(ctx, func() {
		info, _ := connection.Load().(httptrace.GotConnInfo)
		if half, ok := info.Conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
			awaitSilence(reading, progress)
		}
		cancel()
	})()
	response, err := c.open(reading, http.MethodPost, "/v1/retries", nil, body.Bytes())
	if err != nil {
		return err
	}
	defer response.Close()
	for lines := json.NewDecoder(response); ; {
		var line RetryProgress
		if err := lines.Decode(&line); err != nil {
			return fmt.Errorf("%w: the connection ended during the retry: %w", ErrAPI, err)
		}
		if line.Ended {
			return nil
		}
		report(line.Progress)
		select {
		case progress <- struct{}{}:
		default:
		}
	}
}

// awaitSilence returns when ctx ends, or when there has been no progress for stopTimeout.
func awaitSilence(ctx context.Context, progress <-chan struct{}) {
	for {
		select {
		case <-progress:
		case <-time.After(stopTimeout):
			return
		case <-ctx.Done():
			return
		}
	}
}
