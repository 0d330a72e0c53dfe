package server

import (
	"context"
	"time"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/internal/sleep"
)

// abandonedInterval is how often a replica looks again for an abandoned SQLite store, after it
// has found one or could not tell.
const abandonedInterval = 15 * time.Second

// watchAbandoned reports a SQLite store whose events were left behind when the store was changed.
// It returns when there is no such store, or when ctx is done.
func (s *service) watchAbandoned(ctx context.Context, c *config.Config) {
	if c.Disabled.Store != nil {
		return
	}
	for {
		found, err := stores.FindAbandoned(ctx, c, s.store)
		switch {
		case err != nil:
			s.log.Debug("could not check for an abandoned SQLite store", "error", err)
		case found == nil:
			s.abandoned.Store(nil)
			return
		case s.abandoned.Swap(found) == nil:
			s.log.Error("SQLite store was abandoned", "reason", found.Reason, "next_step", found.NextStep)
		}
		if !sleep.For(ctx, abandonedInterval) {
			return
		}
	}
}
