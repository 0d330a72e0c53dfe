package lock

import "time"

// addWaiter puts a flight among those that wait for their records to change.
func (g *Gate) addWaiter(f *flight) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, it := range f.items {
		g.waiters[it.Key.Digest] = append(g.waiters[it.Key.Digest], f)
	}
}

// removeWaiter takes it away again.
func (g *Gate) removeWaiter(f *flight) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, it := range f.items {
		d := it.Key.Digest
		others := g.waiters[d][:0]
		for _, o := range g.waiters[d] {
			if o != f {
				others = append(others, o)
			}
		}
		g.waiters[d] = others
		if len(others) == 0 {
			delete(g.waiters, d)
		}
	}
}

// wake makes the flights that wait for a record look at it again.
func (g *Gate) wake(d Digest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, f := range g.waiters[d] {
		f.mu.Lock()
		f.woken = true
		f.mu.Unlock()
		f.notify()
	}
}

// watch wakes waiters as the store tells of records that came to rest. When
// the store stops telling it begins again, with backoff; waiters poll anyhow.
func (g *Gate) watch(w Watcher) {
	const most = 30 * time.Second
	pause := time.Second
	for g.shutdown.Err() == nil {
		start := time.Now()
		if err := w.Watch(g.shutdown, g.wake); err != nil && g.shutdown.Err() == nil {
			g.observe(Event{Kind: EventStoreError})
		}
		if time.Since(start) > most {
			pause = time.Second
		}
		timer := time.NewTimer(scattered(pause))
		select {
		case <-timer.C:
		case <-g.shutdown.Done():
			timer.Stop()
		}
		pause = min(2*pause, most)
	}
}
