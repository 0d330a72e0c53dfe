package pglock

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/recordsort"
)

const (
	// keysPerQuery limits the number of row keys in one statement.
	keysPerQuery = 500
	// A row's opened_at is set when its transaction starts, but the row is invisible until
	// the commit, so a search for new rows can miss it. Each search in refreshRunning
	// therefore overlaps the previous one by promptCommit. To catch slower commits, it also
	// searches each period a second time, after slowCommit has passed.
	promptCommit, slowCommit = 5 * time.Second, time.Minute
	// rescanInterval is the time between scans of the whole table for running claims. These
	// scans find claims that committed too slowly for refreshRunning's search of recent
	// rows.
	rescanInterval = time.Hour
	// A scan of the table for running claims reads scanStep rows per statement. Each call to
	// refreshRunning continues the scan for up to scanTime.
	scanStep, scanTime = 2000, time.Second

	// A renewal updates opened_at once it is older than reopenAfter. Leases last at most ten
	// minutes, so every claim with a valid lease has an opened_at within recentWindow.
	reopenAfter, recentWindow = `interval '5 minutes'`, `interval '20 minutes'`
)

// A runningSet caches the sorted keys of the running claims in a namespace, because the
// state column has no index.
//
// A refresh rechecks the cached keys and uses the opened_at index to add claims that have
// started since the previous refresh. No other row can be running, because starting an
// attempt updates opened_at. At startup and after a long gap, older rows are scanned in
// steps, in order of opened_at.
type runningSet struct {
	rowKeys    []rowKey
	refreshed  time.Time // server time of the last refresh; zero before the first
	scanned    time.Time // rows opened after this may be missing; zero when the scan is complete
	rescanned  time.Time // position of the periodic rescan, which callers do not wait for
	nextRescan time.Time // on the local clock
}

// listRunning returns the running claims that match f.
func (s *Store) listRunning(ctx context.Context, f *lock.Filter, after lock.Cursor, limit int) (records []lock.Record, err error) {
	s.mu.Lock()
	o := s.running[f.Namespace]
	s.mu.Unlock()
	// Refresh for the first page only. Later pages reuse the cached keys.
	for look := after == (lock.Cursor{}) || o.refreshed.IsZero(); look || !o.scanned.IsZero() && !f.Partial; look = false {
		err := s.read(ctx, "list", func(c *pgx.Conn) error { return s.refreshRunning(ctx, c, f.Namespace, &o) })
		s.mu.Lock()
		s.running[f.Namespace] = o
		s.mu.Unlock()
		if err != nil {
			return nil, err
		}
	}
	rowKeys := o.rowKeys
	if after != (lock.Cursor{}) {
		start := rowKeyOf(after)
		rowKeys = rowKeys[indexAfter(rowKeys, start):]
	}
	for chunk := range slices.Chunk(rowKeys, keysPerQuery) {
		found, err := s.listAll(ctx, s.listQuery(f, after, chunk, limit))
		if err != nil {
			return nil, err
		}
		records = append(records, found...)
		if f.Newest {
			records = recordsort.Newest(records, limit)
		} else if len(records) >= limit {
			return records[:limit], nil
		}
	}
	return records, nil
}

// indexAfter returns the index of the first key that sorts after start.
func indexAfter(rowKeys []rowKey, start rowKey) int {
	i, found := slices.BinarySearchFunc(rowKeys, start, rowKey.compare)
	if found {
		i++
	}
	return i
}

