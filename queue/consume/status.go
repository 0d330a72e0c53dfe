package consume

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"oncegate/telemetry"
	"oncegate/telemetry/fleet"
)

// stats contains a consumer's counters. See [fleet.Queue].
type stats struct {
	done, duplicates, parked, skipped, redeliveries, lag, prefetched, stuck atomic.Int64

	*losses
	// progressed is when a message last finished, or when none was waiting.
	progressed moment

	connected, stalled atomic.Bool
	lastError          atomic.Pointer[loggedError]
}

// losses counts the messages that left a queue without being handled. Notifications depend on these
// counters, so a consumer passes them on to the one that replaces it after a reload.
type losses struct {
	dead, deadInARow, deleted      atomic.Int64
	lastDead, lastDeleted, lastGap moment
	gaps                           atomic.Pointer[[]string]
}

// A moment is a time that goroutines may mark and read concurrently.
type moment struct{ at atomic.Pointer[time.Time] }

func (m *moment) mark() { m.at.Store(new(time.Now())) }

// time returns the time of the last call to mark, or the zero time.
func (m *moment) time() time.Time { return *cmp.Or(m.at.Load(), new(time.Time)) }

func (c *consumer) noteBacklog(b Backlog) {
	c.lag.Store(b.Waiting)
	c.prefetched.Store(b.Prefetched)
	c.stuck.Store(int64(b.Stuck))
	if inFlight, _ := c.window.inFlight(); inFlight == 0 && b.Waiting == 0 && b.Prefetched == 0 {
		c.progressed.mark()
	}
	if b.Deleted > 0 {
		c.deleted.Add(b.Deleted)
		c.lastDeleted.mark()
		c.log.Error("the broker deleted messages before they were read", "count", b.Deleted)
	}
	for _, gap := range b.Gaps {
		all := slices.Concat(c.recentGaps(), []string{gap})
		c.gaps.Store(new(all[max(0, len(all)-maxGaps):]))
		c.lastGap.mark()
		c.log.Error("skipped records, because the group's offset was beyond the end of their partition", "records", gap)
	}
}

// maxGaps limits the gaps in a heartbeat. The log has all of them.
const maxGaps = 10

func (l *losses) recentGaps() []string { return *cmp.Or(l.gaps.Load(), new([]string)) }

// A loggedError is an error message and the time when it was logged.
type loggedError struct {
	text string
	at   time.Time
}

const (
	errorShownFor  = time.Minute
	maxErrorLength = 512 // bytes
)

// report logs err unless it is nil. It logs at most once a second, and repeats the same
// error at most twice a minute.
func (c *consumer) report(err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	text := err.Error()
	text = text[:min(len(text), maxErrorLength)]
	last := c.lastError.Load()
	if last != nil {
		quietFor := time.Second
		if last.text == text {
			quietFor = errorShownFor / 2
		}
		if time.Since(last.at) < quietFor {
			return
		}
	}
	if c.lastError.CompareAndSwap(last, &loggedError{text, time.Now()}) {
		c.log.Error("queue consumer error; retrying", "error", text)
	}
}

func (c *consumer) status() fleet.Queue {
	inFlight, oldest := c.window.inFlight()
	oldest = max(oldest, time.Duration(c.stuck.Load()))
	idle := max(0, time.Since(c.progressed.time())-c.window.longestTry()) // a slow handler is not idle
	q := fleet.Queue{
		Name: c.queue.Name, Source: c.queue.Provider, Scope: c.queue.Scope, State: fleet.QueueConsuming,
		Lag: c.lag.Load(), InFlight: int64(inFlight) + c.prefetched.Load(), Oldest: oldest.Seconds(),
		Done: c.done.Load(), Duplicates: c.duplicates.Load(), Parked: c.parked.Load(), Dead: c.dead.Load(),
		Skipped: c.skipped.Load(), Redeliveries: c.redeliveries.Load(),
		Idle: idle.Seconds(), DeadInARow: c.deadInARow.Load(), LastDead: c.lastDead.time(),
		Deleted: c.deleted.Load(), LastDeleted: c.lastDeleted.time(), Gaps: c.recentGaps(), LastGap: c.lastGap.time(),
	}
	switch paused, open := c.breaker.state(); {
	case paused:
		q.State = fleet.QueuePaused
	case !c.connected.Load(), c.stalled.Load():
		q.State = fleet.QueueDisconnected
	case open && inFlight > 0: // an open breaker matters only if messages are waiting
		q.State = fleet.QueueBreakerOpen
		q.OpenFor = c.breaker.sinceOpened().Seconds()
	}
	if last := c.lastError.Load(); last != nil && time.Since(last.at) < errorShownFor {
		q.Error = last.text
	}
	return q
}

// Metrics returns the consumers' status in the form that package telemetry needs.
func (cs *Consumers) Metrics() (queues []telemetry.Queue) {
	for _, q := range cs.Status() {
		states := map[string]int64{fleet.QueueConsuming: 0, fleet.QueuePaused: 0, fleet.QueueBreakerOpen: 0, fleet.QueueDisconnected: 0}
		states[q.State] = 1
		queues = append(queues, telemetry.Queue{
			Name: q.Name, States: states, Lag: q.Lag, InFlight: q.InFlight,
			Ended: map[string]int64{"done": q.Done, "duplicate": q.Duplicates, "parked": q.Parked, "dead": q.Dead, "skipped": q.Skipped},
		})
	}
	return queues
}
