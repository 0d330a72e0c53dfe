package list

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAgainstASlice(t *testing.T) {
	type item struct{ element Element[item] }
	var items [4]item
	var l List[item]
	var want []*item
	random := rand.New(rand.NewPCG(1, 1))
	for step := range 1000 {
		x := &items[random.IntN(len(items))]
		if i := slices.Index(want, x); i >= 0 {
			l.Remove(&x.element)
			want = slices.Delete(want, i, i+1)
		} else {
			l.PushBack(x, &x.element)
			want = append(want, x)
		}
		if got := slices.Collect(l.All()); !slices.Equal(got, want) || l.Len() != len(want) || l.Front() != append(got, nil)[0] {
			t.Fatalf("step %d: %v, want %v", step, got, want)
		}
	}
}
