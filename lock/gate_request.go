package lock

import (
	"bytes"
	"slices"
	"time"
)

// An Item is one event of a delivery.
type Item struct {
	Key  Key
	Text string // the event key
	// Payload is the digest of what the delivery says of this event. Zero: that of
	// the delivery where it carries one event, and not compared where it carries
	// several.
	Payload Digest
}

// A Request is one delivery's: may it go through to the app? It is not
// changed once it is made.
type Request struct {
	// Items holds the delivery's different events, in its own order; at least one.
	Items []Item
	// Guard is a second key of a delivery of one event, such as its body's
	// digest. Where it is known to stand for another event, the delivery is that
	// event's. An empty text: none.
	Guard  Item
	Policy *Policy
	// Payload is the digest of what the delivery carries.
	Payload Digest
	Tags    []string
	// Request returns the delivery, for a witness and as it is kept for later; nil:
	// there is none.
	Request func() []byte
	// Unkept: no claim keeps it, as where it is too large for each of its events to.
	Unkept bool
	// Wait is the budget for waiting on other attempts, from the call of Begin.
	Wait time.Duration
	// Turns are the different objects that the attempt wants for itself, and Delay is how long
	// after its events first came it may be sent. Who sets either calls Attempt.Await.
	Turns []Turn
	Delay time.Duration
	// Follow makes of the delivery a mere duplicate: it gets the answer of
	// others' attempts and never becomes one.
	Follow bool
	// Owner is who holds the attempt from outside this process; see BeginOwned.
	Owner Owner
	// Due is, of a worker's request, the one of its events that it has come for.
	Due *DueEvent
}

// keeps reports whether the delivery can be kept.
func (a *Request) keeps() bool { return a.Request != nil && !a.Unkept }

// inOrder returns the items in digest order, the order in which sets of claims
// are begun.
func (a *Request) inOrder() []Item {
	if len(a.Items) == 1 {
		return a.Items
	}
	items := slices.Clone(a.Items)
	slices.SortFunc(items, func(x, y Item) int {
		return bytes.Compare(x.Key.Digest[:], y.Key.Digest[:])
	})
	return items
}

// A Verdict is the Gate's decision on a delivery.
type Verdict uint8

const (
	// Run: this delivery is the next attempt. Decision.Attempt must be settled.
	Run Verdict = iota
	// Replay: the answer is there.
	Replay
	// Busy: an attempt is running, and the wait is over.
	Busy
	// Settling: the outcome of an attempt is unknown, and will become known
	// without anybody's doing.
	Settling
	// Held: the outcome is unknown, and an operator must decide.
	Held
	// Mismatch: the claim was begun with another payload, and the route minds.
	Mismatch
	// Unavailable: the store did not answer in time.
	Unavailable
	// Closing: nothing stands in the way of an attempt, but the Gate begins no more.
	Closing
	// Accepted: from Accept, all events are stored or done. From Begin, one of them is the
	// inbox's, and not for this caller to run now: a sender's delivery goes to Accept.
	Accepted
)

// A Decision is the Gate's answer to a Request.
type Decision struct {
	Verdict Verdict
	Attempt *Attempt // where the verdict is Run
	// Record is what stands for the delivery's first event; zero where that is
	// not known. With Closing and Unavailable it is set only for an event that may have had
	// its effect, or is held back: one that must not reach the app without a claim.
	Record Record
	Answer *Answer // where the verdict is Replay
	// Waited says that the delivery waited for another's attempt.
	Waited bool
	// Differs says that the claim was begun with another payload.
	Differs bool
	// Stored is how many events this delivery has put into the inbox.
	Stored int
	// RetryAfter is when the sender may come again, where it must.
	RetryAfter time.Duration
	// Err says what kept the store from answering, where the verdict is Unavailable.
	Err error

	// notBefore is set where nothing can come of waiting for less.
	notBefore time.Time
}

// payload is the digest of what the delivery says of an item; zero where that
// can't be told.
func (a *Request) payload(item *Item) Digest {
	if item.Payload == (Digest{}) && len(a.Items) == 1 {
		return a.Payload
	}
	return item.Payload
}

// differs reports whether the claim was begun with another payload than the
// request carries for it.
func (a *Request) differs(r *Record) bool {
	if !r.Exists() {
		return false
	}
	for i := range a.Items {
		if len(a.Items) > 1 && a.Items[i].Key != r.Key {
			continue
		}
		return a.itemDiffers(&a.Items[i], r)
	}
	return false
}

// itemDiffers is differs without the search, for the record of a known item.
func (a *Request) itemDiffers(it *Item, r *Record) bool {
	sum := a.payload(it)
	return sum != (Digest{}) && r.Payload != sum
}

// mismatch reports whether the request must be refused for its payload: never that of
// a batch, which may be cut anew. A released claim took no effect, so the next
// payload may be another.
func (a *Request) mismatch(r *Record) bool {
	if !a.Policy.RefuseMismatch || len(a.Items) > 1 || !a.differs(r) || r.Newer() {
		return false
	}
	return r.State == StateDone || r.Acknowledged() || a.Policy.RefuseUndone && (r.State == StateRunning || r.State == StateUnknown)
}
