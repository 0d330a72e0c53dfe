package lock

import "time"

// An Event tells an observer what the claim protocol did beside the answer to
// a delivery.
type Event struct {
	Kind  EventKind
	Scope string        // empty for what concerns the store as a whole
	Took  time.Duration // of a round trip
	// TurnResult is what came of asking for a turn, after Took.
	TurnResult TurnResult
	// WitnessResult is a witness's, about the event that Key and Text name.
	WitnessResult WitnessResult
	Key           Key
	Text          string
	N             int   // changes or keys in a round trip, or how many it concerns
	Err           error // of what failed; nil where that was told otherwise
}

// An EventKind says what happened.
type EventKind uint8

const (
	EventRenewed        EventKind = iota // a lease was renewed
	EventFenced                          // a write of an attempt found another's claim
	EventLapsed                          // a running claim was found without a lease
	EventGrace                           // a lapse's holder has time to be heard that the app limit no longer gave
	EventSecondRun                       // an attempt began after one that ended unknown
	EventLate                            // a 2xx was written as done after its attempt was fenced
	EventPending                         // a settle or an undo could not be written in time
	EventFlushed                         // a pending write is made, or settled otherwise
	EventMemoryHit                       // a replay needed no store
	EventWriteRoundTrip                  // a round trip that writes
	EventReadRoundTrip                   // a round trip that reads
	EventStoreError                      // a round trip that failed
	EventSwept                           // the sweep wrote N lapsed claims as unknown
	EventPurged                          // N records past retention were removed, as far as Err allowed; none, where there was none
	EventBackgroundErr                   // sweep or purge failed
	EventWitness                         // a witness was asked, and gave its WitnessResult, or Err
	EventLightened                       // a claim lost its kept request, or its answer's body: the store takes nothing so large
	EventForgotten                       // the store has lost a record that it had taken, and that no retention removes
	EventTurn                            // a delivery asked for a turn on the kind of object in Scope
	EventPageTurn                        // a page did
	EventJournalError                    // N pending writes could not be kept on disk: memory alone has them
	EventOtherLeads                      // sweep and purge are another replica's, this round
)
