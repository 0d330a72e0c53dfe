package config

import "oncegate/internal/strictyaml"

// LargestKept is how many bytes of a request and an answer one record can come to
// keep. On every route a claim that becomes unknown keeps its request.
func (c *Config) LargestKept() (largest int64) {
	for _, r := range c.RoutesAndQueues() {
		if r.Mode != ModeEnforce {
			continue
		}
		kept := max(r.MaxBody, r.MaxAnswer)
		if r.Record == RecordFull {
			kept = r.MaxBody + r.MaxAnswer
		}
		largest = max(largest, kept)
	}
	return largest
}

// What stores take for one record: by default, or ever.
const (
	mysqlPacket   = 16 << 20
	postgresValue = 1<<30 - 1
	sqliteRow     = 1_000_000_000
	redisBulk     = 512 << 20
)

// checkLargest warns of events that the store may not take.
func (l *loader) checkLargest(c *Config) {
	largest := c.LargestKept()
	size := func(n int64) string { return readable(strictyaml.Size(n)) }
	const says = "of events as large as max_body and max_answer allow (%s), request or answer could not be kept: "
	switch need := 2*largest + 4<<20; {
	case c.Store.Kind == "mysql" && largest > 6<<20 && need > mysqlPacket:
		l.warn("store", says+"the server's max_allowed_packet must be %d or more, and MariaDB's default is 16 MiB; doctor asks for it", size(largest), min(need, 1<<30))
	case c.Store.Kind == "postgres" && largest+1<<20 > postgresValue:
		l.warn("store", says+"PostgreSQL takes less than 1 GiB", size(largest))
	case c.Store.Kind == "sqlite" && largest+1<<20 > sqliteRow:
		l.warn("store", says+"SQLite takes 1,000,000,000 bytes", size(largest))
	case c.Store.Kind == "redis" && largest+1<<20 > redisBulk:
		l.warn("store", says+"Redis takes 512 MiB, unless its proto-max-bulk-len says otherwise", size(largest))
	}
}
