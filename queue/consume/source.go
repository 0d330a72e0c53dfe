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

// A Driver connects to one type of broker.
type Driver struct {
	// Check verifies that the queue can be consumed safely. It changes nothing on the
	// broker.
	Check func(ctx context.Context, c *config.Consumer) (warnings []string, err error)
	// Open starts a session without receiving any messages yet. Canceling ctx stops
	// receiving, but receipts work until Close. Background errors are passed to report.
	Open func(ctx context.Context, c *config.Consumer, report func(error)) (Source, error)
	// IsNewGroup reports whether the consumer group has no offsets in its topic. It is nil for
	// brokers other than Kafka.
	IsNewGroup func(ctx context.Context, c *config.Consumer) (bool, error)
}

// A Source is a session with a broker. However the session ends, the broker must redeliver
// unacknowledged messages. A Source and its receipts must be safe for concurrent use, and
// their errors must not contain secrets.
type Source interface {
	Limits() Limits
	// Receive waits for up to n messages, and may return none. It is called again after any
	// error except [ErrSessionOver].
	Receive(ctx context.Context, n int) ([]*Message, error)
	// Backlog describes the messages that wait at the broker. It is called every few seconds, and
	// not concurrently with itself. After an error, only Backlog.Waiting is unknown.
	Backlog(ctx context.Context) (Backlog, error)
	// Close sends outstanding acknowledgements and returns all other messages to the broker.
	// It is called last.
	Close(ctx context.Context) error
}

// A Backlog describes the messages that wait at a broker.
type Backlog struct {
	// Waiting is the number of messages that wait for the consumer group.
	Waiting int64
	// Prefetched is the number of messages that the broker has sent, but that Receive has not returned
	// yet. It is zero if Waiting includes them.
	Prefetched int64
	// Stuck is the longest time for which a partition with waiting messages has not advanced.
	Stuck time.Duration
	// Deleted is the number of messages that the broker was found to have deleted unread, since the
	// previous call.
	Deleted int64
	// Gaps describes the records that were skipped since the previous call, because the group's offset
	// was beyond the end of their partition. An example is "offsets 0 to 19 of partition 2".
	Gaps []string
}

// A Staller is a Source in which one partition can be blocked while the others continue.
type Staller interface {
	// Stalled returns an error while any partition is blocked.
	Stalled() error
}

// Limits describes how a source should be read.
type Limits struct {
	// Window is the number of messages in flight at which the consumer stops receiving. It does not
	// include those that wait behind another message of their object.
	Window    int
	Batch     int // maximum number of messages per Receive
	Receivers int // number of concurrent Receive calls
}

// BrokerTimeout is the timeout for broker calls that do not wait for messages.
const BrokerTimeout = 30 * time.Second

var (
	// ErrSessionOver means that the source must be closed and reopened.
	ErrSessionOver = errors.New("the broker session has ended")
	// ErrNoDeadLetters is returned by Receipt.DeadLetter if there is no dead-letter queue.
	ErrNoDeadLetters = errors.New("the queue has no dead-letter queue")
)

// A Message is a message received from a Source. It must not be modified after Receive
// returns.
type Message struct {
	Receipt
	// ID identifies the message at its broker and is stable across redeliveries. It is empty
	// if the broker has no such ID. A requeued dead letter keeps its original ID, because
	// the original may have been redelivered after a crash and succeeded.
	ID string
	// Key is the partition or routing key, or nil.
	Key []byte
	// Object, if not empty, orders messages: those with the same Object run in the order
	// received.
	Object    string
	Headers   []Header
	Body      []byte
	Tombstone bool
	SchemaID  string // set if Body uses a schema registry's wire format
	// Err, if not nil, is the reason why the message cannot be delivered.
	Err error
	// Deliveries is a lower bound on the broker's delivery count, or 0 if unknown.
	Deliveries int
	// NearLimit is true if the broker may delete the message instead of redelivering it much more often.
	NearLimit bool
	// Owned is canceled when the message is reassigned to another replica or the session
	// ends. If it is nil, the session's context is used.
	Owned context.Context
}

// A Header is a message header. Its name and value may contain any bytes.
type Header struct{ Name, Value string }

// A Receipt reports the outcome of one message to the broker.
type Receipt interface {
	// Ack acknowledges the message. The acknowledgement may be delayed or lost.
	Ack()
	// DeadLetter durably stores the message in the dead-letter queue, then removes the
	// original.
	DeadLetter(ctx context.Context, reason string) error
}

// A Redriver is a Receipt whose broker counts tries and moves dead letters itself. With
// other brokers, a failed message waits in this process for its next try.
type Redriver interface {
	// IsLast reports whether the broker will dead-letter the message instead of redelivering it.
	IsLast() bool
	// Redrive returns the message to the broker, which redelivers it after its own delay, but
	// not before atLeast.
	Redrive(ctx context.Context, atLeast time.Duration)
}

// CheckRetention returns an error if the broker keeps messages at least as long as oncegate
// keeps claims, unless store.accept_risks includes "retention". kept is how long the broker
// keeps messages, and a negative value means forever.
func CheckRetention(c *config.Consumer, kept time.Duration) error {
	claimsLastLonger := kept >= 0 && kept < c.MaxBrokerRetention
	if c.MaxBrokerRetention == 0 || claimsLastLonger {
		return nil
	}
	howLong := "an unlimited time"
	if kept >= 0 {
		howLong = kept.String()
	}
	return fmt.Errorf("the broker keeps messages for %s, but claims are kept for %s, so an old message would run twice if "+
		"it were read again; raise retention, or set store.accept_risks: [retention]", howLong, c.MaxBrokerRetention)
}

// ObjectName converts a message key to an object name. Keys of up to 64 visible ASCII
// characters are unchanged, and others are hashed.
func ObjectName(key []byte) string {
	invisible := func(r rune) bool { return r <= ' ' || r > '~' }
	if len(key) <= 64 && !bytes.ContainsFunc(key, invisible) {
		return string(key)
	}
	return fmt.Sprintf("sha256-%x", sha256.Sum256(key))
}
