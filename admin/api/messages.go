package api

import (
	"time"

	"oncegate/admin"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

// Histories is the response to GET /v1/history.
type Histories struct {
	Histories []*admin.History `json:"histories"` // one history for each scope that has the key
}

// Rejections is the response to GET /v1/rejections.
type Rejections struct {
	Groups     []admin.Rejection             `json:"groups"`                // the last 24 hours on all replicas, most frequent first
	StoreError string                        `json:"store_error,omitempty"` // why the groups could not be read
	Rejected   []deliverylog.RejectionSample `json:"rejected"`              // this replica's last 256 rejections that are not in the delivery log, newest first
}

// RejectedDeliveries is the response to GET /v1/rejections/verified.
type RejectedDeliveries struct {
	Deliveries []fleet.RejectedDelivery `json:"deliveries"` // up to 100 per route from the last seven days, newest first
}

// Outcomes is the response to POST /v1/decisions.
type Outcomes struct {
	Outcomes []admin.Outcome `json:"outcomes"` // one outcome per event, in request order, followed by those of the siblings that ran too
}

// RetryProgress is one line of the response to POST /v1/retries.
type RetryProgress struct {
	admin.Progress
	Ended bool `json:"ended,omitempty"` // this is the last line, and every event has had its outcome
}

// Routes is the response to GET /v1/routes.
type Routes struct {
	Routes []admin.Route    `json:"routes"`           // the routes, in configuration order
	Scopes []admin.JobScope `json:"scopes,omitempty"` // the scopes of the claims API
}

// An Identity describes a token.
type Identity struct {
	Name         string `json:"name"`                    // the token's name, which appears in the audit log
	ReadOnly     bool   `json:"read_only"`               // whether the token is read-only
	Namespace    string `json:"namespace"`               // the namespace that the token gives access to
	DashboardURL string `json:"dashboard_url,omitempty"` // the value of admin_url, if it is set
}

// A LoginRequest asks for a dashboard login link.
type LoginRequest struct {
	Who string `json:"who,omitempty"` // the operator's name, shown after the token's name
}

// A Login is a single-use dashboard link. It grants the rights of the token that created it.
type Login struct {
	Path    string    `json:"path"`    // the path to open on the admin listener
	Expires time.Time `json:"expires"` // when the link expires
}

// A Problem is an error response (RFC 9457).
type Problem struct {
	Type   string `json:"type"`   // always about:blank
	Title  string `json:"title"`  // the HTTP status text
	Status int    `json:"status"` // the HTTP status
	Detail string `json:"detail"` // a human-readable explanation
	Code   string `json:"code"`   // a machine-readable error code
}
