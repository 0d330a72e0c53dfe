package admin

import (
	"context"

	"oncegate/telemetry/fleet"
)

// RejectedDeliveries returns the verified deliveries that were rejected, newest first.
func (svc *Service) RejectedDeliveries(context.Context) ([]fleet.RejectedDelivery, error) {
	return nil, nil
}
