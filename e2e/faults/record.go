package faults

import "time"

// A Policy is a way to deal with unknown outcomes.
type Policy string

// The policies.
const (
	// Retry is on_unknown: retry.
	Retry Policy = "retry"
	// Hold is on_unknown: hold, with an operator.
	Hold Policy = "hold"
	// Recorded is on_unknown: retry, with an app that records Oncegate-Event in the transaction
	// of the event's effect.
	Recorded Policy = "recorded"
)

// onUnknown returns the policy's value for on_unknown.
func (p Policy) onUnknown() string {
	if p == Hold {
		return "hold"
	}
	return "retry"
}

// A Delivery records one request to a replica and its response.
type Delivery struct {
	Event          string
	Gate           int
	Sent, Finished time.Time
	Status         int // 0 if there was no complete response
	Result         string
	Body           []byte
	InBatch        bool // the request also had other events
	Known          bool // the response had the Idempotent-Replayed header
}

// OK reports whether the delivery got a complete 2xx.
func (d *Delivery) OK() bool { return d.Status/100 == 2 }

// Done reports whether the response means that the event is done, and not only stored in the
// inbox.
func (d *Delivery) Done() bool { return d.OK() && d.Result != "accepted" }

// A Fault records an injected fault and its duration.
type Fault struct {
	What     string
	Gate     int // the affected gate, or -1 for both
	From, To time.Time
	Excuses  Excuse
}

// An Excuse is a reason why an injected fault may cause an event to run again although it
// succeeded.
type Excuse uint8

const (
	// NoExcuse means that the fault never justifies a repeat.
	NoExcuse Excuse = iota
	// Death means that the oncegate process exited, possibly before it saved the outcome.
	Death
	// CutOff means that one oncegate replica was frozen or could not reach the store, so the
	// other could take over its claims.
	CutOff
	// ResponseLost means that the app's response may not have reached the replica.
	ResponseLost
)

// A Move records a change of the store's clock.
type Move struct {
	From, To time.Time
	By       time.Duration
	// Leap reports whether the change exceeded both the lease and app_limit.
	Leap bool
}

// An Incarnation is one oncegate process. Each restart of a replica creates a new one.
type Incarnation struct {
	Gate int
	From time.Time
	// Counted contains readings of the process's count of possible second runs.
	Counted []Count
}

// A Count is a reading of a metric.
type Count struct {
	At time.Time
	N  int
}

// A Record contains everything that Check needs to know about a scenario.
type Record struct {
	Policy       Policy
	Events       []string
	Runs         []*Run
	Deliveries   []*Delivery
	Faults       []Fault
	Moves        []Move
	AppDied      []time.Time
	Incarnations []*Incarnation
	// Exchanges contains the traffic observed between the replicas and the app.
	Exchanges []*Exchange
	// Log contains the replicas' log lines about attempts, in order of time.
	Log []LogLine
	// Workers is true if the runs were made by clients of the claims API.
	Workers bool
	// Seed determines the app's behaviour; see BehaviorOf.
	Seed int64
	// ForgedOK counts the forged requests that got a 2xx.
	ForgedOK int
	// Ignored counts how often the app received each event in a whole batch after it was done.
	Ignored map[string]int
	// Decided is the set of events that the operator tried to resolve.
	Decided map[string]bool
	// OperatorResends is true if the operator sends stored requests. Resends lists those retries.
	OperatorResends bool
	Resends         []*Resend
	// Accounts has each replica's answers about the events.
	Accounts []Account

	Inbox Inbox
	// Objects maps each event to its object, or to "" if it has none.
	Objects map[string]string
	// Drained is when the test stopped waiting for the inbox to deliver its events. Every
	// acknowledged event must have taken effect by then.
	Drained time.Time
}
