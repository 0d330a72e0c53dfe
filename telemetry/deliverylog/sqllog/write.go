package sqllog

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"oncegate/internal/mysqltext"
	"oncegate/internal/pgarray"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// entriesInto lists the columns in the order in which row.write writes them.
const entriesInto = "INTO @ (" + columns + ", digest_prefix, lookup) "

// oneRow contains the placeholders for one entry.
const oneRow = "(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"

const onConflict = ` ON CONFLICT (id) DO UPDATE SET last_at = excluded.last_at, deliveries = excluded.deliveries, details = excluded.details`

// decisionLookup is the value of the lookup column for operators' decisions. Other entries
// have NULL, which keeps them out of the partial index.
const decisionLookup int64 = -1

// Writing one second's entries at once occupies a CPU for 5 to 12 ms, which measurably
// increases the tail latency of deliveries. On a database server, Write therefore splits up
// to maxStepped entries into inserts of stepRows rows each. Larger writes happen only under
// heavy load, when splitting would not help.
const (
	maxStepped = 1024
	stepRows   = 32
	// stepTime limits how long Write keeps sending small inserts. If they take longer, the
	// database is distant or busy, so the remaining entries are sent in full-size inserts.
	stepTime = 100 * time.Millisecond
)

// endOfSteps returns the time until which a write of n entries is split into small inserts
// of stepRows rows. It returns the zero time if n is too large for such splitting.
func endOfSteps(n int) time.Time {
	if n > maxStepped {
		return time.Time{}
	}
	return time.Now().Add(stepTime)
}

// Write implements deliverylog.Store.
func (s *Store) Write(ctx context.Context, entries []deliverylog.Entry) error {
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	if err := s.checkDiskSpace(); err != nil {
		return err
	}
	const rowOverhead = 200 // approximate size of a row without its details
	rows, size, stepsEnd := make([]row, 0, len(entries)), 0, endOfSteps(len(entries))
	for i := range entries {
		details, err := s.seal(&entries[i])
		if err != nil {
			return err
		}
		rows, size = append(rows, row{&entries[i], details}), size+rowOverhead+len(details)
		// On SQLite, do not split the write into several small commits, because each commit
		// would rewrite the same pages.
		stepDone := s.writer == nil && len(rows)%stepRows == 0 && time.Now().Before(stepsEnd)
		if !stepDone && size < s.dialect.bytesPerInsert && i < len(entries)-1 {
			continue
		}
		if err := s.insertOrEvict(ctx, rows[0].Key.Namespace, func() error { return s.dialect.insert(s, ctx, rows) }); err != nil {
			if badData(err) {
				return fmt.Errorf("delivery log: write: %w: %w", deliverylog.ErrBadEntry, err)
			}
			return s.wrapError("write", err)
		}
		rows, size = rows[:0], 0
	}
	return nil
}

// A row is an entry with its encoded details.
type row struct {
	*deliverylog.Entry
	details []byte
}

type valueWriter interface {
	Text(string)
	Blob([]byte)
	Int(int64)
	Null()
}

func (r row) write(w valueWriter) {
	w.Blob(r.ID[:])
	w.Text(r.Key.Namespace)
	w.Text(r.Key.Scope)
	w.Blob(r.Key.Digest[:])
	w.Int(r.First.UnixMicro())
	w.Int(r.Last.UnixMicro())
	w.Int(int64(r.Count))
	w.Int(int64(r.Kind))
	w.Text(r.Route)
	w.Text(r.Provider)
	w.Text(r.Result)
	w.Int(int64(r.Status))
	w.Int(boolToInt(r.Duplicate))
	w.Int(boolToInt(r.Late))
	w.Blob(r.details)
	w.Int(prefixOf(r.Key.Digest))
	if r.Kind == deliverylog.KindDecision {
		w.Int(decisionLookup)
	} else {
		w.Null()
	}
}

func boolToInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// prefixOf returns the first four bytes of a digest, which index an event's entries. This
// index receives random inserts, so short keys reduce the number of pages that a write
// touches.
func prefixOf(d lock.Digest) int64 { return int64(int32(binary.BigEndian.Uint32(d[:]))) }

