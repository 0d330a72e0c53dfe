//go:build integration

package bench

import (
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// slowDisk measures each store with 1 ms added to every fsync, as on a cloud volume.
func (c *comparison) slowDisk() {
	const delay = time.Millisecond
	add := func(name string, g *gate, store *testenv.Process) {
		c.fresh(name+", slow disk", g, store, 32)
		c.add(benchmark{name: "fresh, " + name + ", slow disk, 1 connection", gate: g, store: store, workload: func(t *testing.T, d time.Duration) sample {
			s := fresh(g.addr, kib).closed(1)(t, d/4)
			if fastest := quantile(s.delays, 0); fastest < 2*delay {
				t.Errorf("%s: an event took %v, which is too fast to have synced both its claim and its outcome", name, fastest)
			}
			return s
		}})
	}
	local, pg, redis := c.gate("sqlite", ""), testenv.Postgres(c.t), testenv.Redis(c.t)
	maria := testenv.MariaDB(c.t, "--innodb-flush-method=fsync")
	for _, p := range []*testenv.Process{local.Process, pg.Process, redis.Process, maria.Process} {
		p.SlowDisk(c.t, delay)
	}
	add("SQLite", local, nil)
	add("PostgreSQL", c.gate(pg.URL(pg.Database(c.t)), ""), pg.Process)
	add("Redis always", c.gate(redis.URL, ""), redis.Process)
	add("MariaDB", c.gate(maria.URL(maria.Database(c.t)), ""), maria.Process)
}
