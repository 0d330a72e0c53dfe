package deliverylog

import (
	"sync"
	"time"

	"oncegate/telemetry/outcome"
)

// mostRefused bounds the samples of what was refused.
const mostRefused = 256

// A RefusalSample is a sample of a delivery that left no evidence: it was
// refused, or forwarded without a claim. It holds nothing that its sender chose.
type RefusalSample struct {
	At      time.Time `json:"at"`                // when it arrived
	Route   string    `json:"route"`             // the route's name
	Result  string    `json:"result"`            // its result word
	Status  int       `json:"status"`            // what its sender was answered
	Refusal string    `json:"refusal,omitempty"` // on an observed route, the result word that enforcing would have refused it with
	Remote  string    `json:"remote,omitempty"`  // the sender's address
	Error   string    `json:"error,omitempty"`   // the kind of failure, in a word
	Detail  string    `json:"detail,omitempty"`  // what did not fit, in oncegate's own words
}

// A refusalRing keeps the last samples.
type refusalRing struct {
	mu   sync.Mutex // guards what follows
	ring []outcome.Outcome
	next int
}

func (r *refusalRing) note(o *outcome.Outcome) {
	kept := outcome.Outcome{
		At: o.At, Route: o.Route, Result: o.Result, Status: o.Status, Remote: o.Remote,
		Refusal: o.Refusal, Error: o.Error, Detail: outcome.Cut(o.Detail),
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.ring) < mostRefused {
		r.ring = append(r.ring, kept)
		return
	}
	r.ring[r.next] = kept
	r.next = (r.next + 1) % mostRefused
}

// samples returns them, the newest first.
func (r *refusalRing) samples() []RefusalSample {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]RefusalSample, 0, len(r.ring))
	for i := len(r.ring) - 1; i >= 0; i-- {
		o := &r.ring[(r.next+i)%len(r.ring)]
		s := RefusalSample{
			At: o.At.UTC(), Route: o.Route, Result: string(o.Result), Status: o.Status,
			Refusal: string(o.Refusal), Error: string(o.Error), Detail: o.Detail,
		}
		if o.Remote.IsValid() {
			s.Remote = o.Remote.String()
		}
		out = append(out, s)
	}
	return out
}
