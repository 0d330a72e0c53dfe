package faults

import (
	"slices"
	"time"
)

// reconnects is how long oncegate may need to save pending outcomes after a network
// partition ends. It allows for one write that times out, a pause, and a second write that
// loses a packet. It is shorter than the grace period.
const reconnects = 2*storeTimeout + 1500*time.Millisecond

// slack allows for the delay between an occurrence and its recorded timestamp.
const slack = 300 * time.Millisecond

// justified reports whether oncegate was allowed to start the second of two runs of an
// event. That is always so if the first run had no effect, or the operator has asked for a rerun.
// Otherwise oncegate must have logged a cause that matches what really happened, such as an app
// failure or an injected fault.
func (c *checker) justified(before, after *Run) bool {
	if before.Effect.IsZero() && !before.Skipped || c.reruns(after) > 0 {
		return true
	}
	// Attempts that never reached the app may lie between the two runs.
	logged, ok := c.announcement(before.Event, before.Attempt+1, after.Attempt)
	switch {
	case !ok && !c.killedWhileLogging(after):
		return false
	case !ok:
		logged.Time = after.Began
	}
	switch {
	case !before.behavior(c.Seed).Done(), before.Ended.IsZero():
		return true // the app failed
	case logged.Cause == "responded":
		return false // the only response was a success
	}
	return c.missedResponse(before) || c.lostClaim(before, logged.Time)
}

// announcement returns the first log line in which oncegate warned of a possible second run
// of event, with an attempt number from first to last.
func (c *checker) announcement(event string, first, last int) (LogLine, bool) {
	for _, l := range c.log[event] {
		if l.Msg == secondRunMessage && l.Cause != "" && first <= l.Attempt && l.Attempt <= last {
			return l, true
		}
	}
	return LogLine{}, false
}

// killedWhileLogging reports whether oncegate was killed or stopped just as it started r.
// Logs are written in the background, so the warning that r is a possible second run may
// have been lost.
func (c *checker) killedWhileLogging(r *Run) bool {
	return slices.ContainsFunc(c.Faults, func(f Fault) bool {
		return f.Excuses == Death && f.hits(r.Gate, r.Began.Add(-restartOverlap), r.Began.Add(time.Second))
	})
}

// missedResponse reports whether oncegate logged that it got no response to r, and the log
// line is credible. A timeout is credible if it lasted for appLimit, and a broken
// connection if a fault was injected at that time.
func (c *checker) missedResponse(r *Run) bool {
	return slices.ContainsFunc(c.log[r.Event], func(l LogLine) bool {
		if l.Gate != r.Gate || l.Attempt != r.Attempt {
			return false
		}
		if l.Error != "timeout" && l.Error != "broken" {
			return false
		}
		if c.Workers {
			return true // a worker disconnects when its own request to the app fails
		}
		took := time.Duration(l.Micros) * time.Microsecond
		if l.Error == "timeout" {
			return took >= appLimit-slack
		}
		return slices.ContainsFunc(c.Faults, func(f Fault) bool {
			return f.Excuses == ResponseLost && f.hits(r.Gate, l.Time.Add(-took-slack), l.Time)
		})
	})
}

// lostClaim reports whether an injected fault kept oncegate from saving the outcome of r
// before the next attempt took over the claim. That can happen if the replica died, if it
// alone was cut off from the store, or if the store's clock jumped. An outage that affects
// all replicas does not count, because the grace period gives them time to save their
// outcomes.
func (c *checker) lostClaim(r *Run, takeover time.Time) bool {
	// A large jump of the store's clock expires the lease of a running attempt, but does not
	// affect a done claim. The claim may have been created up to one lease before the app
	// began the run.
	if c.leapt(r.Began.Add(-lease-slack), r.Ended.Add(slack)) {
		return true
	}
	return slices.ContainsFunc(c.Faults, func(f Fault) bool {
		died := f.Excuses == Death && f.hits(r.Gate, r.Began.Add(-restartOverlap), takeover)
		cutOff := f.Excuses == CutOff && f.hits(r.Gate, takeover.Add(-reconnects), takeover)
		return died || cutOff
	})
}

// hits reports whether the fault affected the oncegate replica with the given number at any
// time between from and to.
func (f *Fault) hits(gate int, from, to time.Time) bool {
	affectsGate := f.Gate == gate || f.Gate < 0
	return affectsGate && f.From.Before(to) && f.To.After(from)
}
