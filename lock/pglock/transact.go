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
	allBinary = []int16{pgx.BinaryFormatCode}
	errAnswer = fmt.Errorf("the server's answer does not fit the statement: %w", lock.ErrUnfit)
)

// transact makes the open changes, in one statement. Without an error, those that were
// applied have their result, and the others none.
func (a *batchWrite) transact(ctx context.Context, c *pgx.Conn) error {
	args, ok := a.s.arguments.Get().(*arguments)
	if !ok {
		args = new(arguments)
	}
	defer a.s.arguments.Put(args)
	args.Reset(parameters, len(a.open))
	for _, i := range a.open {
		a.results[i] = lock.Result{}
		args.add(&a.batch[i])
	}
	// Starting a statement costs the server more than a row does, so arrays pay from two on.
	text, values := a.s.sql.changeAll, args.Arrays()
	if len(a.open) == 1 {
		text, values = a.s.sql.change, args.Row()
		if only := &a.batch[a.open[0]]; only.Expect == lock.None && only.Next.Role != lock.RoleTurn {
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
	if committed == nil && text == a.s.sql.begin && tag.RowsAffected() == 1 { // returning its row would cost the server 6 % more
		a.results[a.open[0]].Standing = timestamps.Moments{}.Applied(&a.batch[a.open[0]])
	}
	return cmp.Or(committed, err)
}

// execute sends a statement whose values are encoded already.
func (s *Store) execute(ctx context.Context, c *pgx.Conn, text string, values [][]byte) (*pgconn.ResultReader, error) {
	if s.bare.Load() {
		return c.PgConn().ExecParams(ctx, text, values, nil, allBinary, allBinary), nil
	}
	prepared, err := c.Prepare(ctx, text, text) // once for each connection
	if err != nil {
		return nil, err
	}
	return c.PgConn().ExecStatement(ctx, prepared, values, allBinary, allBinary), nil
}

// applied takes a row that was returned: a change's key, and when its record was first seen,
// last seen and written.
func (a *batchWrite) applied(row [][]byte) error {
	var at [3]int64 // microseconds
	if len(row) < 3+len(at) {
		return errAnswer
	}
	namespace, scope := string(row[0]), string(row[1])
	n, found := slices.BinarySearchFunc(a.open, row[2], func(i int, digest []byte) int {
		k := &a.batch[i].Next.Key
		return cmp.Or(cmp.Compare(k.Namespace, namespace), cmp.Compare(k.Scope, scope), bytes.Compare(k.Digest[:], digest))
	})
	if !found {
		return errAnswer
	}
	for i, value := range row[3 : 3+len(at)] {
		if len(value) != 8 {
			return errAnswer
		}
		at[i] = int64(binary.BigEndian.Uint64(value))
	}
	i := a.open[n]
	a.results[i].Standing = timestamps.Moments{First: at[0], Last: at[1], Written: at[2]}.Applied(&a.batch[i])
	return nil
}
