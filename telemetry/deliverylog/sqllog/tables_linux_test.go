package sqllog_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"oncegate/telemetry/deliverylog/sqllog"
)

// Without its lock on the file, a command that ends takes itself for the last user, and
// removes the log that this process still writes to.
func TestPreparingAgainKeepsTheLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "evidence.db")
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
	other := unix.Flock_t{Type: unix.F_WRLCK} // of an open file, so that the process's own are in its way
	if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &other); err != nil || other.Type == unix.F_UNLCK {
		t.Errorf("no lock is held: %v", err)
	}
}
