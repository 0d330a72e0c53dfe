package sqllog_test

import (
	"log/slog"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
	"oncegate/telemetry/outcome"
)

// BenchmarkFresh measures the total cost of logging a new event, including the database
// write.
func BenchmarkFresh(b *testing.B) {
	for name, kind := range kinds {
		b.Run(name, func(b *testing.B) {
			s := kind(b)(sqllog.Options{})
			if err := s.Migrate(b.Context()); err != nil {
				b.Fatal(err)
			}
			options := deliverylog.Options{Namespace: "shop", Store: s, Retention: time.Hour, Log: slog.Default()}
			report := outcome.Report{
				Route: "stripe", Provider: "stripe", Scope: "stripe", Result: outcome.Fresh, Status: 200, AppStatus: 200, Attempt: 1,
				Remote: netip.MustParseAddr("192.0.2.1"), Payload: lock.Digest{1}, Total: time.Millisecond, Upstream: time.Millisecond,
				AppResponse: &lock.Response{Header: []lock.HeaderField{{Name: "Content-Type", Value: "application/json"}}}, AppSize: 17,
			}
			b.ReportAllocs()
			b.ResetTimer()
			defer testenv.Meter(b)()
			for n := 0; n < b.N; {
				r := deliverylog.NewRecorder(options)
				for end := min(n+4000, b.N); n < end; n++ {
					report.Key, report.At = "evt_1MqqbKLt4dXK03v5"+strconv.Itoa(n), time.Now()
					report.Tags = []string{"type=invoice.paid", "object=in_" + strconv.Itoa(n)}
					r.Record(&report)
				}
				r.Close(b.Context())
				if r.Dropped() > 0 {
					b.Fatal("entries were dropped")
				}
			}
		})
	}
}
