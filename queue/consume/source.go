package consume

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"oncegate/config"
)

// A Driver is one kind of broker.
type Driver struct {
	// Check asks the broker whether the queue is fit to be consumed, and changes nothing.
	Check func(ctx context.Context, c *config.Consumer) (warnings []string, err error)
	// Open returns a source that has received nothing. When ctx is over no more is received,
	// and receipts still work until Close. What fails in the background is told to report.
	Open func(ctx context.Context, c *config.Consumer, report func(error)) (Source, error)
}

// A Source is a session with a broker. A message that it hands out and that is not
// acknowledged comes again, to some replica, once the session has ended in whatever way.
// Its methods, and those of its receipts, are called concurrently. No error holds a secret.
type Source interface {
	Limits() Limits
	// Receive waits for at most n messages, and may return none. After an error it is called
	// again, unless that is [ErrSessionOver].
	Receive(ctx context.Context, n int) ([]*Message, error)
	// Lag returns how many messages wait for the whole group; -1 where the broker can't tell.
	Lag(ctx context.Context) (int64, error)
	// Close sends the acknowledgements that are left and gives all else back. It is called last.
	Close(ctx context.Context) error
}

// A Staller is a Source that may read no further in a part of its queue, while the rest goes on.
type Staller interface {
	// Stalled says why, for as long as it lasts.
	Stalled() error
}

// Limits say how a source is best read.
type Limits struct {
	Window    int // messages in flight: those that run, and those that wait to
	Batch     int // messages in one Receive
	Receivers int // calls of Receive at a time
	// SlowBatch, if not 0, takes the place of Batch unless the app is known to be quick: what is
	// received ahead no other replica can have.
	SlowBatch int
}

// BrokerTimeout bounds a call to a broker that waits for no message.
const BrokerTimeout = 30 * time.Second

var (
	// ErrSessionOver says that a source has to be closed and opened anew.
	ErrSessionOver = errors.New("the session with the broker is over")
	// ErrNoDeadLetters says that a queue has no place for them.
	ErrNoDeadLetters = errors.New("the queue has no dead-letter queue")
)

// A Message is what a source hands out. It is not changed afterwards.
type Message struct {
	Receipt
	// Place names it at its broker, the same with each redelivery; empty where nothing does.
	// A dead letter that is put back has its first place: after a crash before its acknowledgement
	// the message came again, and may be done.
	Place string
	// Key is what the broker routes it by; nil: nothing.
	Key []byte
	// Object names the messages that run in the order in which they are received; empty: none.
	Object    string
	Headers   []Header
	Body      []byte
	Tombstone bool
	SchemaID  string // where Body is in a schema registry's frame
	// Fault says why it can't be delivered at all.
	Fault error
	// Deliveries is how often the broker has handed it out, at least; 0: not known.
	Deliveries int
	// Owned is over when the message has become another replica's, and with Open's context.
	// Nil: with the latter alone.
	Owned context.Context
}

// A Header is one of a message's, bytes as they are.
type Header struct{ Name, Value string }

// A Receipt tells the broker what became of one message.
type Receipt interface {
	// Ack says that it need not come again. The broker may hear that later, or never.
	Ack()
	// DeadLetter takes it out of the queue, once the dead letters durably have it.
	DeadLetter(ctx context.Context, reason string) error
}

// A Redriver is a Receipt whose broker counts tries and moves dead letters itself. Messages
// of other brokers wait for their next try in this process.
type Redriver interface {
	// Redrive gives the message back, to come again after a delay; or never, if it reports
	// that this was its last try.
	Redrive(ctx context.Context, delay time.Duration) (last bool)
}

// A Blocker is a Receipt that keeps later messages from being committed.
type Blocker interface {
	// Overdue reports whether these are too many.
	Overdue() bool
}

// CheckRetention refuses a broker that keeps messages longer than their claims are kept. A
// negative time is for ever.
func CheckRetention(c *config.Consumer, kept time.Duration) error {
	if c.MaxBrokerRetention == 0 || kept >= 0 && kept < c.MaxBrokerRetention {
		return nil
	}
	howLong := "ever"
	if kept >= 0 {
		howLong = kept.String()
	}
	return fmt.Errorf("the broker keeps messages for %s, and claims are kept for %s: one that is read again later would run again; raise retention, or say store.accept_weak: [retention]", howLong, c.MaxBrokerRetention)
}

// ObjectName names an object by a key of any bytes: by itself where it is short and plain.
func ObjectName(key []byte) string {
	if len(key) <= 64 && !bytes.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return string(key)
	}
	return fmt.Sprintf("sha256-%x", sha256.Sum256(key))
}
