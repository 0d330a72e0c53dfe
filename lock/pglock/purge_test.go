package pglock

import (
	"testing"
	"time"
)

func TestPauseAfterAPass(t *testing.T) {
	for _, c := range []struct {
		pass purge
		want time.Duration
	}{
		{purge{took: time.Millisecond}, 20 * time.Millisecond},
		{purge{took: 100 * time.Millisecond, kept: 10_000}, 100 * time.Second},
		{purge{took: 10 * time.Second, kept: 1_000_000}, 5 * time.Minute},
		{purge{took: time.Minute, kept: 10_000_000}, 20 * time.Minute},
	} {
		if got := c.pass.pause(); got != c.want {
			t.Errorf("%v after a pass of %v that left %d; want %v", got, c.pass.took, c.pass.kept, c.want)
		}
	}
}

// NextPurge is when a namespace's next pass may begin.
func (s *Store) NextPurge(namespace string) time.Time { return s.purges[namespace].rested }

// PurgeNow ends the pause after a pass.
func (s *Store) PurgeNow() { clear(s.purges) }

// LookedEarlier moves back the last look for what is running.
func (s *Store) LookedEarlier(namespace string, by time.Duration) {
	o := s.opens[namespace]
	o.looked, o.anew = o.looked.Add(-by), o.anew.Add(-by)
	s.opens[namespace] = o
}
