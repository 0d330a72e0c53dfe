package claimsapi

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/config"
	"oncegate/queue/claimsapi/wire"
	"oncegate/telemetry/outcome"
)

const (
	smallBody      = 16 << 10 // bodies up to this size are limited only by the number of connections
	largeBodies    = 3 << 20  // total size of larger bodies; decoding can need ten times as much
	smallResponse  = 1 << 10  // responses up to this size are limited only by Config.MaxInFlight
	largeResponses = 1 << 20  // total size of larger responses; JSON escaping can need six times as much
	spareItems     = 2048     // array items allowed beyond Config.MaxInFlight; each needs a goroutine
	lockRoundTrips = 4        // lock timeout in units of store_timeout; a settle needs up to 3
)

// A call is one authenticated request.
type call struct {
	request *http.Request
	table   *table
	peer    *peer
	grant   config.Grant
	arrived time.Time
	// waits is canceled when the call's items should stop waiting for other attempts.
	waits    context.Context
	endWaits context.CancelFunc
	// lockWaits limits the wait for other calls on the same attempt. It is not canceled when
	// the client disconnects, because the client's settle must still be recorded.
	lockWaits context.Context
	slots     atomic.Int64 // this call's share of Server.inFlight
	responses atomic.Int64 // this call's share of Server.responses, in bytes
}

// An operation handles one method and path.
type operation func(http.ResponseWriter, *call)

// endpoint returns an operation that accepts one item or an array. Array items are served
// concurrently, so that they share round trips to the store.
func endpoint[T any](s *Server, serve func(*call, *T) wire.Reply) operation {
	return func(w http.ResponseWriter, c *call) {
		size := c.request.ContentLength
		if size < 0 || size > wire.MaxBody {
			size = wire.MaxBody
		}
		body := http.MaxBytesReader(w, c.request.Body, wire.MaxBody)
		if size > smallBody {
			if !s.bodies.TryAcquire(size) {
				// Discard the body. Otherwise net/http could close the connection, and the
				// client's running claims would become unknown.
				_, _ = io.Copy(io.Discard, body)
				respond(w, http.StatusServiceUnavailable, overload())
				return
			}
			defer s.bodies.Release(size)
		}
		items, array, err := decode[T](body)
		if err != nil {
			respond(w, http.StatusBadRequest, invalid("%s", err))
			return
		}
		c.arrived = time.Now()
		c.waits, c.endWaits = context.WithCancel(c.request.Context())
		defer c.endWaits()
		defer context.AfterFunc(s.stopping, c.endWaits)()
		var endLockWaits context.CancelFunc
		c.lockWaits, endLockWaits = context.WithTimeout(s.draining, lockRoundTrips*s.o.Config.StoreTimeout)
		defer endLockWaits()
		defer s.release(c)
		if !array {
			reply := serve(c, &items[0])
			respond(w, statusOf(reply.Result), &reply)
			return
		}
		if n := int64(len(items)); s.items.Add(n) > int64(c.table.MaxInFlight+spareItems) {
			s.items.Add(-n)
			respond(w, http.StatusServiceUnavailable, overload())
			return
		}
		replies := make([]wire.Reply, len(items))
		var all sync.WaitGroup
		for i := range items {
			all.Go(func() {
				defer s.items.Add(-1)
				replies[i] = serve(c, &items[i])
			})
		}
		all.Wait()
		respond(w, http.StatusOK, replies)
	}
}

// reserve takes an in-flight slot until the call ends. It returns false if none is free.
func (s *Server) reserve(c *call) bool {
	if s.inFlight.Add(1) > int64(c.table.MaxInFlight) {
		s.inFlight.Add(-1)
		return false
	}
	c.slots.Add(1)
	return true
}

// reserveResponse reserves size bytes of memory for a stored response until the call ends.
// It returns false if too little memory is left. Small responses are not counted.
func (s *Server) reserveResponse(c *call, size int64) bool {
	if size <= smallResponse {
		return true
	}
	if !s.responses.TryAcquire(size) {
		return false
	}
	c.responses.Add(size)
	return true
}

func (s *Server) release(c *call) {
	s.inFlight.Add(-c.slots.Load())
	s.responses.Release(c.responses.Load())
}

// decode reads one item or an array of items. Its errors never quote request values.
func decode[T any](r io.Reader) (items []T, array bool, err error) {
	body, err := io.ReadAll(r)
	if err != nil {
		return nil, false, fmt.Errorf("the request body is incomplete or larger than %d bytes", wire.MaxBody)
	}
	strict := json.RejectUnknownMembers(true)
	if jsontext.Value(body).Kind() != '[' {
		items = make([]T, 1)
		return items, false, describe(json.Unmarshal(body, &items[0], strict))
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(body))
	if _, err := d.ReadToken(); err != nil || !jsontext.Value(body).IsValid() {
		return nil, true, errSyntax
	}
	for d.PeekKind() != ']' {
		if len(items) == wire.MaxItems {
			return nil, true, fmt.Errorf("a call can have at most %d items", wire.MaxItems)
		}
		var item T
		if err := json.UnmarshalDecode(d, &item, strict); err != nil {
			return nil, true, describe(err)
		}
		items = append(items, item)
	}
	return items, true, nil
}

var errSyntax = errors.New("the body must be a JSON object or an array of objects, in UTF-8 and without duplicate fields")

func describe(err error) error {
	if semantic, ok := errors.AsType[*json.SemanticError](err); ok && semantic.JSONPointer != "" {
		return fmt.Errorf("field %s is unknown or has the wrong type", outcome.Cut(string(semantic.JSONPointer)))
	}
	if err != nil {
		return errSyntax
	}
	return nil
}

func statusOf(r wire.Result) int {
	switch r {
	case wire.Invalid:
		return http.StatusBadRequest
	case wire.Forbidden:
		return http.StatusForbidden
	}
	return http.StatusOK
}

func invalid(format string, args ...any) wire.Reply {
	return wire.Reply{Result: wire.Invalid, Error: fmt.Sprintf(format, args...)}
}

func overload() wire.Reply {
	return wire.Reply{Result: wire.Overload, RetryAfter: 1, Error: "oncegate is overloaded: a limit on concurrent attempts, items or bytes was reached; retry later"}
}

func unavailable() wire.Reply {
	return wire.Reply{Result: wire.Unavailable, RetryAfter: 2, Error: "oncegate's store is unavailable; retry later"}
}

func respond(w http.ResponseWriter, status int, message any) {
	// Marshal cannot fail on these types. Invalid UTF-8 is allowed because an operator can
	// store any bytes as a response.
	body, _ := json.Marshal(message, jsontext.AllowInvalidUTF8(true))
	write(w, status, append(body, '\n'))
}

// write sends a JSON response. It ignores errors, because net/http then closes the
// connection.
func write(w http.ResponseWriter, status int, body []byte) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(transferTime))
	h := w.Header()
	h["Content-Type"], h["Content-Length"], h["Date"] = []string{"application/json"}, []string{strconv.Itoa(len(body))}, nil
	w.WriteHeader(status)
	_, _ = w.Write(body)
}