var postgresColumns = []pgarray.Column{
	{Name: "id", Type: pgarray.Blob}, {Name: "namespace", Type: pgarray.Text}, {Name: "scope", Type: pgarray.Text},
	{Name: "digest", Type: pgarray.Blob}, {Name: "first_at", Type: pgarray.Int}, {Name: "last_at", Type: pgarray.Int},
	{Name: "deliveries", Type: pgarray.Int}, {Name: "kind", Type: pgarray.Int}, {Name: "route", Type: pgarray.Text},
	{Name: "provider", Type: pgarray.Text}, {Name: "result", Type: pgarray.Text}, {Name: "status", Type: pgarray.Int},
	{Name: "is_duplicate", Type: pgarray.Int}, {Name: "late", Type: pgarray.Int}, {Name: "details", Type: pgarray.Blob},
	{Name: "digest_prefix", Type: pgarray.Int}, {Name: "lookup", Type: pgarray.Int},
}

var postgresTagRowColumns = []pgarray.Column{
	{Name: "namespace", Type: pgarray.Text}, {Name: "hour", Type: pgarray.Int}, {Name: "hash", Type: pgarray.Int},
	{Name: "digest_prefix", Type: pgarray.Int},
}

// A writable is a row of either table.
type writable interface{ write(valueWriter) }

// insertPostgres writes rows in one round trip and one commit. It writes the entries table
// before the tags table. A tool that drops all tables by name or by age locks them in the
// same order, so the two cannot deadlock.
func (s *Store) insertPostgres(ctx context.Context, rows []row) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Raw(func(c any) error {
		p := c.(*stdlib.Conn).Conn().PgConn().StartPipeline(ctx)
		sendArrays(p, s, entriesInto, postgresColumns, rows, onConflict)
		sendArrays(p, s, tagRowsInto, postgresTagRowColumns, tagRowsOf(rows), " ON CONFLICT DO NOTHING")
		return cmp.Or(p.Sync(), p.Close())
	})
}

func sendArrays[R writable](p *pgconn.Pipeline, s *Store, into string, columns []pgarray.Column, rows []R, orElse string) {
	if len(rows) == 0 {
		return
	}
	b, ok := s.builders.Get().(*pgarray.Builder)
	if !ok {
		b = new(pgarray.Builder)
	}
	defer s.builders.Put(b)
	b.Reset(columns, len(rows))
	for _, r := range rows {
		r.write(b)
	}
	text := s.dialect.expand("INSERT " + into + pgarray.SelectArrays(columns) + orElse)
	p.SendQueryParams(text, b.Arrays(), nil, []int16{pgx.BinaryFormatCode}, nil)
}

// fitMySQL truncates the route, provider and result to their column widths. The namespace
// and scope always fit.
func (r *row) fitMySQL() {
	const name, result = 64, 32
	if len(r.Route) > name || len(r.Provider) > name || len(r.Result) > result {
		e := *r.Entry // copy, to avoid modifying the caller's entry
		e.Route, e.Provider, e.Result = cut(e.Route, name), cut(e.Provider, name), cut(e.Result, result)
		r.Entry = &e
	}
}

func cut(s string, limit int) string { return strings.ToValidUTF8(s[:min(len(s), limit)], "") }

func (s *Store) insertMySQL(ctx context.Context, rows []row) error {
	for i := range rows {
		rows[i].fitMySQL()
	}
	for some := range slices.Chunk(tagRowsOf(rows), tagRowsPerQuery) {
		if err := insertLiterals(ctx, s, tagRowsInto, some, "hash = hash"); err != nil {
			return err
		}
	}
	return insertLiterals(ctx, s, entriesInto, rows, "last_at = VALUES(last_at), deliveries = VALUES(deliveries), details = VALUES(details)")
}

func insertLiterals[R writable](ctx context.Context, s *Store, into string, rows []R, update string) error {
	q, ok := s.builders.Get().(*mysqltext.Builder)
	if !ok {
		q = new(mysqltext.Builder)
	}
	defer s.builders.Put(q)
	q.Reset()
	q.Add(s.dialect.expand("INSERT "+into) + "VALUES ")
	for _, r := range rows {
		q.Add("(")
		r.write(q)
		q.EndList("),")
	}
	q.EndList(" ON DUPLICATE KEY UPDATE " + update)
	_, err := s.db.ExecContext(ctx, q.String())
	return err
}
