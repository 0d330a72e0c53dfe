package lock

import (
	"math"
	"strings"
)

// A Role says what a record stands for.
type Role uint8

const (
	// RoleEvent is the claim on one event.
	RoleEvent Role = iota
	// RoleAlias is a second key of an event; it has no state and names the
	// event's digest.
	RoleAlias
	// RoleTurn is a turn on an object that several events change.
	RoleTurn
	// RoleLeader is a piece of background work that one replica does at a time.
	RoleLeader
)

// A State is where a claim stands. The zero State is that of a record without
// one: an alias, or no record at all.
type State uint8

const (
	// StateNone is the state of an alias and of an absent record.
	StateNone State = iota
	// StateRunning: an attempt holds the claim under a lease.
	StateRunning
	// StateDone: the app answered 2xx (or a witness or an operator said so)
	// and the answer is stored.
	StateDone
	// StateReleased: the last attempt did nothing that counts; the next
	// delivery makes another.
	StateReleased
	// StateUnknown: an attempt may have taken effect and has no 2xx.
	StateUnknown
	// StateTombstone: an operator forgot the event; digest and attempt number
	// remain.
	StateTombstone
	// StateAccepted: the sender was acknowledged, and a worker makes the next attempt when
	// that is due.
	StateAccepted
	// StateDead: the sender was acknowledged, and workers have given up.
	StateDead

	// StateNewer is no state that is written: it stands for all that this release
	// does not know, where claims are counted by state, and for those that a store
	// holds as a number that no State has.
	StateNewer State = math.MaxUint8
)

// String returns the state's word, as operators see it.
func (s State) String() string {
	switch s {
	case StateNone:
		return "none"
	case StateRunning:
		return "running"
	case StateDone:
		return "done"
	case StateReleased:
		return "released"
	case StateUnknown:
		return "unknown"
	case StateTombstone:
		return "tombstone"
	case StateAccepted:
		return "accepted"
	case StateDead:
		return "dead"
	}
	return "newer"
}

// Waiting reports whether a claim in this state is unfinished while nobody works on it:
// it waits for a delivery or a person. Every store lists these states by an index.
func (s State) Waiting() bool { return s == StateReleased || s == StateUnknown || s == StateDead }

// A Mark is a set of facts about how a record came to its state.
type Mark uint32

const (
	// MarkLate: done was written by an attempt that had been fenced before its
	// 2xx arrived.
	MarkLate Mark = 1 << iota
	// MarkOperator: an operator wrote the record's state.
	MarkOperator
	// MarkWitness: a witness's answer wrote the record's state.
	MarkWitness
	// MarkInbox: the sender was answered before the app was.
	MarkInbox
	// MarkDoubt: an attempt of this claim ended unknown at some time, so that
	// every later one is a possible second run.
	MarkDoubt
)

// The three bits of a Mark after these count, modulo eight, how often an operator
// has spoken about the claim's effect. They go with it from attempt to attempt, so that
// an attempt knows whether an operator has decided since it began.
const (
	markDecisions Mark = 7 << 5
	oneDecision   Mark = 1 << 5
)

// These marks are set while an event is in the inbox.
const (
	// MarkAcknowledged: see Record.Acknowledged.
	MarkAcknowledged Mark = 1 << (8 + iota)
	// markExhausted: its tries are spent.
	markExhausted
	// markQueued: its due time is only when to look at its object's queue again.
	markQueued

	inboxMarks = MarkAcknowledged | markExhausted | markQueued
)

// markNewer is no mark that is written: it stands for what this release can't read.
const markNewer Mark = 1 << 31

// decided is the mark of a record that an operator writes next.
func (m Mark) decided() Mark {
	return m&^(markDecisions|MarkLate|MarkWitness) | (m+oneDecision)&markDecisions | MarkOperator
}

// DecidedAs returns m with another's count of decisions: what is written says nothing
// of the effect.
func (m Mark) DecidedAs(other Mark) Mark { return m&^markDecisions | other&markDecisions }

// What this release knows: roles and states up to these, and these marks.
const (
	LastRole   = RoleLeader
	LastState  = StateDead
	KnownMarks = MarkLate | MarkOperator | MarkWitness | MarkInbox | MarkDoubt | markDecisions | inboxMarks
)

// RoleOf, StateOf and MarkOf tell what a store holds as a number, which may be none
// that this release knows.
func RoleOf(n int64) Role {
	if n < 0 || n > math.MaxUint8 {
		return math.MaxUint8
	}
	return Role(n)
}

// StateOf is as RoleOf.
func StateOf(n int64) State {
	if n < 0 || n > math.MaxUint8 {
		return StateNewer
	}
	return State(n)
}

// MarkOf is as RoleOf.
func MarkOf(n int64) Mark {
	if n < 0 || n > math.MaxUint32 {
		return markNewer
	}
	return Mark(n)
}

// Why a record is in its state.
const (
	ReasonAnswered  = "answered"  // the app's answer decided
	ReasonUnsent    = "unsent"    // nothing was sent
	ReasonBroken    = "broken"    // the connection broke after the first byte, or a gateway says so: 502
	ReasonTimeout   = "timeout"   // no complete answer within the upstream timeout, or a gateway's: 504
	ReasonLapsed    = "lapsed"    // the lease ran out
	ReasonShutdown  = "shutdown"  // the drain deadline cut the attempt
	ReasonGivenUp   = "given up"  // a begin whose reply never came was undone
	ReasonYielded   = "yielded"   // a set of claims could not be had together
	ReasonWitness   = "witness"   // a witness said yes or no
	ReasonOperator  = "operator"  // an operator decided
	ReasonOversized = "oversized" // done, answer kept as a stub
	ReasonUpgraded  = "upgraded"  // the app answered 101
	ReasonCut       = "cut"       // an operator cut a hung attempt
	ReasonLeader    = "leader"    // a leader lease was given up

	ReasonStored     = "stored"     // accepted, and not tried yet
	ReasonUnreadable = "unreadable" // the stored request can't be decrypted, or sent as its route stands
	ReasonWaiting    = "waiting"    // nothing is sent yet: it waits for a turn, or the end of a delay
	ReasonOlder      = "older"      // not sent: a newer event of its object has taken effect
	ReasonMerged     = "merged"     // not sent: a later notification stands for it, or the same message under its own key
)

// Why returns the word of the record's reason, without what an operator said
// beside it.
func (r *Record) Why() string {
	word, _, _ := strings.Cut(r.Reason, ": ")
	return word
}

// Reasons returns the words that say why a claim is in its state.
func Reasons() []string {
	return []string{
		ReasonAnswered, ReasonUnsent, ReasonBroken, ReasonTimeout, ReasonLapsed, ReasonShutdown, ReasonGivenUp, ReasonYielded,
		ReasonWitness, ReasonOperator, ReasonOversized, ReasonUpgraded, ReasonCut,
		ReasonStored, ReasonUnreadable,
		ReasonWaiting, ReasonOlder, ReasonMerged,
	}
}