// refreshRunning updates the cached keys of running claims in o: it adds claims that have
// started and removes those that have ended. It also continues any unfinished scan of older
// rows, whose progress is kept even after an error.
func (s *Store) refreshRunning(ctx context.Context, c *pgx.Conn, namespace string, o *runningSet) error {
	var micro int64
	if err := c.QueryRow(ctx, `SELECT `+micros("now()")).Scan(&micro); err != nil {
		return err
	}
	now := time.UnixMicro(micro)
	if o.nextRescan.IsZero() {
		o.scanned, o.nextRescan = time.Unix(0, 0), time.Now().Add(rescanInterval)
	} else if time.Now().After(o.nextRescan) && o.rescanned.IsZero() {
		o.rescanned, o.nextRescan = time.Unix(0, 0), time.Now().Add(rescanInterval)
	}
	if lately := now.Add(-slowCommit); o.refreshed.Before(lately) {
		if from := o.refreshed.Add(-slowCommit); !o.refreshed.IsZero() && (o.scanned.IsZero() || from.Before(o.scanned)) {
			o.scanned = from
		}
		o.refreshed = lately
	}
	if err := s.continueScan(ctx, c, namespace, o); err != nil {
		return err
	}
	var rowKeys []rowKey
	if err := addRunning(ctx, c, &rowKeys, s.openedBetween(namespace, o.refreshed, now)); err != nil {
		return err
	}
	for chunk := range slices.Chunk(o.rowKeys, keysPerQuery) {
		if err := addRunning(ctx, c, &rowKeys, s.selectFrom(selectKeys, namespace, chunk)); err != nil {
			return err
		}
	}
	o.rowKeys, o.refreshed = inOrder(rowKeys), now
	return nil
}

// continueScan searches older rows for running claims and adds their keys to o. It first
// finishes the scan that listings wait for (o.scanned), and then the hourly one
// (o.rescanned). It stops after scanTime, or after a quarter of ctx's remaining time if that
// is shorter.
func (s *Store) continueScan(ctx context.Context, c *pgx.Conn, namespace string, o *runningSet) error {
	start, limit := time.Now(), scanTime
	if end, bounded := ctx.Deadline(); bounded {
		limit = min(limit, time.Until(end)/4)
	}
	var found []rowKey
	defer func() { o.rowKeys = inOrder(append(found, o.rowKeys...)) }() // copy, because other goroutines read the old slice
	for time.Since(start) < limit {
		at := &o.scanned
		if at.IsZero() {
			at = &o.rescanned
		}
		if at.IsZero() {
			break
		}
		q, next := s.selectOpened(namespace), time.Time{}
		q.Add(`opened_at > ? AND opened_at <= `, *at)
		switch until, err := s.openedNth(ctx, c, "opened_at > $1", *at, scanStep); {
		case errors.Is(err, pgx.ErrNoRows):
			q.Add(`'infinity'`)
		case err != nil:
			return err
		default:
			next = time.UnixMicro(until)
			q.Add(`?`, next)
		}
		if err := addRunning(ctx, c, &found, q); err != nil {
			return err
		}
		*at = next
	}
	return nil
}

func inOrder(rowKeys []rowKey) []rowKey {
	slices.SortFunc(rowKeys, rowKey.compare)
	return slices.CompactFunc(rowKeys, func(a, b rowKey) bool { return a.compare(b) == 0 })
}

const selectKeys = `SELECT scope, digest`

// selectOpened starts a query that uses the opened_at index. The caller appends the
// condition on opened_at.
func (s *Store) selectOpened(namespace string) *columns.Query {
	q := &columns.Query{Number: parameter}
	q.Add(selectKeys+` FROM `+s.sql.claims+` WHERE `+unindexedNamespace+` = ? AND `, namespace)
	return q
}

// openedBetween builds a query for the claims that may have committed since the previous
// search, which ran at the time last. It includes rows with an earlier opened_at, because
// that column is set before the commit (see promptCommit).
func (s *Store) openedBetween(namespace string, last, now time.Time) *columns.Query {
	q := s.selectOpened(namespace)
	q.Add(`(opened_at BETWEEN ? AND 'infinity' OR opened_at BETWEEN ? AND ?)`,
		last.Add(-promptCommit), last.Add(-slowCommit), now.Add(-slowCommit))
	return q
}

// addRunning restricts q to running claims, runs it, and appends their keys to *to.
func addRunning(ctx context.Context, c *pgx.Conn, to *[]rowKey, q *columns.Query) error {
	q.Add(` AND state = 1`)
	rows, err := queryUnprepared(ctx, c, q)
	if err != nil {
		return err
	}
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (p rowKey, err error) {
		err = row.Scan(&p.scope, &p.digest)
		return p, err
	})
	*to = append(*to, found...)
	return err
}
