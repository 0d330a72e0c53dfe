package inbox

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/lock"
)

const (
	// pollEvery is how late an event may be that nobody has offered: a retry, or another
	// replica's.
	pollEvery = 500 * time.Millisecond
	// pollSize bounds the candidates that are read at a time, however long the backlog.
	pollSize = 256
	// rateSlack is how far the rate makes up for timers that were late.
	rateSlack = 10 * time.Millisecond
)

// A dispatcher hands what is due in one scope to workers. It takes nothing in the
// store: what it has not begun is any replica's.
type dispatcher struct {
	in    *Inbox
	name  string
	scope atomic.Pointer[Scope] // nil: no route has it any more
	wake  chan struct{}

	paused, draining atomic.Bool
	outOfOrder       atomic.Int64
	switchesRead     time.Time // by run alone

	mu         sync.Mutex     // guards what follows
	candidates []*lock.Record // as lock.Catalog.Due has them
	taken      int            // since the last poll
	polled     time.Time
	last       lock.Key // that the last poll returned
	behind     bool     // more is due than are candidates
	working    map[lock.Key]bool
	notBefore  time.Time // of the next start
	breaker    breaker
}

func newDispatcher(in *Inbox, name string) *dispatcher {
	return &dispatcher{in: in, name: name, wake: make(chan struct{}, 1), working: map[lock.Key]bool{}}
}

// settings is nil where there is no dispatcher, or no route.
func (d *dispatcher) settings() *Scope {
	if d == nil {
		return nil
	}
	return d.scope.Load()
}

func (d *dispatcher) run() {
	select {
	case <-d.in.started:
	case <-d.in.ctx.Done():
		return
	}
	for running := true; running; {
		if wait, err := d.step(); err != nil {
			d.storeFailed(err)
			running = d.in.sleep(pollEvery, nil)
		} else {
			running = d.in.sleep(wait, d.wake)
		}
	}
}

// step starts a worker or polls, where it is time, and returns how long there is nothing to do
// unless it is woken.
func (d *dispatcher) step() (time.Duration, error) {
	s := d.settings()
	if _, backlog := d.in.lookUp(d.name); s == nil || !s.On && backlog.Events == 0 {
		return idleCount, nil
	}
	if err := d.readSwitches(); err != nil || d.paused.Load() {
		return pollEvery, err
	}
	j, wait := d.take()
	switch {
	case j != nil:
		d.in.wg.Go(func() { d.work(j) })
	case wait <= 0:
		return 0, d.poll(s)
	}
	return min(wait, pollEvery), nil
}

// take returns the next job. Where none may begin it says for how long; not at all, where a
// poll has to come first.
func (d *dispatcher) take() (*job, time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.settings()
	if s == nil || d.paused.Load() || d.in.ctx.Err() != nil || len(d.working) >= s.Concurrency || d.breaker.probing {
		return nil, pollEvery
	}
	if wait := max(time.Until(d.notBefore), d.breaker.UntilProbe()); wait > 0 {
		return nil, wait
	}
	untilPoll := pollEvery - time.Since(d.polled)
	for untilPoll > 0 && len(d.candidates) > 0 {
		r := d.candidates[0]
		if key, chosen := d.breaker.choose(); chosen {
			r = &lock.Record{Key: key}
		} else {
			d.candidates = d.candidates[1:]
		}
		d.taken++
		if !d.working[r.Key] {
			d.working[r.Key], d.breaker.probing = true, d.breaker.IsOpen()
			d.notBefore = time.Now().Add(s.Interval - min(time.Since(d.notBefore), rateSlack))
			return &job{s, r, d.breaker.probing}, 0
		}
	}
	if d.behind {
		return nil, 0
	}
	return nil, untilPoll
}

func (d *dispatcher) poll(s *Scope) error {
	d.mu.Lock()
	limit := min(max(2*d.taken, 4*s.Concurrency), pollSize) // few for a slow app
	d.candidates, d.taken, d.behind = nil, 0, false         // the store knows of them, and in the right order
	working := maps.Clone(d.working)
	d.mu.Unlock()
	due, err := d.in.o.Gate.Candidates(d.in.o.Store, d.in.o.Namespace, d.name, limit)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(due) == limit { // the same again would be what this process can do nothing about
		d.behind, d.last = due[limit-1].Key != d.last, due[limit-1].Key
	}
	found := make([]*lock.Record, 0, len(due))
	for i := range due {
		if !working[due[i].Key] {
			found = append(found, &due[i])
		}
	}
	d.candidates, d.polled = append(found, d.candidates...), time.Now()
	return nil
}

// dodge gets out of the way of a replica that has the same candidates: it goes on somewhere else
// among them, and has each read before it is begun. It has the mutex.
func (d *dispatcher) dodge() {
	at := rand.N(len(d.candidates) + 1)
	d.candidates = slices.Concat(d.candidates[at:], d.candidates[:at])
	for _, r := range d.candidates {
		r.Request = nil
	}
}

// offerNew makes a candidate of an event that has just been stored, unless others are before it.
func (d *dispatcher) offerNew(r lock.Record) {
	if len(r.Request) > lock.MaxDueRequest {
		r.Request = nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.breaker.newest = r.Key
	d.behind = d.behind || len(d.candidates) >= pollSize
	if !d.behind {
		d.candidates = append(d.candidates, &r)
		notify(d.wake)
	}
}

// offerNext makes a candidate of the event whose turn it has become on its object.
func (d *dispatcher) offerNext(k lock.Key) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.candidates) < 2*pollSize && !slices.ContainsFunc(d.candidates, func(r *lock.Record) bool { return r.Key == k }) {
		d.candidates = append(d.candidates, &lock.Record{Key: k})
		notify(d.wake)
	}
}

// storeFailed says little: a store that is away has louder voices.
func (d *dispatcher) storeFailed(err error) {
	if d.in.ctx.Err() == nil {
		d.in.o.Log.Debug("the inbox waits for the store", "scope", d.name, "error", err)
	}
}
