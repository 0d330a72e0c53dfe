package object

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
)

// A set contains the locks of one request. It is not safe for concurrent use.
type set struct {
	locker *Locker
	locks  []*state // sorted in a global order to prevent deadlocks
	holder holder   // without a token, because each lock has its own
	worker bool     // the holder is an inbox worker
	// A lock is acquired for lease+appLimit: the request is sent within the lease, and the
	// app may then work for appLimit.
	lease, appLimit time.Duration

	bypassed     bool      // await did not wait for a previous holder to finish
	firstByte    time.Time // zero until start succeeds
	stopRenewing func()    // nil unless keepRenewing was called
}

func (l *Locker) newSet(namespace string, locks []Lock, h holder, p *lock.Policy) *set {
	h.Name = h.Name[:min(len(h.Name), maxHolderName)]
	s := &set{locker: l, holder: h, lease: p.Lease, appLimit: p.AppLimit}
	for _, each := range locks {
		s.locks = append(s.locks, new(newState(namespace, each)))
	}
	slices.SortFunc(s.locks, func(a, b *state) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), bytes.Compare(a.doc.Key.Digest[:], b.doc.Key.Digest[:]))
	})
	return s
}

// take tries to acquire or renew the locks in one round trip. It succeeds for each lock whose
// document has not changed since we last saw it.
func (s *set) take(ctx context.Context, locks ...*state) error {
	// A full store that has accepted an attempt's claims must also accept its locks.
	drains := s.holder.Type == Delivery
	batch := make([]lock.Change, len(locks))
	for i, st := range locks {
		h := s.holder
		h.Token = st.token
		batch[i] = st.change(h, s.lease+s.appLimit, drains)
	}
	sent := time.Now()
	results, err := s.locker.client.Apply(ctx, batch)
	for i, st := range locks {
		st.unsure = err != nil
		if st.unsure {
			continue
		}
		st.decode(&results[i].Current)
		if results[i].Applied(batch[i]) {
			st.sent = sent
		}
	}
	return err
}

func (s *set) takeIfFree(st *state) error {
	for range lock.MaxRounds {
		if !st.free() {
			break
		}
		if err := s.take(s.locker.client.Deadline(), st); err != nil {
			return err
		}
	}
	return nil
}

// refresh rereads the lock's document.
func (s *set) refresh(st *state) error {
	r, err := s.locker.client.Get(s.locker.client.Deadline(), st.key())
	if err == nil {
		st.decode(&r)
	}
	return err
}

// start renews the locks if necessary, just before the first byte goes to the app. Nothing
// may be sent if it fails.
func (s *set) start() error {
	if len(s.locks) == 0 || !s.firstByte.IsZero() {
		return nil
	}
	if err := s.renew(s.locker.client.Deadline()); err != nil {
		return err
	}
	// With an app limit, the locks already outlast the app's work and need no renewal.
	s.firstByte = time.Now()
	if s.appLimit == 0 {
		s.keepRenewing()
	}
	return nil
}

// renew renews the locks that are older than a third of the lease. It returns ErrLocked if a
// required lock was lost.
func (s *set) renew(ctx context.Context) (rejection error) {
	before := time.Now().Add(-s.lease / 3)
	for _, st := range s.locks {
		for st.held() && st.sent.Before(before) {
			if err := s.take(ctx, st); err != nil {
				return err
			}
			if st.held() {
				continue
			}
			s.count(st, Lost)
			if st.Required {
				rejection = ErrLocked
			}
		}
	}
	return rejection
}

func (s *set) keepRenewing() {
	ctx, cancel := context.WithCancel(context.Background())
	var renewing sync.WaitGroup
	s.stopRenewing = func() {
		cancel()
		renewing.Wait()
	}
	renewing.Go(func() {
		for sleep.For(ctx, s.lease/9) {
			_ = s.renew(ctx) // failures go to the observers and do not stop the app
		}
	})
}

func (s *set) count(st *state, result Result) {
	s.locker.observe(Event{Kind: st.Kind, Holder: s.holder.Type, Result: result})
}
