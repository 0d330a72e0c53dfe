package storetest

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"oncegate/lock"
)

// Benchmark measures the two writes for a new event: claiming it and marking it done. Each
// batch contains equal numbers of both, as it would under load. One operation is one event.
// meter is called at the start of a measurement and returns a function to call at its end.
func Benchmark(b *testing.B, open func(b *testing.B) lock.Store, meter func(b *testing.B) func()) {
	for _, size := range []int{1, 2, 4, 8, 64} {
		b.Run(fmt.Sprintf("events=%d", size), func(b *testing.B) {
			s := open(b)
			defer s.Close()
			MustApply(b, s, Begin("first"))
			ctx, cancel := context.WithCancel(b.Context())
			defer cancel()
			var batch []lock.Change
			b.ReportAllocs()
			defer meter(b)()
			for n := 1; b.Loop(); n++ {
				c := Begin("evt_1MqqbKLt4dXK03v5" + strconv.Itoa(n))
				c.Next.Payload = c.Next.Digest
				c.Next.Deliveries = 1
				batch = append(batch, c)
				if n%size != 0 {
					continue
				}
				results, err := s.Apply(ctx, batch)
				if err != nil || !results[0].Applied(batch[0]) {
					b.Fatal("not applied: ", err)
				}
				for i, begun := range batch[len(batch)-size:] {
					batch[i] = Settle(begun)
					r := &batch[i].Next
					// Use the sizes of a Content-Type header and {"received":true}.
					r.Response.Header = r.Response.Header[:33]
					r.Response.Body = r.Response.Body[:19]
				}
				batch = batch[:size]
			}
		})
	}
}
