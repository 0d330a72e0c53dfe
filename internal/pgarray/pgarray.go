// Package pgarray encodes many rows as the parameters of one PostgreSQL statement, with one
// array for each column. It uses the binary format defined by array_send and interval_send
// in PostgreSQL's source.
//
// Unlike pgx's encoder, it does not allocate for each value, and it does not need a prepared
// statement, which a connection pooler might discard.
package pgarray

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// A Type is a PostgreSQL column type.
type Type struct {
	name string
	oid  uint32
}

// Each type is written by the [Builder] method with the same name.
var (
	Text     = Type{"text", pgtype.TextOID}
	Blob     = Type{"bytea", pgtype.ByteaOID}
	Int      = Type{"int8", pgtype.Int8OID}
	Interval = Type{"interval", pgtype.IntervalOID}
	Bool     = Type{"bool", pgtype.BoolOID}
)

// A Column describes one parameter of the statement.
type Column struct {
	Name string
	Type Type
}

// SelectArrays returns a query that turns the parameters from [Builder.Arrays] back into
// rows, in their original order.
func SelectArrays(columns []Column) string { return query(columns, "unnest($%d::%s[]) AS %s") }

// SelectRow returns a query that turns the parameters from [Builder.Row] into one row.
func SelectRow(columns []Column) string { return query(columns, "$%d::%s AS %s") }

func query(columns []Column, format string) string {
	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = fmt.Sprintf(format, i+1, c.Type.name, c.Name)
	}
	return "SELECT " + strings.Join(list, ", ")
}

// A Builder encodes rows. Call Reset first, and then add each row's values in column order.
// The values are copied. A Builder is not safe for concurrent use.
type Builder struct {
	arrays, row [][]byte
	next        int // the column that is written next
}

// Reset prepares the builder for exactly the given number of rows, reusing its buffers.
func (b *Builder) Reset(columns []Column, rows int) {
	if cap(b.arrays) < len(columns) {
		b.arrays, b.row = make([][]byte, len(columns)), make([][]byte, len(columns))
	}
	b.arrays, b.row, b.next = b.arrays[:len(columns)], b.row[:len(columns)], 0
	for i, c := range columns {
		b.arrays[i] = b.arrays[i][:0]
		// The array header: one dimension, NULLs allowed, element type, length, first index.
		for _, word := range [...]uint32{1, 1, c.Type.oid, uint32(rows), 1} {
			b.arrays[i] = binary.BigEndian.AppendUint32(b.arrays[i], word)
		}
	}
}

// Arrays returns one encoded array for each column. The result is valid until Reset.
func (b *Builder) Arrays() [][]byte { return b.arrays }

// Row returns the values of the last row. The result is valid until Reset.
func (b *Builder) Row() [][]byte { return b.row }

// element adds n zero bytes as the next value, and returns them.
func (b *Builder) element(n int) []byte {
	array := append(binary.BigEndian.AppendUint32(b.arrays[b.next], uint32(n)), make([]byte, n)...)
	value := array[len(array)-n:]
	b.advance(array, value)
	return value
}

func (b *Builder) advance(array, value []byte) {
	b.arrays[b.next], b.row[b.next] = array, value
	b.next++
	if b.next == len(b.arrays) {
		b.next = 0
	}
}

// Null adds a NULL of any type.
func (b *Builder) Null() {
	b.advance(binary.BigEndian.AppendUint32(b.arrays[b.next], math.MaxUint32), nil)
}

// Text adds a text value.
func (b *Builder) Text(s string) { copy(b.element(len(s)), s) }

// Int adds an int8 value.
func (b *Builder) Int(n int64) { binary.BigEndian.PutUint64(b.element(8), uint64(n)) }

// Blob adds a bytea value, or NULL if value is empty.
func (b *Builder) Blob(value []byte) {
	if len(value) == 0 {
		b.Null()
		return
	}
	copy(b.element(len(value)), value)
}

// Interval adds an interval in microseconds. It leaves days and months at zero, so that the
// result does not depend on the time zone.
func (b *Builder) Interval(d time.Duration) {
	binary.BigEndian.PutUint64(b.element(16), uint64(d.Microseconds()))
}

// Bool adds a bool value.
func (b *Builder) Bool(is bool) {
	if value := b.element(1); is {
		value[0] = 1
	}
}
