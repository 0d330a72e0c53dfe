package sqllog_test

import (
	"path/filepath"
	"testing"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

// The delivery log must stop writing before it uses up the disk space that claims need.
func TestMinFreeDisk(t *testing.T) {
	for _, c := range []struct {
		name    string
		reserve int64
		written int
	}{{"disk nearly full", 1 << 62, 0}, {"enough is left", 1, 1}} {
		t.Run(c.name, func(t *testing.T) {
			s := must(t)(sqllog.SQLite(filepath.Join(t.TempDir(), "deliveries.db"), sqllog.Options{MinFreeDisk: c.reserve}))
			err := s.Write(t.Context(), []deliverylog.Entry{entry(1, "evt_1", time.Now().UTC().Truncate(time.Microsecond))})
			if (err == nil) != (c.written == 1) {
				t.Errorf("unexpected error: %v", err)
			}
			found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", Limit: 2})
			if err != nil || len(found) != c.written {
				t.Errorf("unexpected number of entries: %d (error: %v)", len(found), err)
			}
		})
	}
}
