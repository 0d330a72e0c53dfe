package consume

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"oncegate/telemetry"
	"oncegate/telemetry/fleet"
)

// figures are a consumer's, as [fleet.Queue] describes them.
type figures struct {
	done, duplicates, parked, dead, skipped, redeliveries, lag atomic.Int64

	connected, stalled atomic.Bool
	trouble            atomic.Pointer[trouble]
}

// trouble is the last error that was logged.
type trouble struct {
	text string
	at   time.Time
}

const (
	troubleShownFor = time.Minute
	maxTrouble      = 512 // bytes
)

// report tells of an error, if there is one: of the same twice a minute, of any once a second.
func (c *consumer) report(err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	text := err.Error()
	text = text[:min(len(text), maxTrouble)]
	last := c.trouble.Load()
	if last != nil && (time.Since(last.at) < time.Second || last.text == text && time.Since(last.at) < troubleShownFor/2) {
		return
	}
	if c.trouble.CompareAndSwap(last, &trouble{text, time.Now()}) {
		c.log.Error("a queue's consumer has trouble, and keeps trying", "error", text)
	}
}

func (c *consumer) status() fleet.Queue {
	inFlight, oldest := c.window.inFlight()
	s := fleet.Queue{
		Name: c.queue.Name, Source: c.queue.Provider, Scope: c.queue.Scope, State: fleet.QueueConsuming,
		Lag: c.lag.Load(), InFlight: int64(inFlight), Oldest: oldest.Seconds(),
		Done: c.done.Load(), Duplicates: c.duplicates.Load(), Parked: c.parked.Load(), Dead: c.dead.Load(),
		Skipped: c.skipped.Load(), Redeliveries: c.redeliveries.Load(),
	}
	switch paused, open := c.breaker.state(); {
	case paused:
		s.State = fleet.QueuePaused
	case !c.connected.Load(), c.stalled.Load():
		s.State = fleet.QueueDisconnected
	case open && inFlight > 0: // with nothing to try it keeps nothing back
		s.State = fleet.QueueBreakerOpen
	}
	if last := c.trouble.Load(); last != nil && time.Since(last.at) < troubleShownFor {
		s.Error = last.text
	}
	return s
}

// Metrics is Status, as telemetry takes it.
func (cs *Consumers) Metrics() (queues []telemetry.Queue) {
	for _, s := range cs.Status() {
		states := map[string]int64{fleet.QueueConsuming: 0, fleet.QueuePaused: 0, fleet.QueueBreakerOpen: 0, fleet.QueueDisconnected: 0}
		states[s.State] = 1
		queues = append(queues, telemetry.Queue{
			Name: s.Name, States: states, Lag: s.Lag, InFlight: s.InFlight, Oldest: s.Oldest, Redeliveries: s.Redeliveries,
			Ended: map[string]int64{"done": s.Done, "duplicate": s.Duplicates, "parked": s.Parked, "dead": s.Dead, "skipped": s.Skipped},
		})
	}
	return queues
}
