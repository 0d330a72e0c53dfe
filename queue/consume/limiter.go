package consume

import (
	"context"
	"sync"
	"time"

	"oncegate/config"
)

// Stages is how many messages may be in progress for each concurrent request that the app is
// allowed: one being claimed, one at the app, and one being settled.
const Stages = 3

const (
	// maxStoreTime caps the measured store latency, because more claims would not help a
	// stalled store.
	maxStoreTime = 20 * time.Millisecond
	// maxSlotWait is how long a claimed message waits for a request slot before its claim is
	// released.
	maxSlotWait = time.Second
	// quick is the app latency below which receiving messages one by one would limit
	// throughput.
	quick = 20 * time.Millisecond
	// averageMemory is the approximate number of tries in a moving average.
	averageMemory = 16
)

// A limiter limits concurrent requests to the app, and concurrent tries. A try covers
// claiming a message, sending it to the app and settling the claim.
//
// Allowing more tries than requests keeps the app busy while the store is writing, but a
// crash can leave each extra message with an unknown outcome. The limiter therefore allows
// only as many extra tries as Little's law requires: concurrency × store latency ÷ app
// latency, doubled because writes finish in batches. For a slow app, this rounds down to
// zero.
type limiter struct {
	slots chan struct{} // one element per request at the app
	tries chan struct{} // one element per try, plus withheld elements that lower the limit

	mu         sync.Mutex // guards the fields below
	withheld   int
	store, app time.Duration // moving average latencies of successful tries
	succeeded  int           // number of samples, up to averageMemory
}

// stagesOf returns how many of q's messages may be in progress for each concurrent request
// to the app. With "on_unknown: hold" the result is 1, because after a crash an operator
// would have to resolve every message that was claimed in advance.
func stagesOf(q *config.Queue) int {
	if q.OnUnknown == config.UnknownHold {
		return 1
	}
	return Stages
}

func newLimiter(concurrency, stages int) *limiter {
	l := &limiter{slots: make(chan struct{}, concurrency), tries: make(chan struct{}, stages*concurrency)}
	for ; l.withheld < cap(l.tries)-concurrency; l.withheld++ {
		l.tries <- struct{}{}
	}
	return l
}

func (l *limiter) appIsQuick() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.succeeded == averageMemory && l.app < quick
}

// A permit allows one try. It implements engine.Throttle.
type permit struct {
	*limiter
	wanted func() bool // reports whether the message should still be sent

	held, denied bool          // whether a request slot was acquired or denied
	since        time.Time     // start of the current stage
	store, app   time.Duration // time spent so far
}

// begin waits until a try may run. It returns nil if ctx ends first.
func (l *limiter) begin(ctx context.Context, wanted func() bool) *permit {
	select {
	case l.tries <- struct{}{}:
		return &permit{limiter: l, wanted: wanted, since: time.Now()}
	case <-ctx.Done():
		return nil
	}
}

func (p *permit) Acquire(ctx context.Context) bool {
	p.store += p.lap()
	select {
	case p.slots <- struct{}{}:
		p.held = true
	case <-time.After(maxSlotWait):
	case <-ctx.Done():
	}
	p.lap()
	p.denied = !p.held || !p.wanted()
	return !p.denied
}

func (p *permit) Release() {
	if p.held {
		p.held = false
		p.app = p.lap()
		<-p.slots
	}
}

func (p *permit) lap() time.Duration {
	before := p.since
	p.since = time.Now()
	return p.since.Sub(before)
}

// end releases the permit and updates the average latencies of the store and the app. It
// then moves the limit on concurrent tries, by at most one, towards the number needed to
// keep the app busy.
func (p *permit) end(r Result) {
	p.Release()
	l := p.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case r.Verdict == Done:
		l.store += (min(p.store+p.lap(), maxStoreTime) - l.store) / averageMemory
		l.app += (p.app - l.app) / averageMemory
		l.succeeded = min(l.succeeded+1, averageMemory)
	case r.Verdict == Unsent, r.Verdict == Unknown, r.Unavailable:
		l.store = 0
	}
	needed := cap(l.slots) + int(time.Duration(2*cap(l.slots))*l.store/max(l.app, time.Microsecond))
	switch limit := cap(l.tries) - l.withheld; {
	case limit > needed:
		l.withheld++
		return
	case limit < needed && l.withheld > 0:
		l.withheld--
		<-l.tries
	}
	<-l.tries
}
