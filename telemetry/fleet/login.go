package fleet

import (
	"context"
	"time"
)

const (
	revokedKind = "revoked/"
	ticketKind  = "ticket/"
)

type revocation bool

func (r *revocation) raise() { *r = true }

// Revoke revokes an ID on all replicas for the given duration.
func (r Registry) Revoke(ctx context.Context, id string, ttl time.Duration) error {
	return update(ctx, r, revokedKind+id, ttl, func(revoked *revocation) bool {
		changed := !bool(*revoked)
		*revoked = true
		return changed
	})
}

// Revoked reports whether an ID has been revoked.
func (r Registry) Revoked(ctx context.Context, id string) (bool, error) {
	documents, err := read[revocation](ctx, r, revokedKind, id)
	return err == nil && bool(documents[0].Value), err
}

// AddTicket lets TakeTicket succeed once for a new ID, within the given duration.
func (r Registry) AddTicket(ctx context.Context, id string, ttl time.Duration) error {
	return put(ctx, r, ticketKind+id, ttl, true)
}

// TakeTicket uses up a ticket. Among all replicas, at most one call for an ID reports true. After
// an error, the ticket may have been used up.
func (r Registry) TakeTicket(ctx context.Context, id string) (taken bool, err error) {
	err = update(ctx, r, ticketKind+id, time.Minute, func(unused *bool) bool {
		taken = *unused
		*unused = false
		return taken
	})
	return taken && err == nil, err
}
