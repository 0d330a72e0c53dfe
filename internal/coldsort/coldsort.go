// Package coldsort sorts where speed does not matter. Package slices puts some 20 kB of code
// into the binary for each type that it sorts; this has one copy for all.
package coldsort

import "sort"

// StableFunc is [slices.SortStableFunc].
func StableFunc[E any](s []E, cmp func(a, b E) int) {
	sort.SliceStable(s, func(i, j int) bool { return cmp(s[i], s[j]) < 0 })
}
