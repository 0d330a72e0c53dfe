// Package pgarray turns rows into the parameters of one PostgreSQL statement: an array for
// each column, in the protocol's binary format (array_send and interval_send in the server's
// source). Unlike pgx's encoding it needs no description of the statement, which a pooler
// may not keep, and no allocation for a value.
package pgarray

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// A Type is that of a column's values.
type Type struct {
	name string
	oid  uint32
}

// The types, each written by the Builder's method of its name.
var (
	Text     = Type{"text", pgtype.TextOID}
	Blob     = Type{"bytea", pgtype.ByteaOID}
	Int      = Type{"int8", pgtype.Int8OID}
	Interval = Type{"interval", pgtype.IntervalOID}
	Bool     = Type{"bool", pgtype.BoolOID}
)

// A Column is one parameter.
type Column struct {
	Name string
	Type Type
}

// SelectArrays is a query that yields the rows of [Builder.Arrays], in their order.
func SelectArrays(columns []Column) string { return query(columns, "unnest($%d::%s[]) AS %s") }

// SelectRow is a query that yields [Builder.Row].
func SelectRow(columns []Column) string { return query(columns, "$%d::%s AS %s") }

func query(columns []Column, format string) string {
	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = fmt.Sprintf(format, i+1, c.Type.name, c.Name)
	}
	return "SELECT " + strings.Join(list, ", ")
}

// A Builder takes values column by column and row by row, and copies them. Reset comes
// first. It serves one goroutine at a time.
type Builder struct {
	arrays, row [][]byte
	next        int // the column that is written next
}

// Reset begins arrays of exactly so many rows, in the memory of those before.
func (b *Builder) Reset(columns []Column, rows int) {
	if cap(b.arrays) < len(columns) {
		b.arrays, b.row = make([][]byte, len(columns)), make([][]byte, len(columns))
	}
	b.arrays, b.row, b.next = b.arrays[:len(columns)], b.row[:len(columns)], 0
	for i, c := range columns {
		b.arrays[i] = b.arrays[i][:0]
		// One dimension, maybe with NULLs, whose elements are numbered from 1.
		for _, word := range [...]uint32{1, 1, c.Type.oid, uint32(rows), 1} {
			b.arrays[i] = binary.BigEndian.AppendUint32(b.arrays[i], word)
		}
	}
}

// Arrays returns all rows, until Reset.
func (b *Builder) Arrays() [][]byte { return b.arrays }

// Row returns the last row as plain values, until Reset.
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

// Text adds a value.
func (b *Builder) Text(s string) { copy(b.element(len(s)), s) }

// Int adds a value.
func (b *Builder) Int(n int64) { binary.BigEndian.PutUint64(b.element(8), uint64(n)) }

// Blob adds a value, or NULL where it is empty.
func (b *Builder) Blob(value []byte) {
	if len(value) == 0 {
		b.Null()
		return
	}
	copy(b.element(len(value)), value)
}

// Interval adds microseconds, and neither days nor months: no time zone has a say.
func (b *Builder) Interval(d time.Duration) {
	binary.BigEndian.PutUint64(b.element(16), uint64(d.Microseconds()))
}

// Bool adds a value.
func (b *Builder) Bool(is bool) {
	if value := b.element(1); is {
		value[0] = 1
	}
}
