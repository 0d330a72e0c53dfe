package locktest

import (
	"fmt"
	"slices"

	"oncegate/lock"
)

var batchCases = []testCase{
	{"an empty batch succeeds", func(p *fixture) {
		p.sendAll()
		p.readAll()
	}},
	{"each change has its own result, in order", func(p *fixture) {
		current := p.applied(begin("existing"))
		running := p.applied(begin("runs"))
		settle := done(running, "x")
		batch := []lock.Change{begin("z"), begin("existing"), settle, begin("a"), renewed(begin("absent").Next)}
		results := p.sendAll(batch...)
		for i, want := range []bool{true, false, true, true, false} {
			if results[i].Applied(batch[i]) != want {
				p.Errorf("change %d: applied is %v", i, !want)
			}
		}
		p.same(results[1].Current, current)
		p.same(results[2].Current, settle.Next)
		p.same(results[4].Current, lock.Record{})
		records := p.readAll(batch[4].Next.Key, batch[0].Next.Key, running.Key, current.Key, batch[3].Next.Key)
		p.same(records[0], lock.Record{})
		p.same(records[1], batch[0].Next)
		p.same(records[2], settle.Next)
		p.same(records[3], current)
		p.same(records[4], batch[3].Next)
	}},
	{"a large batch", func(p *fixture) {
		var batch []lock.Change
		var keys []lock.Key
		for i := range 300 {
			c := begin(fmt.Sprint("event-", i))
			batch, keys = append(batch, c), append(keys, c.Next.Key)
		}
		for i, r := range p.sendAll(batch...) {
			if !r.Applied(batch[i]) {
				p.Fatalf("change %d was not applied", i)
			}
			batch[i] = done(r.Current, fmt.Sprint("response-", i))
		}
		p.sendAll(batch...)
		slices.Reverse(keys)
		for i, r := range p.readAll(keys...) {
			p.same(r, batch[len(batch)-1-i].Next)
		}
	}},
	{"a key may be read twice in one call", func(p *fixture) {
		r := p.applied(begin("e"))
		for _, got := range p.readAll(r.Key, r.Key, r.Key) {
			p.same(got, r)
		}
	}},
	{"the store shares no slices with the caller", func(p *fixture) {
		c := begin("e")
		c.Next.Request = []byte("request")
		batch := []lock.Change{c}
		result := p.sendAll(batch...)[0]
		batch[0].Next.Request[0] = 'X'
		batch[0].Next.Tags[0] = "X"
		got := p.read(c.Next.Key)
		if string(got.Request) != "request" || got.Tags[0] != "order=e" {
			p.Fatal("the store keeps the caller's slices")
		}
		result.Current.Tags[0] = "Y"
		got.Request[0] = 'Z'
		if again := p.read(c.Next.Key); string(again.Request) != "request" || again.Tags[0] != "order=e" {
			p.Fatal("the store returns its internal slices")
		}
	}},
}
