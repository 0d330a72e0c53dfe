// Package recordsort puts the changes of a batch in the one order in which all
// transactions lock their rows, so that none wait for each other; and records in
// the order in which they were written.
package recordsort

import (
	"bytes"
	"cmp"
	"slices"

	"oncegate/lock"
)

// Of returns the places of a batch in the order of their keys.
func Of(batch []lock.Change) []int {
	places := make([]int, len(batch))
	for i := range places {
		places[i] = i
	}
	slices.SortFunc(places, func(a, b int) int { return compare(&batch[a].Next.Key, &batch[b].Next.Key) })
	return places
}

// Keys returns the keys at some places of a batch.
func Keys(batch []lock.Change, places []int) []lock.Key {
	keys := make([]lock.Key, len(places))
	for n, i := range places {
		keys[n] = batch[i].Next.Key
	}
	return keys
}

func compare(a, b *lock.Key) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Scope, b.Scope), bytes.Compare(a.Digest[:], b.Digest[:]))
}

// Newest returns the last of the records that were written, at most limit, the
// latest first. It reorders what it is given.
func Newest(records []lock.Record, limit int) []lock.Record {
	slices.SortFunc(records, func(a, b lock.Record) int {
		return cmp.Or(cmp.Compare(a.Written, b.Written), compare(&a.Key, &b.Key))
	})
	return records[:min(len(records), limit)]
}
