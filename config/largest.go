package config

import "oncegate/internal/strictyaml"

// MaxStoredBytes returns the largest amount of request and response data that one claim can
// store. It allows for a request even with store_requests: none, because a request is still
// stored if its outcome becomes unknown.
func (c *Config) MaxStoredBytes() (largest int64) {
	for _, r := range c.RoutesAndQueues() {
		if r.Mode != ModeEnforce {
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

// The size limits for one record, in bytes. Those of MySQL and Redis are server defaults.
const (
	mysqlPacket   = 16 << 20
	postgresValue = 1<<30 - 1
	sqliteRow     = 1_000_000_000
	redisBulk     = 512 << 20
)

// checkLargest warns if the largest allowed event may not fit in the store.
func (l *loader) checkLargest(c *Config) {
	largest := c.MaxStoredBytes()
	size := func(n int64) string { return readable(strictyaml.Size(n)) }
	const prefix = "max_body and max_stored_response allow records of %s, which may not fit: "
	switch need := 2*largest + 4<<20; {
	case c.Store.Kind == "mysql" && largest > 6<<20 && need > mysqlPacket:
		l.warn("store", prefix+"set the server's max_allowed_packet to at least %d (MariaDB's default is 16 MiB), and verify it with `oncegate doctor`", size(largest), min(need, 1<<30))
	case c.Store.Kind == "postgres" && largest+1<<20 > postgresValue:
		l.warn("store", prefix+"PostgreSQL's limit is just under 1 GiB", size(largest))
	case c.Store.Kind == "sqlite" && largest+1<<20 > sqliteRow:
		l.warn("store", prefix+"SQLite's limit is 1,000,000,000 bytes", size(largest))
	case c.Store.Kind == "redis" && largest+1<<20 > redisBulk:
		l.warn("store", prefix+"Redis's limit is 512 MiB unless you raise proto-max-bulk-len", size(largest))
	}
}
