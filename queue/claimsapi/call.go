package claimsapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"oncegate/claims"
	"oncegate/config"
	"oncegate/telemetry/outcome"
)

const (
	smallBody      = 16 << 10 // is bounded by the number of connections alone
	largeBodies    = 3 << 20  // all others together; decoded, they may take ten times as much
	smallAnswer    = 1 << 10  // is bounded by max_in_flight alone
	largeAnswers   = 1 << 20  // all others together; JSON writes some bytes as six
	spareItems     = 2048     // of all arrays together, beside max_in_flight: each is a goroutine
	lockRoundTrips = 4        // of store_timeout each: one more than the longest settle takes
)

// A call is one request of a client that was let in.
type call struct {
	request *http.Request
	table   *table
	peer    *peer
	grant   config.Grant
	arrived time.Time
	// waits is over when its items are to wait for others no longer.
	waits    context.Context
	endWaits context.CancelFunc
	// lockWaits is over when they are to wait no longer for other calls about the same attempt.
	// It outlasts the client, whose settle counts although it has left.
	lockWaits context.Context
	places    atomic.Int64 // of Server.inFlight, until it is answered
	answers   atomic.Int64 // bytes of Server.answers, likewise
}

// An operation answers the calls of one method and path.
type operation func(http.ResponseWriter, *call)

// verb serves a call of one item, or of an array of items, which are served side by side
// and so share their round trips to the store.
func verb[T any](s *Server, serve func(*call, *T) claims.Reply) operation {
	return func(w http.ResponseWriter, c *call) {
		size := c.request.ContentLength
		if size < 0 || size > claims.MaxBody {
			size = claims.MaxBody
		}
		body := http.MaxBytesReader(w, c.request.Body, claims.MaxBody)
		if size > smallBody {
			if !s.bodies.TryAcquire(size) {
				_, _ = io.Copy(io.Discard, body) // unread, it would cost the connection, and its claims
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
		replies := make([]claims.Reply, len(items))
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

// reserve takes a place among what is in flight until the call is answered, if there is one.
func (s *Server) reserve(c *call) bool {
	if s.inFlight.Add(1) > int64(c.table.MaxInFlight) {
		s.inFlight.Add(-1)
		return false
	}
	c.places.Add(1)
	return true
}

// reserveAnswer takes room for a stored answer until the client has read it, if there is any.
func (s *Server) reserveAnswer(c *call, size int64) bool {
	if size <= smallAnswer {
		return true
	}
	if !s.answers.TryAcquire(size) {
		return false
	}
	c.answers.Add(size)
	return true
}

func (s *Server) release(c *call) {
	s.inFlight.Add(-c.places.Load())
	s.answers.Release(c.answers.Load())
}

// decode reads one item or an array of them. Its error quotes no value.
func decode[T any](r io.Reader) (items []T, array bool, err error) {
	body, err := io.ReadAll(r)
	if err != nil {
		return nil, false, fmt.Errorf("the body did not come whole, or has more than %d bytes", claims.MaxBody)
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
		if len(items) == claims.MaxItems {
			return nil, true, fmt.Errorf("a call has at most %d items", claims.MaxItems)
		}
		var item T
		if err := json.UnmarshalDecode(d, &item, strict); err != nil {
			return nil, true, describe(err)
		}
		items = append(items, item)
	}
	return items, true, nil
}

var errSyntax = errors.New("the body must be a JSON object or an array of them, in UTF-8, with no name twice")

func describe(err error) error {
	if semantic, ok := errors.AsType[*json.SemanticError](err); ok && semantic.JSONPointer != "" {
		return fmt.Errorf("%s is no field of this call, or has the wrong type", outcome.Cut(string(semantic.JSONPointer)))
	}
	if err != nil {
		return errSyntax
	}
	return nil
}

func statusOf(r claims.Result) int {
	switch r {
	case claims.Invalid:
		return http.StatusBadRequest
	case claims.Forbidden:
		return http.StatusForbidden
	}
	return http.StatusOK
}

func invalid(format string, args ...any) claims.Reply {
	return claims.Reply{Result: claims.Invalid, Error: fmt.Sprintf(format, args...)}
}

func overload() claims.Reply {
	return claims.Reply{Result: claims.Overload, RetryAfter: 1, Error: "too much is in flight: more claims than max_in_flight, or too many items or bytes"}
}

func unavailable() claims.Reply {
	return claims.Reply{Result: claims.Unavailable, RetryAfter: 2, Error: "oncegate's store does not answer"}
}

func respond(w http.ResponseWriter, status int, message any) {
	// Texts and finite numbers always marshal; an operator's answer may be any bytes.
	body, _ := json.Marshal(message, jsontext.AllowInvalidUTF8(true))
	write(w, status, append(body, '\n'))
}

// write answers. Where that fails the connection ends, which says all there is to say.
func write(w http.ResponseWriter, status int, body []byte) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(transferTime))
	h := w.Header()
	h["Content-Type"], h["Content-Length"], h["Date"] = []string{"application/json"}, []string{strconv.Itoa(len(body))}, nil
	w.WriteHeader(status)
	_, _ = w.Write(body)
}
