package agentproto

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"time"
)

// Version is the version of the ticket format.
const Version = 1

// A Mode is how the agent runs a handler. The zero value is the same as Off.
type Mode string

// Values of Mode.
const (
	Off         Mode = "off"         // the agent is not used
	Track       Mode = "track"       // the marker is saved with the handler's first change
	Transaction Mode = "transaction" // the marker and all writes share one transaction
)

// On reports whether m uses the agent.
func (m Mode) On() bool { return m == Track || m == Transaction }

// An Operation is what a ticket asks the agent to do.
type Operation string

// Values of Operation.
const (
	Run     Operation = "run"     // run the handler, unless the marker exists
	Query   Operation = "query"   // report the state of a marker
	Cancel  Operation = "cancel"  // prevent a run from starting, and then report like Query
	Install Operation = "install" // create the marker table if it is missing
	Prune   Operation = "prune"   // delete the scope's markers that are older than Retention
	Check   Operation = "check"   // report whether the agent could run an event
)

// A Ticket authorizes the agent to perform one operation.
type Ticket struct {
	Version   int       `json:"version"`
	Operation Operation `json:"operation"`
	Nonce     string    `json:"nonce"`    // a random value that the outcome repeats
	Deadline  int64     `json:"deadline"` // the Unix time at which the ticket expires
	Timeout   int64     `json:"timeout"`  // how many seconds the transaction may be idle

	Namespace  string `json:"namespace"`
	Scope      string `json:"scope"`
	Event      string `json:"event"` // the start of the event key, for people who read the marker table
	Generation int    `json:"generation"`
	Marker     string `json:"marker"` // the marker's primary key
	// Retention is the age in seconds from which the agent ignores a marker. Zero means that
	// markers never expire.
	Retention int64 `json:"retention"`
	// Since is when the first attempt that may have written the marker began, in Unix
	// milliseconds. InDoubt is true if that is an earlier attempt. If the marker table is newer
	// than such an attempt, the agent reports a missing marker as Partial.
	Since   int64 `json:"since,omitempty"`
	InDoubt bool  `json:"in_doubt,omitempty"`
	// MustWork is true for an operator's retry of a partial event. If the handler succeeds without
	// doing any work, the agent saves no marker and reports RolledBack with Outcome.Skipped.
	MustWork bool `json:"must_work,omitempty"`
	// Cancels is the nonce of the run that a Cancel ticket prevents from starting.
	Cancels string `json:"cancels,omitempty"`

	Mode         Mode     `json:"mode,omitempty"`
	IgnoreTables []string `json:"ignore_tables,omitempty"` // tables whose writes are not changes

	Method  string   `json:"method"`
	URL     string   `json:"url"`     // the webhook's path and query, which the agent restores
	Body    string   `json:"body"`    // the SHA-256 of the body, in hex
	Success [][2]int `json:"success"` // the inclusive ranges of HTTP statuses for which the agent commits
	// Multipart tells the agent not to check Body, because PHP does not keep the bytes of a
	// multipart form.
	Multipart bool `json:"multipart,omitempty"`
}

// NewTicket returns a ticket that has a new nonce and expires after validFor.
func NewTicket(op Operation, namespace, scope string, validFor time.Duration) *Ticket {
	var nonce [16]byte
	rand.Read(nonce[:])
	seconds := int64(math.Ceil(validFor.Seconds()))
	return &Ticket{
		Version: Version, Operation: op, Nonce: hex.EncodeToString(nonce[:]),
		Deadline: time.Now().Unix() + seconds, Timeout: seconds,
		Namespace: namespace, Scope: scope, Success: [][2]int{{200, 299}},
	}
}

// Cancellation returns a ticket that prevents the run ticket t from starting its handler. If the
// outcome is Absent or Committed, t has no open transaction and can never open one. It applies
// only to the mode Transaction, and does not interrupt a handler that has started.
func (t *Ticket) Cancellation() *Ticket {
	c := NewTicket(Cancel, t.Namespace, t.Scope, time.Minute)
	c.Event = t.Event
	c.Marker = t.Marker
	c.Cancels = t.Nonce
	return c
}

// maxEvent limits Ticket.Event in bytes, because web servers limit the length of a header.
const maxEvent = 191

// SetEvent makes the ticket refer to the marker of one generation of an event. Each
// generation can take effect once.
func (t *Ticket) SetEvent(eventKey string, generation int) {
	// The hash is the marker's primary key. Never change its input format, or existing markers
	// would no longer be found. Newlines are safe separators, because no field can contain one.
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%s\n%d", t.Namespace, t.Scope, eventKey, generation))
	t.Event = eventKey[:min(len(eventKey), maxEvent)]
	t.Generation = generation
	t.Marker = hex.EncodeToString(sum[:])
}

// SetRequest makes the ticket valid only for the given request.
func (t *Ticket) SetRequest(method, url string, body []byte) {
	sum := sha256.Sum256(body)
	t.Method = method
	t.URL = url
	t.Body = hex.EncodeToString(sum[:])
}

// SignTicket returns the value of TicketHeader for t.
func (k Key) SignTicket(t *Ticket) string { return k.sign("ticket", t) }

// ParseTicket verifies and decodes a value of TicketHeader. It does not check the deadline.
func (k Key) ParseTicket(header string) (*Ticket, error) {
	t := new(Ticket)
	if err := k.verify("ticket", header, t); err != nil {
		return nil, fmt.Errorf("parse the agent's ticket: %w", err)
	}
	return t, nil
}
