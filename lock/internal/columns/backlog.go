package columns

import (
	"strconv"
	"time"

	"oncegate/lock"
)

// Backlog is the start of the query that counts each scope's inbox events; ScanBacklog reads
// its rows. The driver appends the rest, beginning with a column for how many microseconds
// the earliest event is overdue. The accepted (6), unknown (4) and dead (7) states are
// counted with CASE, so that the query can group by scope alone and use an index.
const Backlog = `SELECT scope, count(*), count(CASE state WHEN 6 THEN 1 END), count(CASE state WHEN 4 THEN 1 END),
	count(CASE state WHEN 7 THEN 1 END), coalesce(sum(length(request)), 0), `

// ScanBacklog scans one row of a Backlog query into to.
func ScanBacklog(from interface{ Scan(...any) error }, to lock.Backlogs) error {
	var scope string
	var b lock.Backlog
	var overdue int64
	if err := from.Scan(&scope, &b.Events, &b.Accepted, &b.Unknown, &b.Dead, &b.Bytes, &overdue); err != nil {
		return err
	}
	b.Overdue = time.Duration(max(overdue, 0)) * time.Microsecond
	to[scope] = b
	return nil
}

// Due is the column list for the query of Catalog.Due. It is like [Plain], but selects NULL
// for a stored request that is larger than lock.MaxDueRequest.
var Due = Key + `, version, ` + small + `, response_body, CASE WHEN length(request) <= ` + strconv.Itoa(lock.MaxDueRequest) + ` THEN request END`
