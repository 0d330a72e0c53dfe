package lock

import (
	"context"
	"sync"
	"time"
)

// BackgroundOptions says what is done in the background, and for whom.
type BackgroundOptions struct {
	Namespace string
	// Lease is the leader lease. The sweep runs at least every third of it.
	// Default 30 s.
	Lease time.Duration
	// PurgeBatch is how many records one transaction removes at the most. Default
	// 500.
	PurgeBatch int
	// Policies are those of the scopes where a witness is asked; others may be
	// left out.
	Policies map[string]*Policy
	// RetryWindows say, by scope, for how long the sender goes on sending: a claim
	// that isn't done and had no delivery for longer is unfinished.
	RetryWindows map[string]time.Duration
	// FiguresEvery is how often figures are taken. Default 1 min.
	FiguresEvery time.Duration
	// Figures takes them, on the replica that leads; it gets nil while another
	// does, or may, for then that one has them. It must not block.
	Figures func(*Figures)
}

// A Background is the work that nobody waits for: the sweep, which writes
// unknown for attempts that were not heard of again and asks witnesses; the
// purge of what is past retention; and the taking of figures. Each replica
// starts one, and one at a time does the work.
type Background struct {
	g        *Gate
	catalog  Catalog
	o        BackgroundOptions
	leader   *leaderLease
	shutdown context.Context
	stop     context.CancelFunc
	done     sync.WaitGroup

	// What follows is touched by its goroutine alone.

	led         time.Time // when it last had the lead, or began
	stopFigures func()    // nil: none are taken
	more        bool      // the last purge was not done when its time was over
	poller      witnessPoller
}

// StartBackground begins the work. It tells the Gate's observer what it did and
// what failed.
func StartBackground(g *Gate, c Catalog, o BackgroundOptions) *Background {
	if o.Lease == 0 {
		o.Lease = 30 * time.Second
	}
	if o.PurgeBatch == 0 {
		o.PurgeBatch = 500
	}
	if o.FiguresEvery == 0 {
		o.FiguresEvery = time.Minute
	}
	if o.Figures == nil {
		o.Figures = func(*Figures) {}
	}
	b := &Background{g: g, catalog: c, o: o, leader: newLeaderLease(g.store, o.Namespace, "background", o.Lease)}
	b.shutdown, b.stop = context.WithCancel(context.Background())
	b.poller = witnessPoller{stopped: make(map[string]Cursor), useless: make(map[Key]Version)}
	b.led = time.Now()
	b.done.Go(func() { b.run(b.shutdown) })
	return b
}

// Close ends the work, waits for what is under way, and lets another replica go
// on at once. It is called before the Gate is closed.
func (b *Background) Close() {
	b.stop()
	b.done.Wait()
}

func (b *Background) run(ctx context.Context) {
	for {
		start := time.Now()
		more := b.once(ctx)
		pause := max(scattered(b.o.Lease/3)-time.Since(start), b.o.Lease/8)
		if more {
			pause = 0
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), b.g.timeout)
			defer cancel()
			if err := b.leader.give(last); err != nil {
				b.failed(err)
			}
			return
		}
	}
}

// once does a round, if the lead is this replica's. It ends well before the
// leader lease, and reports whether there is more to purge. Witnesses come last, and
// have time of their own: they may be slow, or many of them asked.
func (b *Background) once(ctx context.Context) (more bool) {
	whole, cancel := context.WithTimeout(ctx, b.o.Lease*3/4)
	defer cancel()
	purging, stop := context.WithTimeout(ctx, b.o.Lease*5/8) // a sweep may take all of its time
	defer stop()
	ctx, end := context.WithTimeout(ctx, b.o.Lease/2)
	defer end()
	b.adopt()
	has, err := b.leader.claim(ctx)
	if err != nil && b.shutdown.Err() == nil {
		b.failed(err)
	}
	if b.leader.lost {
		b.g.observe(Event{Kind: EventForgotten, Scope: LeaderScope, Key: b.leader.rec.Key})
	}
	if !has && err == nil {
		b.g.observe(Event{Kind: EventOtherLeads})
	}
	if has {
		b.led = time.Now()
	} else if err == nil || time.Since(b.led) > b.o.Lease { // one renewal that fails ends no alert
		b.dropFigures()
	}
	b.more = false
	if !has {
		return false
	}
	if err := b.sweep(ctx); err != nil && b.shutdown.Err() == nil {
		b.failed(err)
	}
	if err := b.purge(purging); err != nil && b.shutdown.Err() == nil {
		b.failed(err)
	}
	b.startFigures()
	if err := b.pollWitnesses(whole); err != nil && whole.Err() == nil {
		b.failed(err)
	}
	return b.more
}

// adopt flushes what processes left pending that have ended and left their journal in this one's
// folder. Each replica does, for it need not be the one that leads that finds it.
func (b *Background) adopt() {
	journal := b.g.pending.journal
	if journal == nil {
		return
	}
	saved, err := journal.Adopt()
	if found := savedBefore(saved); len(found) > 0 {
		b.g.pending.keep(found)
	}
	if err != nil {
		b.failed(err)
	}
}

func (b *Background) failed(err error) { b.g.observe(Event{Kind: EventBackgroundErr, Err: err}) }

// purge removes what is past retention, and leaves half of the round for the rest of
// the work.
func (b *Background) purge(ctx context.Context) error {
	part, cancel := context.WithTimeout(ctx, b.o.Lease/4)
	defer cancel()
	err := PurgeAll(part, b.catalog, b.o.Namespace, b.o.PurgeBatch, func(n int, err error) {
		b.g.observe(Event{Kind: EventPurged, N: n, Err: err})
	})
	b.more = part.Err() != nil
	if b.more {
		return ctx.Err()
	}
	return err
}
