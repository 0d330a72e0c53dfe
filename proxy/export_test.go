package proxy

import (
	"time"

	"oncegate/transport/forward"
)

// SetTimes shortens how long a sender may take over its body and its answer.
func (h *Handler) SetTimes(body, answer time.Duration) { h.bodyTime, h.answerTime = body, answer }

// SetPageTime shortens how long a client may take nothing of a page.
func (h *Handler) SetPageTime(d time.Duration) { h.pageTime = d }

// SetConnections says how many connections the server has, and who can close one.
func (h *Handler) SetConnections(n int, relieve func() bool) { h.strangers.Admit(n, relieve) }

// Strangers returns how many strangers are at the app or on their way.
func (h *Handler) Strangers() int { return h.strangers.Len() }

// OnDisk returns how many bytes bodies hold on disk.
func (h *Handler) OnDisk() int64 { return h.disk.Held() }

// WrapApps puts something before the apps of all routes.
func (h *Handler) WrapApps(wrap func(forward.App) forward.App) {
	for _, r := range h.table.Load().routes.All() {
		r.app = wrap(r.app)
	}
}
