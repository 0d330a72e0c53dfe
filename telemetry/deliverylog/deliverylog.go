// Package deliverylog keeps what happened to each event: a record for each
// delivery that had an event key, and one for each decision of an operator.
//
//	recorder := evidence.NewRecorder(evidence.Options{Namespace: "shop", Store: store, Log: log})
//	defer recorder.Close(ctx)
//	recorder.Record(&outcome)            // from the one sink of all outcomes
//	entries, err := store.Find(ctx, evidence.Query{Namespace: "shop", Key: key})
//
// # Beside the way, never in it
//
// Record puts an outcome into memory and returns. A goroutine writes what has
// gathered, once a second or 4096 entries. So a replay is as fast with
// evidence as without, and a store that is out costs nothing but evidence.
//
// # Bounded
//
// Deliveries of one event that are alike (same result, status, attempt and
// sender) share an entry, which counts them: a storm of a million duplicates is
// one row that is written anew once a second. Entries in memory are bounded in
// number and bytes. What does not fit is not written, nor what the store refuses for
// what it holds; Dropped counts both.
//
// # What is not evidence
//
// A delivery that was refused before it had an event key could be anybody's. It
// gets no entry: it is counted, and the last few are kept in memory (Refused), of
// which replicas show each other a bounded number.
// One of an observed route is evidence where it has an event
// key that enforcing would have taken; what nothing proves there is bounded in
// bytes, for each route and for all, for a stranger could fill the store with it.
//
// # What an entry holds
//
// Of the request no body, no header but those that say which try this is, no
// credential. Of the app's answer to an attempt its status, the headers that a
// claim keeps, and, where the route lets it be kept, the first of its body. The
// sender's address, and an operator's name and reason, are personal data: they
// go with the entry's retention, and with Forget. Where there is a key, all of
// it but what one selects and counts by is encrypted in the store (Facts).
package deliverylog

