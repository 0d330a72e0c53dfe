package deliverylog

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
)

const (
	// A copy is first compared after compareAfter, so that other replicas can write their entries. If
	// the original is missing even then, the delay is multiplied by compareBackoff, up to maxCompareDelay.
	compareAfter    = 2 * writeEvery
	compareBackoff  = 4
	maxCompareDelay = time.Minute
	// compareRest is the pause after a round of comparisons, as a multiple of the round's duration.
	compareRest = 4
	// maxCompared limits the copies that wait for a comparison, and separately the remembered skips.
	maxCompared = 16 << 10
	// maxSampled limits the waiting copies instead, for a route that seems to have only one address.
	// A comparison costs a third as much as the duplicate itself, and such a route rarely has a skip.
	maxSampled = 128
	// One query reads up to maxHistory entries about up to eventsPerQuery events.
	eventsPerQuery = 64
	maxHistory     = 1024
)

// ComparerOptions configures a Comparer.
type ComparerOptions struct {
	Store Store
	// Compares reports whether to compare a route's copies. It must be safe for concurrent use.
	Compares func(route string) bool
	// Found is called once for each Skip, from one goroutine at a time.
	Found func(*Skip)
}

// A Comparer is a Store that finds each [Skip] among the entries that are written through it.
//
// It writes nothing itself. In the background, it looks up the events that had a duplicate by their
// keys, so its cost does not depend on the size of the log. It misses a skip if the original's entry
// was dropped, has expired or is in another replica's log, or if duplicates arrive faster than it
// can compare them. Until it has seen two addresses on a route, it compares only a sample of a burst.
type Comparer struct {
	Store
	o       ComparerOptions
	stop    context.CancelFunc
	running sync.WaitGroup
	// found contains the skips that have been reported. An entry is written again whenever its count grows.
	found map[ID]bool

	mu      sync.Mutex // guards the fields below
	waiting map[ID]comparison
	// firstURLID is the first address that was seen on each route, and several is true after another.
	firstURLID map[string]string
	several    map[string]bool
}

// A comparison is a skipped copy that waits to be compared with its original.
type comparison struct {
	skipped Entry
	delay   time.Duration
	due     time.Time
}

// NewComparer returns a Comparer that works until it is stopped.
func NewComparer(o ComparerOptions) *Comparer {
	c := &Comparer{
		Store: o.Store, o: o,
		found: map[ID]bool{}, waiting: map[ID]comparison{}, firstURLID: map[string]string{}, several: map[string]bool{},
	}
	ctx, stop := context.WithCancel(context.Background())
	c.stop = stop
	c.running.Go(func() { c.run(ctx) })
	return c
}

// Write implements Store.
func (c *Comparer) Write(ctx context.Context, entries []Entry) error {
	if err := c.Store.Write(ctx, entries); err != nil {
		return err
	}
	for i := range entries {
		e := &entries[i]
		if e.URLID == "" {
			continue
		}
		c.noteAddress(e.Route, e.URLID)
		if e.skipped() && c.o.Compares(e.Route) {
			c.schedule(e, compareAfter)
		}
	}
	return nil
}

func (c *Comparer) noteAddress(route, urlID string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if first, seen := c.firstURLID[route]; !seen {
		c.firstURLID[route] = urlID
	} else if first != urlID {
		c.several[route] = true
	}
}

// Stop ends the background work, and compares the waiting copies until ctx is done.
func (c *Comparer) Stop(ctx context.Context) {
	c.stop()
	c.running.Wait()
	c.compareDue(ctx, time.Now().Add(maxCompareDelay))
}

func (c *Comparer) schedule(skipped *Entry, delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := maxSampled
	if c.several[skipped.Route] {
		limit = maxCompared
	}
	if _, scheduled := c.waiting[skipped.ID]; scheduled || len(c.waiting) >= limit {
		return
	}
	w := comparison{skipped: *skipped, delay: delay, due: time.Now().Add(delay)}
	w.skipped.Response = nil // saves memory
	c.waiting[skipped.ID] = w
}

// takeDue removes the comparisons that are due at the given time, and returns them, oldest first.
func (c *Comparer) takeDue(at time.Time) (due []comparison) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.waiting, func(_ ID, w comparison) bool {
		if w.due.After(at) {
			return false
		}
		due = append(due, w)
		return true
	})
	slices.SortFunc(due, func(a, b comparison) int { return a.skipped.First.Compare(b.skipped.First) })
	return due
}

func (c *Comparer) run(ctx context.Context) {
	for pause := writeEvery; sleep.For(ctx, pause); {
		began := time.Now()
		c.compareDue(ctx, began)
		pause = max(writeEvery, compareRest*time.Since(began))
	}
}

// compareDue carries out the comparisons that are due at the given time. If the log cannot be read,
// they keep waiting. The Recorder reports such an outage.
func (c *Comparer) compareDue(ctx context.Context, at time.Time) {
	ctx, cancel := context.WithTimeout(ctx, writeTime)
	defer cancel()
	for chunk := range slices.Chunk(c.takeDue(at), eventsPerQuery) {
		if err := c.compare(ctx, chunk); err != nil {
			cancel() // do not try the other chunks
			for _, w := range chunk {
				c.schedule(&w.skipped, w.delay)
			}
		}
	}
}

// compare reads the histories of the copies' events, and concludes each comparison.
func (c *Comparer) compare(ctx context.Context, chunk []comparison) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	q := Query{Namespace: chunk[0].skipped.Key.Namespace, Limit: maxHistory}
	for i := range chunk {
		q.Digests = append(q.Digests, chunk[i].skipped.Key.Digest)
	}
	entries, err := c.Find(ctx, q)
	if err != nil {
		return err
	}
	if len(entries) == maxHistory { // the oldest entries may be missing, and the originals are among them
		return c.compareHalves(ctx, chunk)
	}
	histories := map[lock.Key][]Entry{}
	for _, e := range entries {
		histories[e.Key] = append(histories[e.Key], e)
	}
	for i := range chunk {
		c.conclude(&chunk[i], histories[chunk[i].skipped.Key])
	}
	return nil
}

// compareHalves splits a chunk whose histories are too long for one query. It gives up on a single
// event, because a partial history could show a skip where there was none.
func (c *Comparer) compareHalves(ctx context.Context, chunk []comparison) error {
	if len(chunk) == 1 {
		return nil
	}
	half := len(chunk) / 2
	if err := c.compare(ctx, chunk[:half]); err != nil {
		return err
	}
	return c.compare(ctx, chunk[half:])
}

func (c *Comparer) conclude(w *comparison, history []Entry) {
	originals := originalsOf(&w.skipped, history)
	if len(originals) == 0 {
		if delay := compareBackoff * w.delay; delay <= maxCompareDelay {
			c.schedule(&w.skipped, delay)
		}
		return
	}
	if c.found[w.skipped.ID] || !allElsewhere(&w.skipped, originals) {
		return
	}
	if len(c.found) == maxCompared {
		clear(c.found)
	}
	c.found[w.skipped.ID] = true
	c.noteAddress(w.skipped.Route, originals[0].URLID)
	c.o.Found(&Skip{Copy: w.skipped, Original: originals[0]})
}
