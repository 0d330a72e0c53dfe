package config

import "time"

// checkLease rejects a lease that can expire while it is being renewed. A renewal starts after
// a third of the lease, and can take as long as store_timeout.
func (l *loader) checkLease(c *Config, field string, lease time.Duration) {
	if shortest := c.StoreTimeout * 3 / 2; lease < shortest {
		l.errorf(field, "%s is too short to be renewed when the store is slow; raise it to at least %s, or lower store_timeout (%s)",
			readable(lease), readable(shortest), readable(c.StoreTimeout))
	}
}
