package sqllog_test

import (
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

// Evidence leaves the disk to claims.
func TestLeavesRoomOnTheDisk(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("how much is free is asked on Linux")
	}
	for _, c := range []struct {
		name    string
		reserve int64
		written int
	}{{"little is left", 1 << 62, 0}, {"enough is left", 1, 1}} {
		t.Run("S08 "+c.name, func(t *testing.T) {
			s := must(t)(sqllog.SQLite(filepath.Join(t.TempDir(), "evidence.db"), sqllog.Options{Reserve: c.reserve}))
			err := s.Write(t.Context(), []deliverylog.Entry{entry(1, "evt_1", time.Now().UTC().Truncate(time.Microsecond))})
			if (err == nil) != (c.written == 1) {
				t.Errorf("%v", err)
			}
			found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", Limit: 2})
			if err != nil || len(found) != c.written {
				t.Errorf("%d are kept, %v", len(found), err)
			}
		})
	}
}
