package pglock

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"oncegate/lock"
	"oncegate/lock/internal/timestamps"
)

var (
	allBinary   = []int16{pgx.BinaryFormatCode}
	errBadReply = fmt.Errorf("unexpected reply from the server: %w", lock.ErrUnusable)
)

// transact writes the pending changes in one statement. On success, only the changes that
// were applied have a result.
func (a *batchWrite) transact(ctx context.Context, c *pgx.Conn) error {
	args, ok := a.s.arguments.Get().(*arguments)
	if !ok {
		args = new(arguments)
	}
	defer a.s.arguments.Put(args)
	args.Reset(parameters, len(a.pending))
	for _, i := range a.pending {
		a.results[i] = lock.Result{}
		args.add(&a.batch[i])
	}
	// Send all changes in one statement, with an array for each column, which is cheaper
	// than a statement for each change. A single change needs no arrays.
	text, values := a.s.sql.changeAll, args.Arrays()
	if len(a.pending) == 1 {
		text, values = a.s.sql.change, args.Row()
		if only := &a.batch[a.pending[0]]; only.Expect == lock.None && only.Next.Role != lock.RoleObject {
			text = a.s.sql.begin
		}
	}
	rows, err := a.s.execute(ctx, c, text, values)
	if err != nil {
		return err
	}
	for err == nil && rows.NextRow() {
		err = a.applied(rows.Values())
	}
	tag, committed := rows.Close()
	// The statement that inserts a single new record (sql.begin) returns no row, because
	// RETURNING would cost the server about 6% more. Use the row count to see whether it
	// inserted the record.
	if committed == nil && text == a.s.sql.begin && tag.RowsAffected() == 1 {
		a.results[a.pending[0]].Current = timestamps.Moments{}.Applied(&a.batch[a.pending[0]])
	}
	return cmp.Or(committed, err)
}

// execute sends a statement whose values are encoded already.
func (s *Store) execute(ctx context.Context, c *pgx.Conn, text string, values [][]byte) (*pgconn.ResultReader, error) {
	if s.unprepared.Load() {
		return c.PgConn().ExecParams(ctx, text, values, nil, allBinary, allBinary), nil
	}
	prepared, err := c.Prepare(ctx, text, text) // once for each connection
	if err != nil {
		return nil, err
	}
	return c.PgConn().ExecStatement(ctx, prepared, values, allBinary, allBinary), nil
}

// applied records the result of a change from a RETURNING row, which contains the key,
// first_seen, last_seen and written_at.
func (a *batchWrite) applied(row [][]byte) error {
	var at [3]int64 // microseconds
	if len(row) < 3+len(at) {
		return errBadReply
	}
	namespace, scope := string(row[0]), string(row[1])
	n, found := slices.BinarySearchFunc(a.pending, row[2], func(i int, digest []byte) int {
		k := &a.batch[i].Next.Key
		return cmp.Or(cmp.Compare(k.Namespace, namespace), cmp.Compare(k.Scope, scope), bytes.Compare(k.Digest[:], digest))
	})
	if !found {
		return errBadReply
	}
	for i, value := range row[3 : 3+len(at)] {
		if len(value) != 8 {
			return errBadReply
		}
		at[i] = int64(binary.BigEndian.Uint64(value))
	}
	i := a.pending[n]
	a.results[i].Current = timestamps.Moments{First: at[0], Last: at[1], Written: at[2]}.Applied(&a.batch[i])
	return nil
}
