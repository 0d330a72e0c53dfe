package storetest

import (
	"fmt"
	"slices"

	"oncegate/lock"
)

var batchCases = []testCase{
	{"an empty batch succeeds", func(f *fixture) {
		f.sendAll()
		f.readAll()
	}},
	{"each change has its own result, in order", func(f *fixture) {
		current := f.applied(begin("existing"))
		running := f.applied(begin("runs"))
		settle := done(running, "x")
		batch := []lock.Change{begin("z"), begin("existing"), settle, begin("a"), renewed(begin("absent").Next)}
		results := f.sendAll(batch...)
		for i, want := range []bool{true, false, true, true, false} {
			if results[i].Applied(batch[i]) != want {
				f.Errorf("change %d: applied is %v", i, !want)
			}
		}
		f.same(results[1].Current, current)
		f.same(results[2].Current, settle.Next)
		f.same(results[4].Current, lock.Record{})
		records := f.readAll(batch[4].Next.Key, batch[0].Next.Key, running.Key, current.Key, batch[3].Next.Key)
		f.same(records[0], lock.Record{})
		f.same(records[1], batch[0].Next)
		f.same(records[2], settle.Next)
		f.same(records[3], current)
		f.same(records[4], batch[3].Next)
	}},
	{"a large batch", func(f *fixture) {
		var batch []lock.Change
		var keys []lock.Key
		for i := range 300 {
			c := begin(fmt.Sprint("event-", i))
			batch, keys = append(batch, c), append(keys, c.Next.Key)
		}
		for i, r := range f.sendAll(batch...) {
			if !r.Applied(batch[i]) {
				f.Fatalf("change %d was not applied", i)
			}
			batch[i] = done(r.Current, fmt.Sprint("response-", i))
		}
		f.sendAll(batch...)
		slices.Reverse(keys)
		for i, r := range f.readAll(keys...) {
			f.same(r, batch[len(batch)-1-i].Next)
		}
	}},
	{"a key may be read twice in one call", func(f *fixture) {
		r := f.applied(begin("e"))
		for _, got := range f.readAll(r.Key, r.Key, r.Key) {
			f.same(got, r)
		}
	}},
	{"the store shares no slices with the caller", func(f *fixture) {
		c := begin("e")
		c.Next.Request = []byte("request")
		batch := []lock.Change{c}
		result := f.sendAll(batch...)[0]
		batch[0].Next.Request[0] = 'X'
		batch[0].Next.Tags[0] = "X"
		got := f.read(c.Next.Key)
		if string(got.Request) != "request" || got.Tags[0] != "order=e" {
			f.Fatal("the store keeps the caller's slices")
		}
		result.Current.Tags[0] = "Y"
		got.Request[0] = 'Z'
		if again := f.read(c.Next.Key); string(again.Request) != "request" || again.Tags[0] != "order=e" {
			f.Fatal("the store returns its internal slices")
		}
	}},
}
