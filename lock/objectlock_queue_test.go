package lock_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/locktest"
)

// Events of up to three objects each, in any order, with duplicates, on three processes.
// Without faults none may be refused: nobody waits in a circle, and nobody starves.
func TestTurnsExclude(t *testing.T) {
	for seed := range uint64(12) {
		bubble(t, fmt.Sprint("seed ", seed), func(t *testing.T, r *rig) {
			faults, random := float64(seed%3)*0.1, rand.New(rand.NewPCG(seed, 0))
			var gates [3]*lock.Gate
			for i := range gates {
				gates[i] = r.gate(locktest.NewFlaky(r.store.Sibling(), locktest.Seeded(seed+uint64(i), faults)))
			}
			var running sync.Map
			var ran atomic.Int32
			var wg sync.WaitGroup
			const events = 30
			for i := range events {
				req := about(fmt.Sprint(i))
				for _, object := range random.Perm(4)[:1+random.IntN(3)] {
					req.Turns = append(req.Turns, turnsOn(fmt.Sprint(object))...)
				}
				for range 2 {
					g := gates[random.IntN(len(gates))]
					wg.Go(func() { ran.Add(r.workAlone(g, req, &running)) })
				}
				time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
			}
			wg.Wait()
			if ran.Load() > events || faults == 0 && ran.Load() < events {
				t.Errorf("%d of %d events ran", ran.Load(), events)
			}
		})
	}
}

// workAlone makes an attempt, if it gets one, and wants no other on its objects meanwhile. It
// returns how many it made.
func (r *rig) workAlone(g *lock.Gate, req *lock.Request, running *sync.Map) int32 {
	a, err := r.inTurn(g, req)
	if err != nil {
		return 0
	}
	defer a.Settle(done("ok"))
	for _, turn := range req.Turns {
		if other, both := running.LoadOrStore(turn.Object, req.Items[0].Text); both {
			r.t.Errorf("events %s and %s run at once on object %s", other, req.Items[0].Text, turn.Object)
		}
		defer running.Delete(turn.Object)
	}
	time.Sleep(20 * time.Millisecond)
	return 1
}

func TestHotObject(t *testing.T) {
	bubble(t, "64 wait, and one of them asks the store", func(t *testing.T, r *rig) {
		g, holder := r.gate(), r.startsAfter(0, r.gate(), about("holder", "7"))
		var wg sync.WaitGroup
		var running sync.Map
		for i := range 200 {
			wg.Go(func() { r.workAlone(g, about(fmt.Sprint(i), "7"), &running) })
		}
		time.Sleep(time.Second)
		if reads := r.count(lock.EventReadRoundTrip); g.InFlight() != 1+64 || reads > 40 {
			t.Errorf("%d are in flight, and have read %d times in a second", g.InFlight(), reads)
		}
		holder.Settle(done("ok"))
		wg.Wait()
		r.noTurnsLeft(g)
	})
	bubble(t, "a busy process leaves another its chance", func(t *testing.T, r *rig) {
		busy := r.gate()
		var wg sync.WaitGroup
		var running sync.Map
		for worker := range 2 {
			wg.Go(func() {
				for i := range 100 {
					r.workAlone(busy, about(fmt.Sprint(worker, "-", i), "7"), &running)
				}
			})
		}
		time.Sleep(time.Millisecond)
		if r.workAlone(r.gate(), about("elsewhere", "7"), &running) == 0 {
			t.Error("it never found the turn free")
		}
		wg.Wait()
	})
}

var manyTurns = flag.Int("turns", 500, "how many events TestManyTurns runs")

func TestManyTurns(t *testing.T) {
	for _, objects := range []int{1, *manyTurns} {
		bubble(t, fmt.Sprint("objects: ", objects), func(t *testing.T, r *rig) {
			const senders = 20
			gates := []*lock.Gate{r.gate(), r.gate()}
			var wg sync.WaitGroup
			var running sync.Map
			for sender := range senders {
				wg.Go(func() {
					for i := sender; i < *manyTurns; i += senders {
						if r.workAlone(gates[sender%2], about(fmt.Sprint(i), fmt.Sprint(i%objects)), &running) == 0 {
							t.Errorf("event %d got no turn", i)
						}
					}
				})
			}
			wg.Wait()
			r.noTurnsLeft(gates...)
		})
	}
}
