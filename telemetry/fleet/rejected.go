package fleet

import (
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// A RejectedDelivery is a verified delivery that was rejected or failed, and that no claim accounts
// for. Repeated deliveries of one event share an entry.
type RejectedDelivery struct {
	Route    string    `json:"route"`              // the route's name
	Key      string    `json:"key,omitempty"`      // the event key, if one was found
	Type     string    `json:"type,omitempty"`     // the event's type, if known
	Payload  string    `json:"payload"`            // the SHA-256 of the body, in hex
	First    time.Time `json:"first"`              // when the event was first rejected
	Last     time.Time `json:"last"`               // when the event was last rejected
	Count    int       `json:"count"`              // how often the event was rejected
	Result   string    `json:"result"`             // the Oncegate-Result value
	Status   int       `json:"status"`             // the HTTP status returned to the sender
	Detail   string    `json:"detail,omitempty"`   // the error message
	Observed bool      `json:"observed,omitempty"` // the delivery reached the app, but enforce mode would have rejected it
	Crashed  bool      `json:"crashed,omitempty"`  // the app's 2xx showed a fatal error of PHP, so the sender does not retry
}

// Limits on each route's list of rejected deliveries.
const (
	MaxRejected       = 100
	RejectedRetention = 7 * 24 * time.Hour
)

// Forwarded reports whether oncegate tried to send the delivery to the app.
func (d RejectedDelivery) Forwarded() bool {
	result := outcome.Result(d.Result)
	return !result.Rejected() && result != outcome.Busy
}

// Permanent reports whether retries will be rejected until a person changes the configuration.
func (d RejectedDelivery) Permanent() bool {
	switch outcome.Result(d.Result) {
	case outcome.Unverified, outcome.Unkeyed, outcome.Malformed, outcome.Mismatch:
		return true
	}
	return false
}

// Deliveries returns the number of deliveries in all, which can be several for one event.
func Deliveries(all []RejectedDelivery) (n int) {
	for i := range all {
		n += all[i].Count
	}
	return n
}

// addRejected appends d to s.Rejected, merging it with any earlier entry for the same event.
// If the list then exceeds MaxRejected, one entry is dropped.
func (s *Signals) addRejected(d RejectedDelivery) {
	same := func(e RejectedDelivery) bool {
		if d.Key == "" {
			return e.Key == "" && e.Payload == d.Payload
		}
		return e.Key == d.Key
	}
	if i := slices.IndexFunc(s.Rejected, same); i >= 0 {
		earlier := s.Rejected[i]
		d.First = earlier.First
		d.Last = later(earlier.Last, d.Last)
		d.Count = earlier.Count + d.Count
		s.Rejected = slices.Delete(s.Rejected, i, i+1)
	}
	s.Rejected = append(s.Rejected, d)
	if len(s.Rejected) > MaxRejected {
		// The list is full. Drop the oldest temporary rejection, because the provider's retry
		// of that event will probably succeed. If there is none, drop the oldest entry.
		i := max(0, slices.IndexFunc(s.Rejected, func(d RejectedDelivery) bool { return !d.Permanent() }))
		s.Rejected = slices.Delete(s.Rejected, i, i+1)
	}
}

// An acceptance identifies a verified delivery that was not rejected.
type acceptance struct {
	at      time.Time
	key     string
	payload lock.Digest
}

// pruneRejected removes the entries of s.Rejected that are older than RejectedRetention, or
// whose event has a later delivery in accepted. It reports whether it removed any.
func (s *Signals) pruneRejected(accepted []acceptance) bool {
	before := len(s.Rejected)
	if before == 0 {
		return false
	}
	byKey, byPayload := map[string]time.Time{}, map[string]time.Time{}
	for _, a := range accepted {
		byKey[outcome.Cut(a.key)], byPayload[a.payload.String()] = a.at, a.at
	}
	s.Rejected = slices.DeleteFunc(s.Rejected, func(d RejectedDelivery) bool {
		acceptedAt := byPayload[d.Payload]
		if d.Key != "" {
			acceptedAt = byKey[d.Key]
		}
		return acceptedAt.After(d.Last) || time.Since(d.Last) > RejectedRetention
	})
	return len(s.Rejected) < before
}
