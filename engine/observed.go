package engine

import (
	"oncegate/delivery"
	"oncegate/keyextract"
)

// RecordObserved records that the app has processed a verified delivery in observe mode, so
// that its events do not run again once the route is enforced. It does not wait for the store.
//
// The app's response was streamed to the sender and not kept. Duplicates therefore receive
// the acknowledgement that the inbox would send.
func (e *Engine) RecordObserved(r *Route, d *delivery.Delivery, v keyextract.Values) {
	req := r.claimRequest(d, v)
	req.Request = nil // do not keep the body in memory
	e.gate.RecordObserved(req, r.Inbox.Response)
}
