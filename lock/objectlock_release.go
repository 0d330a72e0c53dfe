package lock

import (
	"context"
	"slices"
	"sync"
	"time"

	"oncegate/internal/sleep"
)

const (
	// maxUnsureReleases limits the queue of lock releases during a store outage. When the
	// queue is this long, a release is added only if the store confirmed that we had
	// acquired the lock. Other locks are left to expire.
	maxUnsureReleases = 4096
	releaseBatch      = 128
	// lateTake is how long a record that marks a lock as free is kept if our write to
	// acquire the lock got no reply. If that write reaches the store late, the record makes
	// it fail.
	lateTake = time.Minute
)

// A release is a write that frees an object lock. A failed release is retried, but is not
// saved in the journal, because the lock eventually expires anyway.
type release struct {
	lockState
	appUntil time.Time // keep the lock until this time, because the app may still be working
	expires  time.Time // when the lock expires even without this release
	done     bool
}

func (r *release) change() Change {
	next := freeLock(r.key, expireNow)
	if left := time.Until(r.appUntil); left > expireNow && r.held() {
		next = r.current
		next.Version, next.Retain = NewVersion(), left
	} else if r.unsure {
		next.Retain = lateTake
	}
	return Change{Expect: r.current.Version, Next: next, Drains: r.held()}
}

// detach returns the writes that free the given locks, without sending them. It resets each
// lock's local state, so that the lock can be acquired again.
func (s *lockSet) detach(locks []*lockState, appUntil time.Time) (releases []*release) {
	for _, t := range locks {
		if !t.held() {
			s.g.lockQueues.leave(t)
		}
		if t.held() || t.unsure {
			releases = append(releases, &release{lockState: *t, appUntil: appUntil, expires: time.Now().Add(s.lease + s.appLimit)})
		}
		*t = lockState{ObjectLock: t.ObjectLock, key: t.key, token: NewToken()}
	}
	return releases
}

// giveBack releases locks in the background. The app must not be working on a request that
// they protect.
func (s *lockSet) giveBack(locks []*lockState) { s.g.releaseLater(s.detach(locks, time.Time{})) }

// end stops renewing the locks and returns the writes that free them. If the outcome e shows
// that the app may still be working, the writes instead make the locks expire when the app
// limit is reached. s may be nil.
func (s *lockSet) end(e *Outcome) []*release {
	if s == nil {
		return nil
	}
	if s.stopRenewing != nil {
		s.stopRenewing()
	}
	var appUntil time.Time
	if e.State == StateUnknown && !e.Responded {
		appUntil = s.firstByte.Add(s.appLimit)
	}
	return s.detach(s.locks, appUntil)
}

// release frees object locks and applies the unrelated changes in others, all in one round
// trip. It returns only the results of those changes. releases must not contain the same
// lock twice.
func (g *Gate) release(ctx context.Context, others []Change, releases []*release) ([]Result, error) {
	batch := slices.Clip(others)
	for _, r := range releases {
		batch = append(batch, r.change())
	}
	results, err := g.apply(ctx, batch)
	for _, r := range releases {
		g.lockQueues.leave(&r.lockState)
	}
	if err != nil {
		return nil, err
	}
	for i, r := range releases {
		at, wasDelivery := len(others)+i, r.held() && !r.heldByPage()
		r.current = results[at].Current
		r.done = results[at].Applied(batch[at]) || !r.held()
		if wasDelivery && !r.held() && !r.free() {
			g.observe(Event{Kind: EventObjectLock, Scope: r.Kind, ObjectLockResult: ObjectLockLost})
		}
	}
	return results[:len(others)], nil
}

// A releaser queues the writes that free object locks in the background. Its goroutine runs
// only while the queue is not empty.
type releaser struct {
	mu      sync.Mutex // guards the fields below
	waiting []*release
	running bool
}

// releaseLater queues the unfinished releases to be sent in the background. The caller must
// be counted in g.wg.
func (g *Gate) releaseLater(releases []*release) {
	if len(releases) == 0 {
		return
	}
	l := &g.releaser
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range releases {
		if !r.done && time.Now().Before(r.expires) && (r.held() || len(l.waiting) < maxUnsureReleases) {
			l.waiting = append(l.waiting, r)
		} else {
			g.lockQueues.leave(&r.lockState)
		}
	}
	if len(l.waiting) > 0 && !l.running {
		l.running = true
		g.wg.Go(g.releaseAll)
	}
}

func (g *Gate) releaseAll() {
	for batch := g.releaser.next(); len(batch) > 0; batch = g.releaser.next() {
		if _, err := g.release(g.deadline(), nil, batch); err != nil && !sleep.For(g.shutdown, maxRetryPause) {
			return
		}
		g.releaseLater(batch)
	}
}

// next removes and returns a batch with distinct keys. If the batch is empty, the calling
// goroutine must exit.
func (l *releaser) next() (batch []*release) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := map[Key]bool{}
	l.waiting = slices.DeleteFunc(l.waiting, func(r *release) bool {
		fits := len(batch) < releaseBatch && !keys[r.key]
		if fits {
			batch, keys[r.key] = append(batch, r), true
		}
		return fits
	})
	l.running = len(batch) > 0
	return batch
}
