package proxy

import (
	"context"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/transport/inflight"
)

// A delivery starts in the limiter's Unread share, where it can be evicted to make space
// for another. Once it is authenticated, it reserves capacity in a share from which it
// cannot be evicted. Unauthenticated clients therefore cannot crowd out verified deliveries.

// trackCapacity lets the limiter evict the delivery. If verification may have to fetch
// keys, eviction also cancels the returned context.
func (x *exchange) trackCapacity(ctx context.Context) (context.Context, context.CancelFunc) {
	if v := x.route.Verifier; v == nil || v.Local() {
		x.slot.Bind(nil, x.w.Control, x.arrived)
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	x.slot.Bind(cancel, x.w.Control, x.arrived)
	return ctx, cancel
}

// releaseCapacity releases everything that the exchange is counted against.
func (x *exchange) releaseCapacity() {
	x.slot.Leave()
	if x.unauthenticated {
		x.h.unauthenticated.Leave()
	}
}

// countUnauthenticated counts the exchange among the unauthenticated clients until it
// ends. It returns false if there are too many.
func (x *exchange) countUnauthenticated(ctx context.Context) bool {
	x.unauthenticated = x.unauthenticated || x.h.unauthenticated.Enter(ctx)
	return x.unauthenticated
}

// unlessEvicted returns err, or ErrUnread if eviction is what caused the failure.
func (x *exchange) unlessEvicted(err error) error {
	if x.slot.Dropped() {
		return inflight.ErrUnread
	}
	return err
}

// reserve gives an authenticated delivery capacity from which other requests cannot evict
// it. If there is none it returns ErrOverload, but may still reserve capacity for forwarding
// without a claim.
func (x *exchange) reserve() error {
	signed := x.inspection.auth == authSignature
	share := inflight.Unsigned
	if signed {
		share = inflight.Verified
	}
	if x.slot.Move(share) {
		return nil
	}
	// The overflow share is the extra capacity for forwarding without a claim under
	// overload. If any route verifies signatures, only signed deliveries may use it.
	mayOverflow := signed || !x.table.Needs.Verified
	if x.route.OnOverload == config.FallbackForward && mayOverflow {
		x.slot.Move(inflight.Overflow)
	}
	return inflight.ErrOverload
}

// forgetParsed discards what has been parsed so far, and releases its memory.
func (x *exchange) forgetParsed() {
	*x.inspection.doc = *keyextract.Parse(x.request.Delivery)
	x.slot.Shrink(x.bodyBytes)
}

// releaseDocument releases the parsed body, unless it is needed to split a batch.
func (x *exchange) releaseDocument() {
	if x.inspection.err != nil || !x.route.SplitBatches {
		x.slot.Shrink(x.bodyBytes + int64(x.inspection.values.Size()))
		x.inspection.doc = nil
	}
}
