package dispatch_test

import (
	"testing"
	"time"
)

// An event that is stored during a poll must not overtake the backlog behind that poll's page.
func TestOneWorkerKeepsTheOrderWhileABacklogGrows(t *testing.T) {
	bubble(t, func(f *fixture) {
		f.settings.Concurrency = 1
		f.latency = 3 * time.Millisecond
		ids := numbered("e", 100)
		r := f.idle()
		r.accept(ids[:50]...)
		r.Start()
		r.accept(ids[50:]...)
		f.expectRuns(time.Minute, ids...)
	})
}

// A poll can find a new event before Accept offers it. The worker then takes that event twice,
// which must not make it reorder the others.
func TestOneWorkerKeepsTheOrderIfAnEventIsOfferedTwice(t *testing.T) {
	for offset := range 20 {
		bubble(t, func(f *fixture) {
			f.settings.Concurrency = 1
			f.latency = 2 * time.Millisecond
			r := f.replica()
			time.Sleep(490*time.Millisecond + time.Duration(offset)*time.Millisecond) // near the second poll
			ids := numbered("e", 20)
			r.accept(ids...)
			f.expectRuns(time.Minute, ids...)
		})
	}
}
