package faults

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/sleep"
)

// A sender acts as a provider: it retries each event on a random replica until it gets a
// 2xx.
type sender struct {
	gates  []*gate
	http   *harness.Sender
	shape  Shape
	events []harness.Event // all events of the scenario
	// backoff is how much the pause between deliveries of an event grows after each try. The
	// pause stops growing after ten tries.
	backoff time.Duration

	mu         sync.Mutex // guards deliveries
	deliveries []*Delivery
}

// deliver sends one delivery and records the response for each of its events.
func (s *sender) deliver(ctx context.Context, m message, to int, senderTimeout time.Duration) *Delivery {
	ctx, cancel := context.WithTimeout(ctx, senderTimeout)
	defer cancel()
	d := &Delivery{Event: m.events[0], InBatch: len(m.events) > 1, Gate: to, Sent: time.Now()}
	if s.gates[to].claims != "" {
		s.work(ctx, d)
	} else if resp := s.http.Send(ctx, s.gates[to].URL+harness.WebhookPath, m.delivery()); resp.Err == nil {
		d.Status = resp.Status
		d.Result = resp.Result()
		d.Body = resp.Body
		d.Known = resp.Header.Get("Idempotent-Replayed") != ""
	}
	d.Finished = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, event := range m.events {
		own := *d
		own.Event = event
		s.deliveries = append(s.deliveries, &own)
	}
	return d
}

// untilOK sends an event until it gets a 2xx or ctx is done. It sometimes sends to both
// replicas at once, or disconnects early.
func (s *sender) untilOK(ctx context.Context, e harness.Event, rng *rand.Rand) {
	if !sleep.For(ctx, between(rng, 0, spread)) {
		return
	}
	var twin sync.WaitGroup
	defer twin.Wait()
	for tries := 0; ctx.Err() == nil; tries++ {
		to, senderTimeout := rng.IntN(2), 8*time.Second
		if rng.IntN(4) == 0 {
			senderTimeout = between(rng, 50*ms, 900*ms)
		}
		if tries == 0 && rng.IntN(3) == 0 {
			m := s.shape.randomMessage(e, s.events, rng)
			twin.Go(func() { s.deliver(ctx, m, 1-to, 8*time.Second) })
		}
		m := s.shape.randomMessage(e, s.events, rng)
		if s.deliver(ctx, m, to, senderTimeout).OK() || !sleep.For(ctx, between(rng, 50*ms, 500*ms)+time.Duration(min(tries, 10))*s.backoff) {
			return
		}
	}
}

// replays sends each event to each replica until the response shows that it is done.
func (s *sender) replays(ctx context.Context, events []harness.Event) {
	var all sync.WaitGroup
	defer all.Wait()
	slots := make(chan struct{}, 16)
	for _, e := range s.acknowledgedFirst(events) {
		for to := range s.gates {
			slots <- struct{}{}
			all.Go(func() {
				defer func() { <-slots }()
				for !s.deliver(ctx, s.shape.messageOf(e), to, 8*time.Second).Done() && sleep.For(ctx, 200*ms) {
				}
			})
		}
	}
}

// acknowledgedFirst moves the events that never got a 2xx to the end. Otherwise they could
// use up the time for replays, and a repeat of an acknowledged event would go unnoticed.
func (s *sender) acknowledgedFirst(events []harness.Event) []harness.Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	acknowledged := map[string]bool{}
	for _, d := range s.deliveries {
		if d.OK() {
			acknowledged[d.Event] = true
		}
	}
	var first, last []harness.Event
	for _, e := range events {
		if acknowledged[e.ID] {
			first = append(first, e)
		} else {
			last = append(last, e)
		}
	}
	return append(first, last...)
}
