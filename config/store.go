package config

// IsFile reports whether the store is a SQLite file on this host, and not a server.
func (s Store) IsFile() bool { return s.Kind == "sqlite" }

// MaxStoredBytes returns the largest amount of request and response data that one claim can
// store. It allows for a request even with store_requests: none, because a request is still
// stored if its outcome becomes unknown.
func (c *Config) MaxStoredBytes() (largest int64) {
	for _, r := range c.RoutesAndQueues() {
		if !r.Enforced() {
			continue
		}
		stored := max(r.MaxBody, r.MaxStoredResponse)
		if r.KeepsDoneRequests() {
			stored = r.MaxBody + r.MaxStoredResponse
		}
		largest = max(largest, stored)
	}
	return largest
}
