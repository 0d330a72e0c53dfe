package sqlitestore_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

// If the store lost its POSIX locks, another process could conclude that it is
// the last user of the database and delete the log that the store still writes to.
func TestFileLocksSurvive(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims.db")
	use := func(s *sqlitestore.Store, event string) {
		t.Helper()
		c := storetest.Begin(event)
		storetest.MustApply(t, s, c)
		if _, err := s.Read(t.Context(), []lock.Key{c.Next.Key}); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Check(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := s.Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	use(open(t, path, sqlitestore.Options{}), "evt_1")
	second := open(t, path, sqlitestore.Options{})
	use(second, "evt_2")
	if err := second.Close(); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{path, path + "-shm"} {
		f, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		// Unlike F_GETLK, F_OFD_GETLK also reports the locks of this process.
		probe := unix.Flock_t{Type: unix.F_WRLCK}
		if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &probe); err != nil || probe.Type == unix.F_UNLCK {
			t.Errorf("no lock is held on %s (error: %v)", filepath.Base(name), err)
		}
		f.Close()
	}
}
