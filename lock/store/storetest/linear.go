package storetest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"oncegate/lock"
)

var linearCases = []testCase{
	{"random histories", func(f *fixture) { f.histories(nil) }},
	{"random histories with lost replies and late writes", func(f *fixture) {
		f.histories(func(s Store, seed uint64) lock.Store { return NewFlaky(s, Seeded(seed, 0.2)) })
	}},
}

// A request is one operation of a history, on one key: a read, or a change.
type request struct {
	key          int
	change       bool
	expect, next lock.Version
}

// A response is the version that an operation returned. unknown is true if the call failed.
type response struct {
	unknown bool
	current lock.Version
}

// register is the model for the linearizability checker: each key has one version, which is
// changed by compare-and-set. A write that returned an error may take effect at any later
// time. If it never took effect, the checker can place it after all other operations.
var register = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		parts := map[int][]porcupine.Operation{}
		for _, op := range history {
			k := op.Input.(request).key
			parts[k] = append(parts[k], op)
		}
		var all [][]porcupine.Operation
		for _, ops := range parts {
			all = append(all, ops)
		}
		return all
	},
	Init: func() any { return lock.None },
	Step: func(state, input, output any) (bool, any) {
		current, in, out := state.(lock.Version), input.(request), output.(response)
		if in.change && current == in.expect {
			current = in.next
		}
		return out.unknown || out.current == current, current
	},
	Equal: func(a, b any) bool { return a == b },
	DescribeOperation: func(input, output any) string {
		in, out := input.(request), output.(response)
		return fmt.Sprintf("key %d: %x to %x, now %x (unknown %v)", in.key, in.expect[:2], in.next[:2], out.current[:2], out.unknown)
	},
}

// histories runs random concurrent operations through two store clients, and checks that the
// results are linearizable. wrap, if not nil, wraps each client.
func (f *fixture) histories(wrap func(Store, uint64) lock.Store) {
	stores := []lock.Store{f.s, f.another().s}
	if wrap != nil {
		for i, s := range stores {
			stores[i] = wrap(s.(Store), uint64(i))
		}
	}
	for round := range 2 {
		h := &history{start: time.Now(), round: round}
		var wg sync.WaitGroup
		for i := range 6 {
			wg.Go(func() { h.client(f, stores[i%2], uint64(round*100+i)) })
		}
		wg.Wait()
		switch porcupine.CheckOperationsTimeout(register, h.relevant(), time.Minute) {
		case porcupine.Illegal:
			f.Fatalf("the history of %d operations is not linearizable", len(h.ops))
		case porcupine.Unknown:
			f.Fatalf("%d operations could not be checked in time", len(h.ops))
		}
	}
}

// A history records the clients' operations and results.
type history struct {
	start time.Time
	round int
	mu    sync.Mutex // guards ops
	ops   []porcupine.Operation
}

// relevant returns the operations to check for linearizability. It omits failed writes whose
// version no client ever saw. They cannot affect the result, and each would double the
// checker's search space.
func (h *history) relevant() []porcupine.Operation {
	seen := map[lock.Version]bool{}
	for _, op := range h.ops {
		seen[op.Output.(response).current] = true
	}
	return slices.DeleteFunc(slices.Clone(h.ops), func(op porcupine.Operation) bool {
		return op.Output.(response).unknown && !seen[op.Input.(request).next]
	})
}

// client reads and writes three keys at random, expecting the versions that it last saw. It
// sometimes resends an old change or batches two changes.
func (h *history) client(f *fixture, s lock.Store, seed uint64) {
	random := rand.New(rand.NewPCG(seed, seed))
	seen := map[int]lock.Version{}
	var old []lock.Change
	for range 40 {
		k := random.IntN(3)
		if random.IntN(3) == 0 {
			seen[k] = h.read(f, s, k, int(seed))
			continue
		}
		batch := []lock.Change{h.change(k, seen[k])}
		if other := (k + 1) % 3; random.IntN(2) == 0 {
			batch = append(batch, h.change(other, seen[other]))
		}
		if len(old) > 0 && random.IntN(5) == 0 {
			batch = []lock.Change{old[random.IntN(len(old))]}
		}
		old = append(old, batch...)
		for k, v := range h.apply(f, s, batch, int(seed)) {
			seen[k] = v
		}
	}
}

func (h *history) key(k int) lock.Key {
	return lock.KeyOf("suite", fmt.Sprint("k", k), fmt.Sprint(h.round))
}

func (h *history) change(k int, expect lock.Version) lock.Change {
	c := begin("e")
	c.Next.Key = h.key(k)
	c.Expect = expect
	return c
}

func (h *history) read(f *fixture, s lock.Store, k, client int) lock.Version {
	called := time.Since(h.start)
	records, err := s.Read(f.Context(), []lock.Key{h.key(k)})
	if err != nil {
		return lock.None // a failed read adds nothing to the history
	}
	h.add(client, request{key: k}, response{current: records[0].Version}, called)
	return records[0].Version
}

// apply sends batch and returns the resulting version of each key.
func (h *history) apply(f *fixture, s lock.Store, batch []lock.Change, client int) map[int]lock.Version {
	called := time.Since(h.start)
	results, err := s.Apply(f.Context(), batch)
	learned := map[int]lock.Version{}
	for i := range batch {
		in := request{change: true, expect: batch[i].Expect, next: batch[i].Next.Version}
		for in.key = 0; h.key(in.key) != batch[i].Next.Key; in.key++ {
		}
		out := response{unknown: true}
		if err == nil && results[i].Err == nil {
			out = response{current: results[i].Current.Version}
			learned[in.key] = out.current
		}
		h.add(client, in, out, called)
	}
	return learned
}

func (h *history) add(client int, in request, out response, called time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	op := porcupine.Operation{ClientId: client, Input: in, Output: out, Call: int64(called), Return: int64(time.Since(h.start))}
	if out.unknown {
		// Use a new ID, because the client continues while this write is open.
		op.ClientId = 1000 + len(h.ops)
		op.Return = math.MaxInt64
	}
	h.ops = append(h.ops, op)
}
