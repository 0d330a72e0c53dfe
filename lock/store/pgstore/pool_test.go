//go:build integration

package pgstore

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

// However many reads hang, a connection must remain available for writes.
func TestReadsDoNotStarveWrites(t *testing.T) {
	p := Servers.Postgres(t)
	for _, pool := range []int{2, 4, 9} {
		s, err := Open(Options{URL: p.URL(p.Database(t)), Pool: pool})
		if err != nil {
			t.Fatal(err)
		}
		release, ended := make(chan struct{}), make(chan error)
		const readers = 30
		for range readers {
			go func() {
				ended <- s.read(t.Context(), "read", func(*pgx.Conn) error {
					<-release
					return nil
				})
			}()
		}
		testenv.Eventually(t, "the reads hang", func() bool { return s.pool.Stat().AcquiredConns() >= int32(pool-max(1, pool/4)) })
		c := lock.Change{Next: lock.Record{Key: lock.KeyOf("n", "s", "e"), State: lock.StateRunning, Version: lock.NewVersion()}}
		if _, err := s.Apply(t.Context(), []lock.Change{c}); err != nil {
			t.Errorf("pool of %d: %v", pool, err)
		}
		close(release)
		for range readers {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
