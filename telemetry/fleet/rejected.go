package fleet

import "time"

// A RejectedDelivery is a delivery that had a valid signature, was rejected, and has not been
// accepted since. Repeated deliveries of one event share an entry.
type RejectedDelivery struct {
	Route    string    `json:"route"`              // the route's name
	Key      string    `json:"key,omitempty"`      // the event key, if one was found
	Payload  string    `json:"payload"`            // the SHA-256 of the body, in hex
	First    time.Time `json:"first"`              // when the event was first rejected
	Last     time.Time `json:"last"`               // when the event was last rejected
	Count    int       `json:"count"`              // how often the event was rejected
	Result   string    `json:"result"`             // the Oncegate-Result value
	Status   int       `json:"status"`             // the HTTP status returned to the sender
	Detail   string    `json:"detail,omitempty"`   // the error message
	Observed bool      `json:"observed,omitempty"` // the delivery reached the app, but enforce mode would have rejected it
}
