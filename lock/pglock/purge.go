package pglock

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
)

// A purge tracks one pass through the table in search of a namespace's expired records. A
// pass visits rows in order of opened_at, and each call to Purge continues it by one step.
type purge struct {
	// at is the opened_at value where the previous step stopped. past is true if all rows
	// with exactly that value have been examined.
	at       time.Time
	past     bool
	took     time.Duration // time spent on this pass so far
	kept     int           // approximate number of rows examined and not deleted
	nextPass time.Time     // earliest start of the next pass, on the local clock
}

const (
	// After a complete pass through the table, Purge pauses for at least pauseFactor times
	// as long as the pass took.
	pauseFactor = 20
	// Between passes through the table, Purge pauses for at least pausePerRow for each row
	// that it examined and kept, up to maxPause. Scanning a large table slows down commits
	// and usually deletes little.
	pausePerRow, maxPause = 10 * time.Millisecond, 5 * time.Minute
)

// pause returns the time to wait before the next pass.
func (p *purge) pause() time.Duration {
	return max(pauseFactor*p.took, min(time.Duration(p.kept)*pausePerRow, maxPause))
}

// Purge implements lock.Catalog. An index on expires_at would slow down every settle, so
// Purge scans in order of opened_at, which is close to the physical order. Each call is a
// short transaction that skips locked rows. After a complete pass, calls do nothing for a
// while, so that a large table is not scanned continuously.
func (s *Store) Purge(ctx context.Context, namespace string, limit int) (lock.PurgeResult, error) {
	start := time.Now()
	s.mu.Lock()
	p := s.purges[namespace]
	s.mu.Unlock()
	if start.Before(p.nextPass) {
		return lock.PurgeResult{}, nil
	}
	next := p
	var removed int
	var end bool
	err := s.write(ctx, "purge", func(c *pgx.Conn) (err error) {
		next = p
		removed, end, err = s.purgeStep(ctx, c, namespace, &next, limit)
		return err
	})
	if err != nil {
		return lock.PurgeResult{}, err
	}
	next.took += time.Since(start)
	if end {
		next = purge{nextPass: time.Now().Add(next.pause())}
	} else {
		next.kept += limit - removed
	}
	s.mu.Lock()
	s.purges[namespace] = next
	s.mu.Unlock()
	return lock.PurgeResult{Removed: removed, More: !end}, nil
}

// purgeStep examines the next limit rows, plus any with the same opened_at as the last of
// them. It deletes up to limit expired rows, advances p, and reports whether it reached the
// end of the table.
func (s *Store) purgeStep(ctx context.Context, c *pgx.Conn, namespace string, p *purge, limit int) (removed int, end bool, err error) {
	from := "opened_at >= $1"
	if p.past {
		from = "opened_at > $1"
	}
	// Neither of the next two statements is prepared, because the server could keep using a
	// plan that it chose while the table was small.
	until, err := s.openedNth(ctx, c, from, p.at, limit)
	end = errors.Is(err, pgx.ErrNoRows)
	if err != nil && !end {
		return 0, false, err
	}
	args := []any{pgx.QueryExecModeExec, p.at, namespace, int64(limit)}
	if !end {
		from, args = from+" AND opened_at <= $4", append(args, time.UnixMicro(until))
	}
	// Use a materialized CTE. A subquery could be evaluated again for each row and select
	// different rows.
	rows, err := c.Query(ctx, `WITH gone AS MATERIALIZED (
			SELECT namespace, scope, digest FROM `+s.sql.claims+`
			WHERE `+from+` AND `+unindexedNamespace+` = $2 AND `+pastRetention+`
			ORDER BY opened_at LIMIT $3::int8 FOR UPDATE SKIP LOCKED)
		DELETE FROM `+s.sql.claims+` c USING gone
		WHERE c.namespace = gone.namespace AND c.scope = gone.scope AND c.digest = gone.digest
		RETURNING `+micros("c.opened_at"), args...)
	if err != nil {
		return 0, false, err
	}
	var opened, last int64
	if _, err := pgx.ForEachRow(rows, []any{&opened}, func() error {
		removed, last = removed+1, max(last, opened)
		return nil
	}); err != nil {
		return 0, false, err
	}
	if removed == limit {
		p.at, p.past = time.UnixMicro(last), false
		return removed, false, nil
	}
	p.at, p.past = time.UnixMicro(until), true
	return removed, end, nil
}

// openedNth returns the opened_at value, in Unix microseconds, of the nth row that matches
// the condition from. It returns pgx.ErrNoRows if fewer rows match.
func (s *Store) openedNth(ctx context.Context, c *pgx.Conn, from string, at time.Time, n int) (opened int64, err error) {
	err = c.QueryRow(ctx, `SELECT `+micros("opened_at")+` FROM `+s.sql.claims+` WHERE `+from+` ORDER BY opened_at OFFSET $2::int8 LIMIT 1`,
		pgx.QueryExecModeExec, at, int64(n-1)).Scan(&opened)
	return opened, err
}
