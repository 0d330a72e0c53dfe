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
	// openChunk is how many places one statement asks about.
	openChunk = 500
	// A transaction's moment is when it began. What it opened is found by the next look
	// if it took less than promptCommit, and if less than slowCommit when it is that old.
	promptCommit, slowCommit = 5 * time.Second, time.Minute
	// openAnew is how often all are looked for again, whatever was missed.
	openAnew = time.Hour
	// That is a walk, of so many records a statement, and for so long in one look.
	walkStep, walkTime = 2000, time.Second

	// A renewal moves opened_at on when that is reopenAfter old, so what is running on a
	// lease, of ten minutes at most, was opened within recently.
	reopenAfter, recently = `interval '5 minutes'`, `interval '20 minutes'`
)

// An openSet holds the places in a namespace that were running when they
// were last looked at, in order. What came to be so since a moment of the
// server's clock is found by an index, and looked at next time; all other
// records have come to rest for good, but for what is opened anew, which has
// a new moment. What lies further back than a look may read is walked through,
// in the order in which it was opened.
type openSet struct {
	places []place
	looked time.Time // by the server's clock; zero: nothing is known
	walked time.Time // what was opened after this may be missing; zero: the walk has ended
	rewalk time.Time // the same of a walk through all again, for which nobody waits
	anew   time.Time // when to walk through all again, by our own clock
}

// listOpen lists what f selects among what is running.
func (s *Store) listOpen(ctx context.Context, f *lock.Filter, after lock.Cursor, limit int) (records []lock.Record, err error) {
	s.mu.Lock()
	o := s.opens[f.Namespace]
	s.mu.Unlock()
	// The later pages of a listing go by what its first page found.
	for look := after == (lock.Cursor{}) || o.looked.IsZero(); look || !o.walked.IsZero() && !f.SoFar; look = false {
		err := s.read(ctx, "list", func(c *pgx.Conn) error { return s.lookForOpen(ctx, c, f.Namespace, &o) })
		s.mu.Lock()
		s.opens[f.Namespace] = o
		s.mu.Unlock()
		if err != nil {
			return nil, err
		}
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
		records = append(records, found...)
		if f.Newest {
			records = recordsort.Newest(records, limit)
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

// lookForOpen brings o up to date, and its walk further. After an error o has what was walked.
func (s *Store) lookForOpen(ctx context.Context, c *pgx.Conn, namespace string, o *openSet) error {
	var micro int64
	if err := c.QueryRow(ctx, `SELECT `+micros("now()")).Scan(&micro); err != nil {
		return err
	}
	now := time.UnixMicro(micro)
	if o.anew.IsZero() {
		o.walked, o.anew = time.Unix(0, 0), time.Now().Add(openAnew)
	} else if time.Now().After(o.anew) && o.rewalk.IsZero() {
		o.rewalk, o.anew = time.Unix(0, 0), time.Now().Add(openAnew)
	}
	if lately := now.Add(-slowCommit); o.looked.Before(lately) {
		if from := o.looked.Add(-slowCommit); !o.looked.IsZero() && (o.walked.IsZero() || from.Before(o.walked)) {
			o.walked = from
		}
		o.looked = lately
	}
	if err := s.walk(ctx, c, namespace, o); err != nil {
		return err
	}
	var places []place
	if err := addRunning(ctx, c, &places, s.openedBetween(namespace, o.looked, now)); err != nil {
		return err
	}
	for chunk := range slices.Chunk(o.places, openChunk) {
		if err := addRunning(ctx, c, &places, s.selectOf(selectPlaces, namespace, chunk)); err != nil {
			return err
		}
	}
	o.places, o.looked = inOrder(places), now
	return nil
}

// walk goes on with o's walks, and leaves most of the caller's time for the rest.
func (s *Store) walk(ctx context.Context, c *pgx.Conn, namespace string, o *openSet) error {
	start, most := time.Now(), walkTime
	if end, bounded := ctx.Deadline(); bounded {
		most = min(most, time.Until(end)/4)
	}
	var found []place
	defer func() { o.places = inOrder(append(found, o.places...)) }() // others read the former
	for time.Since(start) < most {
		at := &o.walked
		if at.IsZero() {
			at = &o.rewalk
		}
		if at.IsZero() {
			break
		}
		q, next := s.selectOpened(namespace), time.Time{}
		q.Add(`opened_at > ? AND opened_at <= `, *at)
		switch until, err := s.openedNth(ctx, c, "opened_at > $1", *at, walkStep); {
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

func inOrder(places []place) []place {
	slices.SortFunc(places, place.compare)
	return slices.CompactFunc(places, func(a, b place) bool { return a.compare(b) == 0 })
}

const selectPlaces = `SELECT scope, digest`

// selectOpened begins a query that goes on with a condition on opened_at, and by that index.
func (s *Store) selectOpened(namespace string) *columns.Query {
	q := &columns.Query{Number: parameter}
	q.Add(selectPlaces+` FROM `+s.sql.claims+` WHERE `+unindexedNamespace+` = ? AND `, namespace)
	return q
}

// openedBetween selects what may have been opened between two looks.
func (s *Store) openedBetween(namespace string, last, now time.Time) *columns.Query {
	q := s.selectOpened(namespace)
	q.Add(`(opened_at BETWEEN ? AND 'infinity' OR opened_at BETWEEN ? AND ?)`,
		last.Add(-promptCommit), last.Add(-slowCommit), now.Add(-slowCommit))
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
