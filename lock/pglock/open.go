package pglock

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/order"
)

const (
	// openChunk is how many places one statement asks about.
	openChunk = 500
	// A transaction's moment is when it began. What it opened is found by the next look
	// if it took less than promptCommit, and if less than slowCommit when it is that old.
	promptCommit, slowCommit = 5 * time.Second, time.Minute
	// openAnew is how often all are looked for again, whatever was missed.
	openAnew = time.Hour
	// mostOpen bounds what is remembered. Beyond it, nothing is.
	mostOpen = 200_000

	// A renewal moves opened_at on when that is reopenAfter old, so what is running on a
	// lease, of ten minutes at most, was opened within recently.
	reopenAfter, recently = `interval '5 minutes'`, `interval '20 minutes'`
)

// An openSet holds the places in a namespace that were running when they
// were last looked at, in order. What came to be so since a moment of the
// server's clock is found by an index, and looked at next time; all other
// records have come to rest for good, but for what is opened anew, which has
// a new moment.
type openSet struct {
	places []place
	looked time.Time // by the server's clock; zero: nothing is known
	anew   time.Time // when to forget all this, by our own clock
}

// listOpen lists what f selects among what is running.
func (s *Store) listOpen(ctx context.Context, f *lock.Filter, after lock.Cursor, limit int) (records []lock.Record, err error) {
	s.mu.Lock()
	o := s.opens[f.Namespace]
	s.mu.Unlock()
	// The later pages of a listing go by what its first page found.
	if after == (lock.Cursor{}) || o.looked.IsZero() {
		if o, err = s.lookForOpen(ctx, f.Namespace, o); err != nil {
			return nil, err
		}
		s.mu.Lock()
		s.opens[f.Namespace] = o
		s.mu.Unlock()
	}
	places := o.places
	if after != (lock.Cursor{}) {
		start := placeOf(after)
		places = places[first(places, start):]
	}
	for chunk := range slices.Chunk(places, openChunk) {
		found, err := s.listAll(ctx, s.listQuery(f, after, chunk, limit))
		if err != nil {
			return nil, err
		}
		if records = append(records, found...); f.Newest {
			records = order.Newest(records, limit)
		} else if len(records) >= limit {
			return records[:limit], nil
		}
	}
	return records, nil
}

// first is the index of the first of the places after start.
func first(places []place, start place) int {
	i, found := slices.BinarySearchFunc(places, start, place.compare)
	if found {
		i++
	}
	return i
}

// lookForOpen returns what is open now, knowing what was.
func (s *Store) lookForOpen(ctx context.Context, namespace string, known openSet) (openSet, error) {
	if time.Now().After(known.anew) || len(known.places) > mostOpen {
		known = openSet{anew: time.Now().Add(openAnew)}
	}
	next := openSet{anew: known.anew}
	err := s.read(ctx, "list", func(c *pgx.Conn) error {
		next.places = nil
		var now int64
		if err := c.QueryRow(ctx, `SELECT `+micros("now()")).Scan(&now); err != nil {
			return err
		}
		next.looked = time.UnixMicro(now)
		if err := addRunning(ctx, c, &next.places, s.openedBetween(namespace, known.looked, next.looked)); err != nil {
			return err
		}
		for chunk := range slices.Chunk(known.places, openChunk) {
			if err := addRunning(ctx, c, &next.places, s.selectOf(selectPlaces, namespace, chunk)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return openSet{}, err
	}
	slices.SortFunc(next.places, place.compare)
	next.places = slices.CompactFunc(next.places, func(a, b place) bool { return a.compare(b) == 0 })
	return next, nil
}

const selectPlaces = `SELECT scope, digest`

// openedBetween selects what may have been opened between two looks; before the first, all.
func (s *Store) openedBetween(namespace string, last, now time.Time) *columns.Query {
	if last.IsZero() {
		return s.selectOf(selectPlaces, namespace, nil)
	}
	q := &columns.Query{Number: parameter}
	q.Add(selectPlaces+` FROM `+s.sql.claims+` WHERE `+unindexedNamespace+` = ?
		AND (opened_at BETWEEN ? AND 'infinity' OR opened_at BETWEEN ? AND ?)`,
		namespace, last.Add(-promptCommit), last.Add(-slowCommit), now.Add(-slowCommit))
	return q
}

// addRunning adds the places that q selects, of what is running.
func addRunning(ctx context.Context, c *pgx.Conn, to *[]place, q *columns.Query) error {
	q.Add(` AND state = 1`)
	rows, err := plannedAnew(ctx, c, q)
	if err != nil {
		return err
	}
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (p place, err error) {
		err = row.Scan(&p.scope, &p.digest)
		return p, err
	})
	*to = append(*to, found...)
	return err
}
