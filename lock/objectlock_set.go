package lock

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"
)

// A turnSet is the turns of one delivery or page. One goroutine uses it at a time.
type turnSet struct {
	g      *Gate
	turns  []*turnState // in the one order in which all ask, so that none waits in a circle
	holder string
	worker bool // of the inbox
	event  EventKind
	// A turn is taken for the sum of these: the first byte goes out within the lease.
	lease, appLimit time.Duration

	firstByte    time.Time // zero: nothing was sent
	stopRenewing func()    // nil: nothing renews
}

func (g *Gate) newTurnSet(namespace string, turns []Turn, holder string, p *Policy) *turnSet {
	s := &turnSet{g: g, holder: holder[:min(len(holder), maxHolder)], event: EventTurn, lease: p.Lease, appLimit: p.AppLimit}
	for _, t := range turns {
		s.turns = append(s.turns, &turnState{Turn: t, key: KeyOf(namespace, TurnScope+t.Kind, t.Object), token: NewToken()})
	}
	slices.SortFunc(s.turns, func(a, b *turnState) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), bytes.Compare(a.key.Digest[:], b.key.Digest[:]))
	})
	return s
}

// take writes turns as the set's, over what is known to stand. Other changes go in the same
// round trip, and their results are returned.
func (s *turnSet) take(ctx context.Context, others []Change, turns ...*turnState) ([]Result, error) {
	batch, sent := slices.Clip(others), time.Now()
	for _, t := range turns {
		batch = append(batch, Change{Expect: t.standing.Version, Drains: s.worker, Next: Record{
			Key: t.key, Text: t.Object, Role: RoleTurn, Reason: s.holder,
			Token: t.token, Version: NewVersion(), Retain: s.lease + s.appLimit,
		}})
	}
	results, err := s.g.apply(ctx, batch)
	for i, t := range turns {
		t.unsure = err != nil
		if t.unsure {
			continue
		}
		at := len(others) + i
		t.standing = results[at].Standing
		if results[at].Applied(batch[at]) {
			t.sent = sent
		}
	}
	if err != nil {
		return nil, err
	}
	return results[:len(others)], nil
}

// look reads what stands for a turn.
func (s *turnSet) look(t *turnState) error {
	records, err := s.g.read(s.g.deadline(), []Key{t.key})
	if err == nil {
		t.standing = records[0]
	}
	return err
}

// start is called right before the first byte, and nothing may be sent if it fails. A nil
// set has no turns.
func (s *turnSet) start() error {
	if s == nil || !s.firstByte.IsZero() {
		return nil
	}
	if err := s.renew(s.g.deadline()); err != nil {
		return err
	}
	// With an app limit the turns outlast the app's work as they are.
	s.firstByte = time.Now()
	if s.appLimit == 0 {
		s.keepRenewing()
	}
	return nil
}

// renew takes the turns anew that are a third of a lease old. It returns ErrNoTurn where one
// is lost that the holder can't do without.
func (s *turnSet) renew(ctx context.Context) (refusal error) {
	before := time.Now().Add(-s.lease / 3)
	for _, t := range s.turns {
		for t.held() && t.sent.Before(before) {
			if _, err := s.take(ctx, nil, t); err != nil {
				return err
			}
			if t.held() {
				continue
			}
			s.count(t, TurnLost, 0)
			if t.Refuse {
				refusal = ErrNoTurn
			}
		}
	}
	return refusal
}

func (s *turnSet) keepRenewing() {
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	s.stopRenewing = func() { cancel(); <-stopped }
	go func() {
		defer close(stopped)
		for sleep(ctx, s.lease/9) {
			try, done := context.WithTimeout(ctx, s.g.timeout)
			_ = s.renew(try) // a failure was counted, and the app's work goes on
			done()
		}
	}()
}

func (s *turnSet) count(t *turnState, result TurnResult, waited time.Duration) {
	s.g.observe(Event{Kind: s.event, Scope: t.Kind, TurnResult: result, Took: waited})
}

// sleep reports whether d was over before ctx was.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
