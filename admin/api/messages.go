package api

import (
	"time"

	"oncegate/admin"
	"oncegate/telemetry/deliverylog"
)

// Events is what is known of the events that a key stands for.
type Events struct {
	Events []*admin.History `json:"events"` // one for each scope that knows the key
}

// Refusals are the deliveries that were turned away, or would have been.
type Refusals struct {
	Groups     []admin.Refusal             `json:"groups"`                // those of the last day on all replicas, the commonest first
	StoreError string                      `json:"store_error,omitempty"` // why there are no groups
	Refused    []deliverylog.RefusalSample `json:"refused"`               // this replica's last 256 that left no evidence, the newest first
}

// Outcomes are what came of a decision.
type Outcomes struct {
	Outcomes []admin.Outcome `json:"outcomes"` // for each claim, in the decision's order
}

// Decisions are what operators have decided.
type Decisions struct {
	Decisions []admin.LogEntry `json:"decisions"` // the newest first
}

// Routes are the routes there are.
type Routes struct {
	Routes []admin.Route    `json:"routes"`           // in the configuration's order
	Scopes []admin.JobScope `json:"scopes,omitempty"` // those of the claims API
}

// An Identity says whose a token is.
type Identity struct {
	Name      string `json:"name"`               // the token's name, which stands beside its decisions
	ReadOnly  bool   `json:"read_only"`          // it may look, and decide nothing
	Namespace string `json:"namespace"`          // whose claims it sees
	PageURL   string `json:"page_url,omitempty"` // where people open the page, if admin_url says
}

// A Mark says that somebody is looking into an event, or no longer.
type Mark struct {
	Taken bool   `json:"taken"`         // false takes the mark away
	Who   string `json:"who,omitempty"` // a name to stand beside the token's
}

// A Capture is a request that somebody has kept.
type Capture struct {
	Request string `json:"request"` // as raw HTTP, a curl command or a HAR file
}

// A LoginRequest asks for a way into the page.
type LoginRequest struct {
	Who string `json:"who,omitempty"` // a name to stand beside the token's
}

// A Login leads into the page, once, with the rights of the token that asked for it.
type Login struct {
	Path    string    `json:"path"`    // what a browser has to open on this listener
	Expires time.Time `json:"expires"` // until when it can
}

// A Problem is a refusal (RFC 9457).
type Problem struct {
	Type   string `json:"type"`   // always about:blank
	Title  string `json:"title"`  // the status in words
	Status int    `json:"status"` // the HTTP status
	Detail string `json:"detail"` // what happened, for a person
	Code   string `json:"code"`   // the same for a program
}
