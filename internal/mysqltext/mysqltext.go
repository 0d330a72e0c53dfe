// Package mysqltext builds MariaDB and MySQL statements with inline values. This saves the
// round trip to prepare a statement, and does not count towards the server's global limit on
// prepared statements.
package mysqltext

import (
	"slices"
	"strconv"
)

// A Builder builds one statement. Text, Blob, Int and Null each append a value followed by a
// comma. The zero value is ready to use. A Builder is not safe for concurrent use.
type Builder struct{ text []byte }

// Reset empties the builder and keeps its buffer.
func (b *Builder) Reset() { b.text = b.text[:0] }

// Grow ensures that n more bytes fit without another allocation.
func (b *Builder) Grow(n int) { b.text = slices.Grow(b.text, n) }

// Len returns the statement's length in bytes.
func (b *Builder) Len() int { return len(b.text) }

// String returns the statement.
func (b *Builder) String() string { return string(b.text) }

// Add appends sql without escaping it.
func (b *Builder) Add(sql string) { b.text = append(b.text, sql...) }

// EndList replaces the trailing comma with sql.
func (b *Builder) EndList(sql string) { b.text = append(b.text[:len(b.text)-1], sql...) }

// Null appends NULL.
func (b *Builder) Null() { b.Add("NULL,") }

// Int appends an integer.
func (b *Builder) Int(n int64) { b.text = append(strconv.AppendInt(b.text, n, 10), ',') }

// Text appends s as a binary string literal.
func (b *Builder) Text(s string) { b.text = appendLiteral(b.text, s) }

// Blob appends a binary string literal, or NULL if value is empty.
func (b *Builder) Blob(value []byte) {
	if len(value) == 0 {
		b.Null()
		return
	}
	b.text = appendLiteral(b.text, value)
}

// appendLiteral appends a hexadecimal literal, which is safe from SQL injection in every
// character set and SQL mode.
func appendLiteral[V string | []byte](b []byte, value V) []byte {
	const digits = "0123456789abcdef"
	b = append(b, "x'"...)
	for i := range len(value) {
		b = append(b, digits[value[i]>>4], digits[value[i]&15])
	}
	return append(b, "',"...)
}
