package consume

import (
	"context"
	"sync"
	"time"
)

// Stages is how many tries may run for each request that the app takes at a time: one is being
// claimed, one is at the app, one is being settled.
const Stages = 3

const (
	// maxStoreTime is the most that is made up for: a store that stalls gains nothing by more claims.
	maxStoreTime = 20 * time.Millisecond
	// maxSlotWait is how long a claim is held for an app that has become slow.
	maxSlotWait = time.Second
	// quick is the time of an app beside which a call to the broker for each message would be felt.
	quick = 20 * time.Millisecond
	// averageMemory is about how many tries a moving average is of.
	averageMemory = 16
)

// A limiter bounds the requests at the app, and the tries that run.
//
// Each try is a claim that a crash may leave unknown, sent or not. So there are only as many
// more tries than requests as keep the app busy while the store writes, by Little's law:
// concurrency × the store's time ÷ the app's; twice that, for writes end in batches, and rounded
// down. Before a slow app that is none.
type limiter struct {
	slots chan struct{} // one for each request at the app
	tries chan struct{} // one for each try, and those that are withheld

	mu         sync.Mutex // guards what follows
	withheld   int
	store, app time.Duration // moving averages, of tries that succeeded
	succeeded  int           // how many they are of, up to their memory
}

func newLimiter(concurrency int) *limiter {
	l := &limiter{slots: make(chan struct{}, concurrency), tries: make(chan struct{}, Stages*concurrency)}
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

// A permit lets one try run, and is its Request.Slot.
type permit struct {
	*limiter
	wanted func() bool // whether the message is still to be sent

	held, denied bool          // the slot
	since        time.Time     // the present stage began
	store, app   time.Duration // so far
}

// begin waits until a try may run. Nil: ctx is over.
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
		p.held, p.app = false, p.lap()
		<-p.slots
	}
}

func (p *permit) lap() time.Duration {
	before := p.since
	p.since = time.Now()
	return p.since.Sub(before)
}

// end moves the limit one step towards what is needed.
func (p *permit) end(v Verdict) {
	p.Release()
	l := p.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	switch v {
	case Done:
		l.store += (min(p.store+p.lap(), maxStoreTime) - l.store) / averageMemory
		l.app += (p.app - l.app) / averageMemory
		l.succeeded = min(l.succeeded+1, averageMemory)
	case Unsent, Deferred, InDoubt:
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
