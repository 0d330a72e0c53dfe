package httpserver

import (
	"net/http"
	"sync"

	"oncegate/delivery"
)

// Spelling returns how the client wrote the names of r's headers. Call it before the handler
// returns. The result is empty if r was not received by a [Server].
func Spelling(r *http.Request) delivery.Spelling {
	c, ok := r.Context().Value(connKey{}).(*conn)
	if !ok {
		return ""
	}
	return c.framing.spellings.of(c.served.Load())
}

// headerNames collects the names of one request's headers. It must not be copied.
type headerNames struct {
	list    []byte    // each name is followed by a space
	unusual bool      // some name is not in canonical form
	small   [512]byte // the first buffer for list, which is enough for an ordinary request
}

func (n *headerNames) add(name []byte) {
	if n.list == nil {
		n.list = n.small[:0]
	}
	n.list = append(n.list, name...)
	n.list = append(n.list, ' ')
	n.unusual = n.unusual || !isCanonical(name)
}

// end returns the spelling of the names, and forgets them.
func (n *headerNames) end() (s delivery.Spelling) {
	if n.unusual {
		s = delivery.SpellingOf(string(n.list))
	}
	n.list = nil
	n.unusual = false
	return s
}

// isCanonical reports whether [http.CanonicalHeaderKey] leaves a valid name unchanged. Unlike that
// function, it does not need a copy of the name.
func isCanonical(name []byte) bool {
	startsWord := true
	for _, c := range name {
		if startsWord && 'a' <= c && c <= 'z' {
			return false
		}
		if !startsWord && 'A' <= c && c <= 'Z' {
			return false
		}
		startsWord = c == '-'
	}
	return true
}

// A spellingQueue contains the spellings of a connection's unfinished requests. There are several
// if the client sends requests without waiting for responses, but net/http reads at most 4 KiB
// ahead. It is safe for concurrent use.
type spellingQueue struct {
	mu      sync.Mutex // guards the fields below
	entries []queuedSpelling
	size    int64 // the memory for entries, in bytes
}

type queuedSpelling struct {
	request  int64
	spelling delivery.Spelling
}

func (e queuedSpelling) size() int64 {
	const overhead = 24
	return int64(len(e.spelling)) + overhead
}

// add appends a request's spelling, unless it is empty. Requests must be added in order.
func (q *spellingQueue) add(request int64, s delivery.Spelling) {
	if s == "" {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	e := queuedSpelling{request, s}
	q.entries = append(q.entries, e)
	q.size += e.size()
}

// of returns the spelling of the oldest unfinished request, which has the given number.
func (q *spellingQueue) of(request int64) delivery.Spelling {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.entries) == 0 || q.entries[0].request != request {
		return ""
	}
	return q.entries[0].spelling
}

// finish forgets the spellings up to and including that of the given request.
func (q *spellingQueue) finish(request int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.entries) > 0 && q.entries[0].request <= request {
		q.size -= q.entries[0].size()
		q.entries[0] = queuedSpelling{}
		q.entries = q.entries[1:]
	}
}

// memory returns the bytes that the queue needs.
func (q *spellingQueue) memory() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.size
}
