package proxy

import (
	"time"

	"oncegate/transport/forward"
	"oncegate/transport/inflight"
)

// SetTimes shortens how long a sender may take to send its body and read the response.
func (h *Handler) SetTimes(body, response time.Duration) {
	h.bodyTimeout, h.responseTimeout = body, response
}

// SetPageTime shortens how long a client may stall while it reads a page.
func (h *Handler) SetPageTime(d time.Duration) { h.pageTimeout = d }

// SetUploadTime shortens how long a client may stall while it sends a body to a page.
func (h *Handler) SetUploadTime(d time.Duration) { h.uploadTimeout = d }

// SetMaxUnauthenticated lowers the limit on requests that reach the app without a signature.
func (h *Handler) SetMaxUnauthenticated(n int64) {
	h.unauthenticated = inflight.NewClientLimiter(n, h.log, "too many unauthenticated requests")
}

// WrapApps wraps the app of every route.
func (h *Handler) WrapApps(wrap func(forward.App) forward.App) {
	for _, r := range h.table.Load().Routes.All() {
		r.App = wrap(r.App)
	}
}

// AwaitReports waits until every delivery has been reported.
func (h *Handler) AwaitReports() { h.deliveries.Wait() }

// MaxUnsignedPerHour is how many observed events without a signature are remembered.
const MaxUnsignedPerHour = maxUnsignedPerHour
