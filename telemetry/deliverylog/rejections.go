package deliverylog

import (
	"sync"
	"time"

	"oncegate/telemetry/outcome"
)

// maxRejected is the number of rejection samples kept in memory.
const maxRejected = 256

// A RejectionSample describes a delivery that has no log entry, because it was rejected or
// forwarded without a claim. It contains no text that the sender controls.
type RejectionSample struct {
	At        time.Time `json:"at"`                  // when the delivery arrived
	Route     string    `json:"route"`               // the route's name
	Result    string    `json:"result"`              // the delivery's result
	Status    int       `json:"status"`              // the HTTP status returned to the sender
	Rejection string    `json:"rejection,omitempty"` // on an observed route, why the delivery would have been rejected in enforce mode
	Remote    string    `json:"remote,omitempty"`    // the sender's address
	Server    string    `json:"server,omitempty"`    // the host or pod that handled the delivery; only in the samples that replicas share
	Error     string    `json:"error,omitempty"`     // a short error code
	Detail    string    `json:"detail,omitempty"`    // the error message
}

// A rejectionRing is a ring buffer of the most recent samples.
type rejectionRing struct {
	mu   sync.Mutex // guards the fields below
	ring []outcome.Report
	next int
}

func (r *rejectionRing) note(report *outcome.Report) {
	kept := outcome.Report{
		At: report.At, Route: report.Route, Result: report.Result, Status: report.Status, Remote: report.Remote,
		Rejection: report.Rejection, Error: report.Error, Detail: outcome.CutDetail(report.Detail),
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.ring) < maxRejected {
		r.ring = append(r.ring, kept)
		return
	}
	r.ring[r.next] = kept
	r.next = (r.next + 1) % maxRejected
}

// samples returns the samples, newest first.
func (r *rejectionRing) samples() []RejectionSample {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]RejectionSample, 0, len(r.ring))
	for i := len(r.ring) - 1; i >= 0; i-- {
		report := &r.ring[(r.next+i)%len(r.ring)]
		s := RejectionSample{
			At: report.At.UTC(), Route: report.Route, Result: string(report.Result), Status: report.Status,
			Rejection: string(report.Rejection), Error: string(report.Error), Detail: report.Detail,
		}
		if report.Remote.IsValid() {
			s.Remote = report.Remote.String()
		}
		out = append(out, s)
	}
	return out
}
