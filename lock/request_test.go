package lock

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
)

func TestInOrder(t *testing.T) {
	var items []Item
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		items = append(items, Item{Key: KeyOf("n", "s", id), Text: id})
	}
	requested := slices.Clone(items)
	ordered := (&Request{Items: items}).inOrder()
	if !slices.IsSortedFunc(ordered, func(x, y Item) int { return bytes.Compare(x.Key.Digest[:], y.Key.Digest[:]) }) {
		t.Error("not in digest order")
	}
	if !reflect.DeepEqual(items, requested) {
		t.Error("inOrder modified the request's items")
	}
}
