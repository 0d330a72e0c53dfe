package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"oncegate/engine/storedrequest"
	"oncegate/lock"
)

// A Request is a kept request without its credentials and signatures.
type Request struct {
	Method string      `json:"method"`         // its method
	Target string      `json:"target"`         // its path and query
	Host   string      `json:"host"`           // its Host header
	Header []HeaderRow `json:"header"`         // its other header lines, by name
	Body   []byte      `json:"body,omitempty"` // its body, unless the route keeps headers alone
}

// Request returns the request that an event's claim keeps. Its error is ErrNoRequest, with
// the reason, or the store's.
func (svc *Service) Request(ctx context.Context, scope string, digest lock.Digest) (*Request, error) {
	records, err := svc.read(ctx, []lock.Key{{Namespace: svc.Namespace, Scope: scope, Digest: digest}})
	if err != nil {
		return nil, err
	}
	if records[0].Request == nil {
		return nil, fmt.Errorf("%w: it was not kept, or was erased; record: full on the route keeps every request", ErrNoRequest)
	}
	kept, err := lock.Unseal(records[0].Request)
	if err != nil {
		return nil, fmt.Errorf("%w: the encryption key that it was stored under is missing", ErrNoRequest)
	}
	shown, err := storedrequest.Redacted(svc.routesOf(scope), kept)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoRequest, err)
	}
	r := &Request{Method: shown.Method, Target: shown.Target, Host: shown.Host, Header: []HeaderRow{}, Body: shown.Body}
	for _, name := range slices.Sorted(maps.Keys(shown.Header)) {
		for _, value := range shown.Header[name] {
			r.Header = append(r.Header, HeaderRow{name, value})
		}
	}
	return r, nil
}
