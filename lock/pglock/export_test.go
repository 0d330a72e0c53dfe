//go:build integration

package pglock

import (
	"time"
)

// NextPurge returns the earliest start of a namespace's next purge pass.
func (s *Store) NextPurge(namespace string) time.Time { return s.purges[namespace].nextPass }

// PurgeNow ends the pause after a pass.
func (s *Store) PurgeNow() { clear(s.purges) }

// AgeRunningSet makes the last refresh of the running claims appear older.
func (s *Store) AgeRunningSet(namespace string, by time.Duration) {
	o := s.running[namespace]
	o.refreshed, o.nextRescan = o.refreshed.Add(-by), o.nextRescan.Add(-by)
	s.running[namespace] = o
}
