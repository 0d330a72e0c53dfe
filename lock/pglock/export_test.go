//go:build integration

package pglock

import (
	"time"
)

// NextPurge returns the time until which Purge does nothing for a namespace, because it has
// just scanned the whole table.
func (s *Store) NextPurge(namespace string) time.Time { return s.purges[namespace].nextPass }

// PurgeNow makes the next Purge scan the table from the start, without the usual pause
// between scans.
func (s *Store) PurgeNow() { clear(s.purges) }

// AgeRunningSet simulates the passing of time for the store's cache of running claims. It
// moves the last refresh and the next full scan back by the given duration.
func (s *Store) AgeRunningSet(namespace string, by time.Duration) {
	o := s.running[namespace]
	o.refreshed, o.nextRescan = o.refreshed.Add(-by), o.nextRescan.Add(-by)
	s.running[namespace] = o
}
