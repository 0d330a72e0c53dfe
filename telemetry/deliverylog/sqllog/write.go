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

// entriesInto is followed by the values of row.write.
const entriesInto = "INTO @ (" + columns + ", digest_prefix, lookup) "

// oneRow is their placeholders.
const oneRow = "(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"

const onConflict = ` ON CONFLICT (id) DO UPDATE SET last_at = excluded.last_at, number = excluded.number, facts = excluded.facts`

// decisionLookup is what decisions have in the column lookup. In all other entries that is
// NULL, and they stay out of its index where a database lets them.
const decisionLookup int64 = -1

// A thread that the kernel wakes behind a busy one may wait for its next tick, 4 ms, beside an
// idle processor. A second's evidence in one go, 5 to 12 ms of this process's or of the server's,
// would so make a quarter of the slowest deliveries. Up to few entries are therefore written in
// short steps. More are a rush, in which the processors are busy anyway.
const (
	few      = 1024
	stepRows = 32
	// stepTime is after how long the rest goes at once: the server is far away, or processors are busy.
	stepTime = 100 * time.Millisecond
)

// endOfSteps is until when a write of n entries that begins now goes in steps.
func endOfSteps(n int) time.Time {
	if n > few {
		return time.Time{}
	}
	return time.Now().Add(stepTime)
}

// Write implements evidence.Store.
func (s *Store) Write(ctx context.Context, entries []deliverylog.Entry) error {
	if err := s.makeReady(ctx); err != nil {
		return err
	}
	if err := s.leavesRoom(); err != nil {
		return err
	}
	const besideFacts = 200 // bytes of a row, roughly
	rows, size, stepsEnd := make([]row, 0, len(entries)), 0, endOfSteps(len(entries))
	for i := range entries {
		facts, err := s.seal(&entries[i])
		if err != nil {
			return err
		}
		rows, size = append(rows, row{&entries[i], facts}), size+besideFacts+len(facts)
		// SQLite does not write in steps, because each commit would rewrite the same pages.
		stepDone := s.writer == nil && len(rows)%stepRows == 0 && time.Now().Before(stepsEnd)
		if !stepDone && size < s.dialect.bytesAtOnce && i < len(entries)-1 {
			continue
		}
		if err := s.insertOverOldest(ctx, rows[0].Key.Namespace, func() error { return s.dialect.insert(s, ctx, rows) }); err != nil {
			if badData(err) {
				return fmt.Errorf("evidence: write: %w: %w", deliverylog.ErrBadEntry, err)
			}
			return s.failed("write", err)
		}
		rows, size = rows[:0], 0
	}
	return nil
}

// A row is an entry with its facts as they are stored.
type row struct {
	*deliverylog.Entry
	facts []byte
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
	w.Int(number(r.Duplicate))
	w.Int(number(r.Late))
	w.Blob(r.facts)
	w.Int(prefixOf(r.Key.Digest))
	if r.Kind == deliverylog.KindDecision {
		w.Int(decisionLookup)
	} else {
		w.Null()
	}
}

func number(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// prefixOf is what an event's entries are indexed by. It is the one index that grows at
// random places, so the smaller its keys, the fewer pages a write touches.
func prefixOf(d lock.Digest) int64 { return int64(int32(binary.BigEndian.Uint32(d[:]))) }

var postgresColumns = []pgarray.Column{
	{Name: "id", Type: pgarray.Blob}, {Name: "namespace", Type: pgarray.Text}, {Name: "scope", Type: pgarray.Text},
	{Name: "digest", Type: pgarray.Blob}, {Name: "first_at", Type: pgarray.Int}, {Name: "last_at", Type: pgarray.Int},
	{Name: "number", Type: pgarray.Int}, {Name: "kind", Type: pgarray.Int}, {Name: "route", Type: pgarray.Text},
	{Name: "provider", Type: pgarray.Text}, {Name: "result", Type: pgarray.Text}, {Name: "status", Type: pgarray.Int},
	{Name: "again", Type: pgarray.Int}, {Name: "late", Type: pgarray.Int}, {Name: "facts", Type: pgarray.Blob},
	{Name: "digest_prefix", Type: pgarray.Int}, {Name: "lookup", Type: pgarray.Int},
}

var postgresPostingColumns = []pgarray.Column{
	{Name: "namespace", Type: pgarray.Text}, {Name: "hour", Type: pgarray.Int}, {Name: "hash", Type: pgarray.Int},
	{Name: "digest_prefix", Type: pgarray.Int},
}

// A writable is a row of either table.
type writable interface{ write(valueWriter) }

// insertPostgres takes one round trip, and one commit. It locks the tables in the order of
// their names and of their making, as does an app's tool that drops all of a database's.
func (s *Store) insertPostgres(ctx context.Context, rows []row) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Raw(func(c any) error {
		p := c.(*stdlib.Conn).Conn().PgConn().StartPipeline(ctx)
		sendArrays(p, s, entriesInto, postgresColumns, rows, onConflict)
		sendArrays(p, s, postingsInto, postgresPostingColumns, postingsOf(rows), " ON CONFLICT DO NOTHING")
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
	text := s.dialect.text("INSERT " + into + pgarray.SelectArrays(columns) + orElse)
	p.SendQueryParams(text, b.Arrays(), nil, []int16{pgx.BinaryFormatCode}, nil)
}

// fitMySQL cuts the names that entries are only counted by to their columns. Namespace and
// scope, which they are found by, are as wide as a lock.Key's.
func (r *row) fitMySQL() {
	const name, result = 64, 32
	if len(r.Route) > name || len(r.Provider) > name || len(r.Result) > result {
		e := *r.Entry // which is the caller's
		e.Route, e.Provider, e.Result = cut(e.Route, name), cut(e.Provider, name), cut(e.Result, result)
		r.Entry = &e
	}
}

func cut(s string, most int) string { return strings.ToValidUTF8(s[:min(len(s), most)], "") }

func (s *Store) insertMySQL(ctx context.Context, rows []row) error {
	for i := range rows {
		rows[i].fitMySQL()
	}
	for some := range slices.Chunk(postingsOf(rows), postingsAtOnce) {
		if err := insertLiterals(ctx, s, postingsInto, some, "hash = hash"); err != nil {
			return err
		}
	}
	return insertLiterals(ctx, s, entriesInto, rows, "last_at = VALUES(last_at), number = VALUES(number), facts = VALUES(facts)")
}

func insertLiterals[R writable](ctx context.Context, s *Store, into string, rows []R, update string) error {
	q, ok := s.builders.Get().(*mysqltext.Builder)
	if !ok {
		q = new(mysqltext.Builder)
	}
	defer s.builders.Put(q)
	q.Reset()
	q.Add(s.dialect.text("INSERT "+into) + "VALUES ")
	for _, r := range rows {
		q.Add("(")
		r.write(q)
		q.EndList("),")
	}
	q.EndList(" ON DUPLICATE KEY UPDATE " + update)
	_, err := s.db.ExecContext(ctx, q.String())
	return err
}
