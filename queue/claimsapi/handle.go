package claimsapi

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"oncegate/lock"
	"oncegate/lock/document"
)

var errHandle = errors.New("invalid handle: it was not issued for this store and namespace")

// A handle is the base64 encoding of:
//
//   - an HMAC-SHA-256 of everything after it
//   - handleFormat
//   - the ticket's token and payload digest
//   - its flags and six counters, four bytes each
//   - its scope, key and tags, separated by newlines
const (
	handleFormat = 1
	handleHead   = sha256.Size + 1 + len(lock.Token{}) + len(lock.Digest{}) + 7*4
)

func seal(t *lock.Ticket, secret lock.Token) string {
	b := append(make([]byte, sha256.Size, 256), handleFormat)
	b = append(append(b, t.Token[:]...), t.Payload[:]...)
	for _, n := range []int{int(t.Flags), t.Attempt, t.NoResponses, t.Deliveries, t.Unknowns, t.Generation, t.Decisions} {
		b = binary.BigEndian.AppendUint32(b, uint32(n))
	}
	b = append(b, t.Key.Scope+"\n"+t.Text...)
	for _, tag := range t.Tags {
		b = append(append(b, '\n'), tag...)
	}
	copy(b, mac(b, secret))
	return base64.RawURLEncoding.EncodeToString(b)
}

func mac(handle []byte, secret lock.Token) []byte {
	h := hmac.New(sha256.New, secret[:])
	h.Write(handle[sha256.Size:])
	return h.Sum(nil)
}

// ticketOf decodes a handle that has already been authenticated.
func ticketOf(b []byte, namespace string) *lock.Ticket {
	lines := strings.Split(string(b[handleHead:]), "\n")
	t := &lock.Ticket{Key: lock.KeyOf(namespace, lines[0], lines[1]), Text: lines[1], Tags: lines[2:]}
	b = b[sha256.Size+1:]
	b = b[copy(t.Token[:], b):]
	b = b[copy(t.Payload[:], b):]
	number := func(i int) int { return int(binary.BigEndian.Uint32(b[4*i:])) }
	t.Flags = lock.Flags(number(0))
	t.Attempt = number(1)
	t.NoResponses = number(2)
	t.Deliveries = number(3)
	t.Unknowns = number(4)
	t.Generation = number(5)
	t.Decisions = number(6)
	return t
}

// handles caches the secret that authenticates handles. Replicas share the secret through
// the store, so it needs no configuration.
type handles struct {
	gate      *lock.Gate
	namespace string
	known     atomic.Pointer[secrets]
	fetching  singleflight.Group
}

type secrets struct {
	// previous keeps existing handles valid if the store was emptied and another replica
	// created a new secret.
	current, previous lock.Token
	fetched           time.Time
}

// secretTTL is how long the secret is cached.
const secretTTL = time.Minute

// current returns the secret with which to sign a new handle. It returns an error only if
// the secret must be fetched from the store and that fails.
func (h *handles) current() (lock.Token, error) {
	if s := h.known.Load(); s == nil || time.Since(s.fetched) > secretTTL {
		if err := h.fetch(); err != nil {
			return lock.Token{}, err
		}
	}
	return h.known.Load().current, nil
}

// open verifies a handle and returns its ticket. The error is errHandle or a store error.
func (h *handles) open(handle string) (*lock.Ticket, error) {
	b, err := base64.RawURLEncoding.DecodeString(handle)
	if err != nil || len(b) < handleHead || b[sha256.Size] != handleFormat {
		return nil, errHandle
	}
	if !h.authentic(b) {
		if err := h.fetch(); err != nil {
			return nil, err
		}
		if !h.authentic(b) {
			return nil, errHandle
		}
	}
	return ticketOf(b, h.namespace), nil
}

func (h *handles) authentic(handle []byte) bool {
	s := h.known.Load()
	if s == nil {
		return false
	}
	sum := handle[:sha256.Size]
	return hmac.Equal(sum, mac(handle, s.current)) || hmac.Equal(sum, mac(handle, s.previous))
}

func (h *handles) fetch() error {
	_, err, _ := h.fetching.Do("", func() (any, error) {
		next := secrets{current: lock.NewToken(), previous: lock.NewToken()}
		if s := h.known.Load(); s != nil {
			next = *s
		}
		stored, err := document.Secret(context.Background(), h.gate.Client(), h.namespace, "handles", next.current)
		if err != nil {
			return nil, err
		}
		if stored != next.current {
			next.previous = next.current
			next.current = stored
		}
		next.fetched = time.Now()
		h.known.Store(&next)
		return nil, nil
	})
	return err
}
