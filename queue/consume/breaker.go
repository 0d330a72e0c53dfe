package consume

import (
	"container/list"
	"context"
	"log/slog"
	"slices"
	"time"
)

const (
	// opensAfter is how many different messages fail, with no success between, before the
	// fault is taken to be the app's or the store's.
	opensAfter = 5
	// A probe that is sent spends a try, or becomes a person's work; one that is not costs nothing.
	firstProbe, lastUnsentProbe, lastProbe = 100 * time.Millisecond, 2 * time.Second, 30 * time.Second
)

// A breaker keeps an outage from making dead letters of a whole queue. While it is open one
// message at a time is tried, ever more rarely. That is one which has not failed yet if
// there is any, here or at the broker, so that poisoned messages can't keep it open; else
// they take turns.
type breaker struct {
	log *slog.Logger

	monitor  // guards what follows
	paused   bool
	failing  []string      // the places of different messages, since the last success
	untried  int           // messages whose turn it is, and that have spent no try
	retries  list.List     // of messages that wait for a further try, the longest first
	interval time.Duration // between probes
	probeAt  time.Time
}

func (b *breaker) open() bool { return len(b.failing) == opensAfter }

// A pass lets one try through, unless it says that the message is overdue.
type pass struct{ probe, overdue bool }

// admit waits until a message may be tried, and reports whether ctx has lasted. It keeps none
// waiting for a probe beyond parkAt, unless that is zero.
func (b *breaker) admit(ctx context.Context, untried bool, parkAt time.Time) (pass, bool) {
	b.Lock()
	defer b.Unlock()
	var place *list.Element
	if !untried {
		place = b.retries.PushBack(nil)
		defer b.broadcast()
		defer b.retries.Remove(place)
	}
	for ctx.Err() == nil {
		switch left, untilPark := time.Until(b.probeAt), time.Until(parkAt); {
		case b.paused:
			b.wait(ctx, 0)
		case !b.open():
			return pass{}, true
		case left <= 0 && (untried || b.untried == 0 && b.retries.Front() == place):
			b.probeAt = time.Now().Add(lastProbe) // should this one hang
			return pass{probe: true}, true
		case parkAt.IsZero():
			b.wait(ctx, left)
		case untilPark <= 0:
			return pass{overdue: true}, true
		case left > 0:
			b.wait(ctx, min(left, untilPark))
		default:
			b.wait(ctx, untilPark)
		}
	}
	return pass{}, false
}

// honours reports whether a pass that had to wait for a slot still holds.
func (b *breaker) honours(p pass) bool {
	b.Lock()
	defer b.Unlock()
	return !b.paused && (p.probe || !b.open())
}

// wanted waits until messages are wanted, and returns how many of a batch.
func (b *breaker) wanted(ctx context.Context, batch int) (int, error) {
	b.Lock()
	defer b.Unlock()
	for ctx.Err() == nil {
		switch {
		case !b.paused && !b.open():
			return batch, nil
		case b.paused, b.untried > 0:
			b.wait(ctx, 0)
		default:
			return 1, nil
		}
	}
	return 0, ctx.Err()
}

// countUntried adds to the messages that would make good probes.
func (b *breaker) countUntried(n int) {
	b.Lock()
	defer b.Unlock()
	b.untried += n
	if b.untried == 0 {
		b.broadcast()
	}
}

func (b *breaker) succeeded() {
	b.Lock()
	defer b.Unlock()
	if b.open() {
		b.log.Info("the breaker has closed")
		b.broadcast()
	}
	b.failing, b.interval = nil, 0
}

// failed counts a message's first failure, and each of a probe.
func (b *breaker) failed(p pass, place string, r Result) {
	b.Lock()
	defer b.Unlock()
	switch {
	case b.open() && p.probe:
	case b.open(), place != "" && slices.Contains(b.failing, place):
		return
	default:
		b.failing = append(b.failing, place)
		if !b.open() {
			return
		}
		b.log.Warn("the breaker is open: one message at a time is tried until one succeeds", "reason", r.Reason)
	}
	longest := lastProbe
	if r.Verdict == Unsent || r.Verdict == Refused {
		longest = lastUnsentProbe
	}
	b.interval = min(max(2*b.interval, firstProbe), longest)
	b.probeAt = time.Now().Add(b.interval)
	b.broadcast()
}

func (b *breaker) tryNow() {
	b.Lock()
	defer b.Unlock()
	b.probeAt = time.Time{}
	b.broadcast()
}

func (b *breaker) pause(paused bool) {
	b.Lock()
	defer b.Unlock()
	b.paused = paused
	b.broadcast()
}

func (b *breaker) state() (paused, open bool) {
	b.Lock()
	defer b.Unlock()
	return b.paused, b.open()
}
