package lock

import (
	"context"
	"errors"
	"strings"
	"time"
)

// What scopes begin with that hold no claims. No route's scope has a colon.
const (
	ownScope = "oncegate:"
	// TurnScope and a kind of object are the scope of the turns on such objects.
	TurnScope   = ownScope + "turn:"
	objectScope = ownScope + "object:"
)

// Internal reports whether a scope holds oncegate's own records, and no claims.
func Internal(scope string) bool { return strings.HasPrefix(scope, ownScope) }

// A Turn asks to be the only one that works on an object.
//
// Its record has no state: it is taken for as long as it is retained, which is until the
// app can't be running any more. So the turn of a dead holder ends by the store's clock,
// without a sweep, and a turn that was given back is absent, so that the next one is an
// insert which goes along with its claim's.
type Turn struct {
	// Kind and Object name the object, in visible ASCII.
	Kind, Object string
	// Wait bounds the wait for it.
	Wait time.Duration
	// Refuse says that a delivery does not go on without it.
	Refuse bool
}

// ErrNoTurn says that another event of the same object is being worked on.
var ErrNoTurn = errors.New("another event of the same object is running")

// A TurnResult says what came of asking for a turn.
type TurnResult string

// What a TurnResult can be.
const (
	TurnTaken     TurnResult = "taken"     // at once
	TurnWaited    TurnResult = "waited"    // taken after a wait
	TurnOvertook  TurnResult = "overtook"  // it went on beside the holder
	TurnRefused   TurnResult = "refused"   // it did not go on
	TurnPostponed TurnResult = "postponed" // a worker left the event in the inbox
	TurnLost      TurnResult = "lost"      // it was taken, and then found to be another's
	TurnSkipped   TurnResult = "skipped"   // a page did not ask
)

// The word of a turn's reason says who has it; a name follows.
const (
	holderDelivery = "delivery"
	holderPage     = "page"
	holderNobody   = "free"
	maxHolder      = 200
)

// expireNow is the shortest retention that all stores keep: they have no verb that deletes.
const expireNow = time.Microsecond

// TurnHolder says of a turn's record who has it, for people; empty: nobody.
func (r *Record) TurnHolder() string {
	if r.Reason == holderNobody {
		return ""
	}
	return r.Reason
}

// FreeTurn ends a turn that stands at the version given, and reports whether it did. Its
// holder is not stopped.
func FreeTurn(ctx context.Context, s Store, k Key, at Version) (bool, error) {
	change := Change{Expect: at, Next: freeTurn(k, expireNow)}
	results, err := s.Apply(ctx, []Change{change})
	if err != nil {
		return false, err
	}
	return results[0].Applied(change), results[0].Err
}

func freeTurn(k Key, retain time.Duration) Record {
	return Record{Key: k, Role: RoleTurn, Reason: holderNobody, Version: NewVersion(), Retain: retain}
}

// A turnState is what one who asks for a turn knows of it.
type turnState struct {
	Turn
	key   Key
	place place

	token    Token     // new each time it is asked for: an earlier release may be under way
	standing Record    // when the store was heard last; at first, taken to be absent
	sent     time.Time // the last write that took or renewed it
	unsure   bool      // such a write had no reply
}

func (t *turnState) held() bool { return t.standing.Token == t.token }

func (t *turnState) free() bool { return t.standing.TurnHolder() == "" && !t.standing.Newer() }

func (t *turnState) heldByPage() bool { return t.standing.Why() == holderPage && !t.standing.Newer() }
