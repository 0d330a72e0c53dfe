// Package admin implements the queries and decisions available to operators. The command
// line, the HTTP API (package api), the web interface (package dashboard) and the health
// checks (package doctor) all use a [Service] for them.
//
//	service := &admin.Service{Store: store, Catalog: store, Evidence: evidence, Namespace: "shop", Scopes: scopes}
//	page, err := service.Find(ctx, admin.Query{Tag: "order=4471"})
//	history, err := service.Show(ctx, page.Claims[0].Scope, page.Claims[0].Digest, false)
//
// Everything that goes in and out is a plain value with JSON names: the same in
// the API, with --json, and in this package. Moments are counted back by this
// host's clock from the ages that the store's clock gave. The comments on their fields are
// the descriptions in the API's openapi.json.
//
// # Deciding
//
// A decision names, for each claim, the version that was shown. If the claim has
// changed since, nothing is changed, and that is told. Who decided and why is
// kept in the claim, in its evidence, and in the log.
package admin

import (
	"context"
	"errors"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

// A Service serves operators' requests. Its fields do not change; its methods may be called
// concurrently.
type Service struct {
	Store    lock.Store
	Catalog  lock.Catalog
	Evidence deliverylog.Store // nil: none is kept
	// Namespace is the one that all this is about.
	Namespace string
	// Scopes returns the scopes there are.
	Scopes func() []Scope
	// Config returns the configuration that stands. Nil: there are no routes.
	Config func() *config.Config
	// Self describes this replica, and Fit says whether it uses its store. Both are nil
	// where the service is a command's.
	Self func() fleet.Replica
	Fit  func() bool
	// Hours, if not nil, reads the fleet's counts with this replica's latest.
	Hours func(ctx context.Context, from, to time.Time) ([]fleet.Hour, error)
	// Counted, if not nil, returns the inbox's last count, from memory.
	Counted func() lock.Backlogs
	// Rerun forwards a kept request as the scope's next attempt. Nil where nobody
	// here can; then VerbRerun is refused.
	Rerun func(ctx context.Context, scope string, request []byte) (Run, error)
	// Forwardable returns the events that a request carries, or says why Rerun could
	// not forward it as the one with this key.
	Forwardable func(key lock.Key, request []byte) ([]lock.Key, error)
	// Decided, if not nil, is told of each decision that was written.
	Decided func(decision.Verb, Decision, Outcome)
	// Controlled, if not nil, is told of each Control that was written.
	Controlled func(scope string, c Control, evidenceErr error)
	// Switched, if not nil, is told of each switch that was written, and why evidence of it
	// was not, if so.
	Switched func(ctx context.Context, route, who string, s Switch, evidenceErr error)
}

// A Scope is what claims are kept under.
type Scope struct {
	Name string
	// Retention is how long a settled claim is kept, RetryWindow how long its sender
	// goes on sending.
	Retention, RetryWindow time.Duration
	// Guarded: its events may have second keys.
	Guarded bool
	// Tags are the names of its events' tags.
	Tags []string
	// OnUnknown and Attempts are its policy; see lock.Policy.
	OnUnknown lock.UnknownPolicy
	Attempts  int

	// orphaned: the configuration has it no more, and nothing comes to its claims.
	orphaned bool
}

// A Run is how a rerun went.
type Run struct {
	Result  string `json:"result"`  // the result word
	Attempt int    `json:"attempt"` // the attempt's number
	Status  int    `json:"status"`  // what a sender would have been answered
}

var (
	// ErrQuery says that a question or a decision is not well formed.
	ErrQuery = errors.New("not well formed")
	// ErrNotFound says that there is no such claim.
	ErrNotFound = errors.New("no such claim")
	// ErrNoRequest says that a claim has no request that can be shown.
	ErrNoRequest = errors.New("the request can't be shown")
	// ErrNoForwarding says that only a running oncegate can forward a request.
	ErrNoForwarding = errors.New("only a running oncegate can forward a request; give --admin URL")
)

// scope returns the scope called name; a zero one where the configuration knows
// none, whose claims can still be decided on.
func (svc *Service) scope(name string) Scope {
	for _, s := range svc.Scopes() {
		if s.Name == name {
			return s
		}
	}
	return Scope{Name: name, orphaned: true}
}

// read reads the claims that an operator names.
func (svc *Service) read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	for _, key := range keys {
		if lock.Internal(key.Scope) || !plainText(key.Scope) {
			return nil, ErrNotFound
		}
	}
	return svc.Store.Read(ctx, keys)
}
