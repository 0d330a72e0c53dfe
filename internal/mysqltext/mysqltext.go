// Package mysqltext writes statements for MariaDB and MySQL with their values in them. That
// saves the round trip that prepares, and takes none of the prepared statements that a server
// has for all its clients together.
package mysqltext

import (
	"slices"
	"strconv"
)

// A Builder holds one statement. Text, Blob, Int and Null put a comma behind their value. The
// zero value is ready; it serves one goroutine at a time.
type Builder struct{ text []byte }

// Reset begins another statement, in the memory of this one.
func (b *Builder) Reset() { b.text = b.text[:0] }

// Grow makes room for n more bytes.
func (b *Builder) Grow(n int) { b.text = slices.Grow(b.text, n) }

// Len is the statement's length in bytes.
func (b *Builder) Len() int { return len(b.text) }

// String returns the statement.
func (b *Builder) String() string { return string(b.text) }

// Add adds SQL.
func (b *Builder) Add(sql string) { b.text = append(b.text, sql...) }

// EndList puts SQL in the place of the last comma.
func (b *Builder) EndList(sql string) { b.text = append(b.text[:len(b.text)-1], sql...) }

// Null adds NULL.
func (b *Builder) Null() { b.Add("NULL,") }

// Int adds a value.
func (b *Builder) Int(n int64) { b.text = append(strconv.AppendInt(b.text, n, 10), ',') }

// Text adds a value, as bytes.
func (b *Builder) Text(s string) { b.text = appendLiteral(b.text, s) }

// Blob adds a value, or NULL where it is empty.
func (b *Builder) Blob(value []byte) {
	if len(value) == 0 {
		b.Null()
		return
	}
	b.text = appendLiteral(b.text, value)
}

// appendLiteral writes bytes in hex, which no character set or mode can read as SQL.
func appendLiteral[V string | []byte](b []byte, value V) []byte {
	const digits = "0123456789abcdef"
	b = append(b, "x'"...)
	for i := range len(value) {
		b = append(b, digits[value[i]>>4], digits[value[i]&15])
	}
	return append(b, "',"...)
}
