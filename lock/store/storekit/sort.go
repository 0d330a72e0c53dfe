package storekit

import (
	"bytes"
	"cmp"
	"slices"

	"oncegate/lock"
)

// SortedIndexes returns the indexes of batch, sorted by key. All transactions must lock rows
// in this order to avoid deadlocks.
func SortedIndexes(batch []lock.Change) []int {
	indexes := make([]int, len(batch))
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortFunc(indexes, func(a, b int) int { return CompareKeys(batch[a].Next.Key, batch[b].Next.Key) })
	return indexes
}

// KeysAt returns the keys of the changes at the given indexes.
func KeysAt(batch []lock.Change, indexes []int) []lock.Key {
	keys := make([]lock.Key, len(indexes))
	for n, i := range indexes {
		keys[n] = batch[i].Next.Key
	}
	return keys
}

// CompareKeys orders keys by namespace, then by scope, and then by digest.
func CompareKeys(a, b lock.Key) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Scope, b.Scope), bytes.Compare(a.Digest[:], b.Digest[:]))
}

// Newest sorts records in place, most recently written first, and returns at most limit of
// them.
func Newest(records []lock.Record, limit int) []lock.Record {
	slices.SortFunc(records, func(a, b lock.Record) int {
		return cmp.Or(cmp.Compare(a.Written, b.Written), CompareKeys(a.Key, b.Key))
	})
	return records[:min(len(records), limit)]
}
