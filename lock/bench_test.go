package lock_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
)

// BenchmarkGate measures the Gate's own overhead, using an in-memory store.
func BenchmarkGate(b *testing.B) {
	var n atomic.Int64
	fresh := func(b *testing.B, g *lock.Gate) {
		d := g.Begin(context.Background(), request(fmt.Sprint("evt_", n.Add(1))))
		if d.Verdict != lock.Run {
			b.Errorf("verdict = %v, want Run", d.Verdict)
			return
		}
		if err := d.Attempt.Start(); err != nil {
			b.Errorf("Start: %v", err)
			return
		}
		if got := d.Attempt.Settle(done("ok")); got != lock.SettleSaved {
			b.Errorf("Settle = %v, want SettleSaved", got)
		}
	}
	replay := func(b *testing.B, g *lock.Gate) {
		if d := g.Begin(context.Background(), request("evt_old")); d.Verdict != lock.Replay {
			b.Error("no replay")
		}
	}
	for _, c := range []struct {
		name   string
		memory int64
		once   func(*testing.B, *lock.Gate)
	}{{"fresh", 0, fresh}, {"replay", 0, replay}, {"cached", 1 << 20, replay}} {
		for _, goroutines := range []int{1, 32} {
			b.Run(fmt.Sprintf("%s/%d", c.name, goroutines), func(b *testing.B) {
				g := lock.NewGate(batcher.New(memstore.New(), 10*time.Second), lock.Options{CacheSize: c.memory, StoreTimeout: 10 * time.Second})
				g.Begin(context.Background(), request("evt_old")).Attempt.Settle(done("old"))
				b.ReportAllocs()
				b.SetParallelism(max(1, goroutines/2)) // assumes GOMAXPROCS=2
				if goroutines == 1 {
					for b.Loop() {
						c.once(b, g)
					}
				} else {
					b.RunParallel(func(pb *testing.PB) {
						for pb.Next() {
							c.once(b, g)
						}
					})
				}
				if err := g.Close(context.Background()); err != nil {
					b.Error(err)
				}
			})
		}
	}
}
