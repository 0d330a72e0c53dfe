package sqllog_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"oncegate/telemetry/deliverylog/sqllog"
)

// If the store lost its POSIX lock, another process could conclude that it is the last user
// of the database and delete the write-ahead log.
func TestPreparingAgainKeepsTheLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "deliveries.db")
	for range 2 {
		if err := must(t)(sqllog.SQLite(path, sqllog.Options{})).Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	// Unlike F_GETLK, F_OFD_GETLK also reports the locks of this process.
	other := unix.Flock_t{Type: unix.F_WRLCK}
	if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &other); err != nil || other.Type == unix.F_UNLCK {
		t.Errorf("no lock is held: %v", err)
	}
}