import (
	"context"
	"errors"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// A Kind says what an entry is about.
type Kind uint8

const (
	// KindDelivery: one delivery, or several that are alike.
	KindDelivery Kind = iota
	// KindDecision: what an operator decided. Result is the verb.
	KindDecision
	// KindWitness: what a witness said when it was asked. Result is its word.
	KindWitness
	// KindAttempt: the inbox's attempt at a stored event, which is no sender's delivery.
	KindAttempt
)

// An ID names an entry: when it began, so that an index of IDs grows at its end, and a
// random value. Writing an entry whose ID is there already replaces it,
// so that every write may be repeated.
type ID [16]byte

// An Entry is what is known of one delivery, or of Count that are alike.
type Entry struct {
	ID  ID
	Key lock.Key
	// First and Last are when the first and the last of them arrived, by the
	// clock of the host that took them; kept to the microsecond.
	First, Last time.Time
	Count       int
	Kind        Kind
	Route       string
	Provider    string
	Result      string
	Status      int // 0: nobody was left to answer
	// Duplicate says that the event had been seen before; Late that this was
	// longer ago than LateAfter.
	Duplicate, Late bool
	// Tags are the event's, as name=value, on its first delivery. A store keeps hashes of
	// their values to search by, and does not return them.
	Tags []string
	Facts
}

// Facts are what an entry says besides. All of it may be zero. A store encrypts
// them where it was given a key.
type Facts struct {
	Text      string  `json:"key,omitempty"`         // the event key
	Attempt   int     `json:"attempt,omitempty"`     // the attempt that it made, or whose answer it got
	AppStatus int     `json:"app_status,omitempty"`  // what the app answered to the attempt
	Answer    *Answer `json:"answer,omitempty"`      // the rest of that answer, as far as it may be kept
	SecondRun bool    `json:"second_run,omitempty"`  // the attempt followed one that may have taken effect
	Differs   bool    `json:"differs,omitempty"`     // the payload was not the one that the claim began with
	Stub      bool    `json:"stub,omitempty"`        // the replayed answer had lost its body
	Total     int64   `json:"total_us,omitempty"`    // the longest that one of them took, in microseconds
	Waited    int64   `json:"waited_us,omitempty"`   // the longest wait for another's attempt, in microseconds
	Upstream  int64   `json:"upstream_us,omitempty"` // the longest that the app took, in microseconds
	Remote    string  `json:"remote,omitempty"`      // the sender's address, behind trusted proxies
	Retry     string  `json:"retry,omitempty"`       // what the sender's headers say of which try this is
	Payload   string  `json:"payload,omitempty"`     // the SHA-256 of the first one's body, in hex
	Error     string  `json:"error,omitempty"`       // the kind of failure, in a word
	Detail    string  `json:"detail,omitempty"`      // the failure, in oncegate's own words
	Who       string  `json:"who,omitempty"`         // who decided
	Why       string  `json:"why,omitempty"`         // the reason that they gave
	State     string  `json:"state,omitempty"`       // what the claim became by the decision
	Sealed    bool    `json:"sealed,omitempty"`      // the other facts can't be read: their key is missing
}

// An Answer is what is kept of the app's answer to one attempt.
type Answer struct {
	Header []Line `json:"header,omitempty"` // the lines that a claim would keep
	Size   int    `json:"size"`             // bytes of its body; of one too large to be kept, those that were read
	Kept   int    `json:"kept,omitempty"`   // how many of them are kept
	Body   []byte `json:"body,omitempty"`   // the bytes that are kept
}

// A Line is one header line.
type Line struct {
	Name  string `json:"name"`  // the header's name
	Value string `json:"value"` // its value
}

// answerOf is what an outcome says of the app's answer; nil where there was none.
func answerOf(o *outcome.Outcome) *Answer {
	if o.AppAnswer == nil {
		return nil
	}
	a := &Answer{Size: o.AppSize, Kept: len(o.AppAnswer.Body), Body: o.AppAnswer.Body}
	a.Header = slices.Grow(a.Header, len(o.AppAnswer.Header))
	for _, l := range o.AppAnswer.Header {
		a.Header = append(a.Header, Line(l))
	}
	return a
}

// size is how many bytes it takes in memory.
func (a *Answer) size() int {
	if a == nil {
		return 0
	}
	n := len(a.Body)
	for _, l := range a.Header {
		n += len(l.Name) + len(l.Value)
	}
	return n
}

// LateAfter is how long after an event's first delivery a duplicate is late: by
// then, what remembers events for minutes has forgotten them.
const LateAfter = 5 * time.Minute

// ErrBadEntry says that a store will never take one of the entries, for what it holds.
var ErrBadEntry = errors.New("the store refuses what an entry holds")

// A Store keeps entries. Its clock is that of those who write.
//
// An error means "not known whether written"; the same call may be repeated. It
// is a lock.ErrUnavailable where the store is out of reach. All methods may be
// called concurrently; slices stay their owner's.
type Store interface {
	// Write adds entries, or replaces those whose ID is there. Where one of them is at
	// fault, its error is ErrBadEntry.
	Write(ctx context.Context, entries []Entry) error
	// Find returns up to q.Limit entries, the newest of them, in the order in
	// which they began.
	Find(ctx context.Context, q Query) ([]Entry, error)
	// Figures sums up the deliveries that came since.
	Figures(ctx context.Context, namespace string, since time.Time) ([]Figure, error)
	// Forget removes all entries about a key.
	Forget(ctx context.Context, key lock.Key) error
	// Scrub takes what was replaced or removed out of the store's log, where it can.
	Scrub(ctx context.Context) error
	// Purge removes up to limit entries whose last delivery came before, and
	// says how many it removed.
	Purge(ctx context.Context, namespace string, before time.Time, limit int) (int, error)
	Close() error
}

// A Query selects entries; zero fields select all.
type Query struct {
	Namespace string // required
	Scope     string
	Digest    lock.Digest
	Result    string
	// TagValue selects the entries of events that have a tag with this value, and perhaps of
	// a few others; of more events than Limit, some of the last days. A number sign before
	// it makes no difference. Types, amounts and currencies are not found by it.
	TagValue     string
	Decisions    bool      // those of KindDecision
	Since, Until time.Time // bound Last, and are included
	Limit        int       // required
}

// A Figure counts the deliveries of a route that ended with one result.
type Figure struct {
	Route, Provider, Result string
	Deliveries              int
	Duplicates, Late        int
}
