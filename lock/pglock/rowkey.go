package pglock

import (
	"bytes"
	"cmp"

	"oncegate/lock"
)

// A rowKey identifies a record within its namespace.
type rowKey struct {
	scope  string
	digest []byte
}

func rowKeyOf(c lock.Cursor) rowKey { return rowKey{scope: c.Scope, digest: bytes.Clone(c.Digest[:])} }

func (p rowKey) compare(q rowKey) int {
	return cmp.Or(cmp.Compare(p.scope, q.scope), bytes.Compare(p.digest, q.digest))
}

// columnsOf splits row keys into two arrays, for use as query parameters.
func columnsOf(rowKeys []rowKey) (scopes []string, digests [][]byte) {
	for _, p := range rowKeys {
		scopes, digests = append(scopes, p.scope), append(digests, p.digest)
	}
	return scopes, digests
}
