package dashboard

import (
	"context"

	"oncegate/admin"
)

const auditPageSize = 100

func (h *handler) audit(ctx context.Context, v *visit) (*view, error) {
	after := v.Form.Get("after")
	page, err := h.Service.Decisions(ctx, admin.AuditQuery{After: after, Limit: auditPageSize})
	// New entries appear only on the first page.
	return &view{Template: "audit", Title: "Audit log", Live: after == "", Data: struct {
		admin.AuditPage
		Older     bool
		Retention float64
	}{page, after != "", h.Service.Settings().DeliveryLogRetention.Seconds()}}, err
}
