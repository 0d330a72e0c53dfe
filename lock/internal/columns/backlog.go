package columns

import (
	"strconv"
	"time"

	"oncegate/lock"
)

// Backlog is the start of a query for ScanBacklog. The driver appends how long the earliest
// event is overdue, in microseconds. The query groups only by scope, so that it can use an
// index.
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

// Due replaces Plain in the query for Catalog.Due. It omits large requests.
var Due = Key + `, version, ` + small + `, response_body, CASE WHEN length(request) <= ` + strconv.Itoa(lock.MaxDueRequest) + ` THEN request END`
