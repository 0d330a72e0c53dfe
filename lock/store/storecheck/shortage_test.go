package storecheck

import (
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
)

func TestWriteErrorOutlastsUpdatesOnlyIfClaimsKeepFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{check: usable}
		s, err := Open(t.Context(), b, Options{Log: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		write := func(isClaim bool, result error) {
			b.err = result
			s.Apply(t.Context(), []lock.Change{{Seen: isClaim}})
		}
		want := func(when string, failing bool) {
			t.Helper()
			if err := s.WriteError(); (err != nil) != failing {
				t.Errorf("%s: got the error %v, want one: %v", when, err, failing)
			}
		}
		failAndUpdate := func() {
			write(true, lock.ErrUnavailable)
			write(false, nil)
		}
		write(true, lock.ErrUnavailable)
		want("during an outage", true)
		failAndUpdate()
		want("after an outage", false)
		failAndUpdate()
		want("while only claims fail", true)
		write(true, nil)
		want("after a claim has succeeded", false)
		failAndUpdate()
		failAndUpdate()
		time.Sleep(shortagePeriod)
		want("after a time without claims", false)
	})
}
