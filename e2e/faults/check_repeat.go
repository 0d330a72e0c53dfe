package faults

import (
	"slices"
	"time"
)

// reconnects is how long a gate may need to save pending outcomes after a partition: one
// timed-out write, a pause, and a second write that loses a packet. It is shorter than the
// grace period.
const reconnects = 2*storeTimeout + 1500*time.Millisecond

// slack allows for the delay between an occurrence and its recorded timestamp.
const slack = 300 * time.Millisecond

// justified reports whether there is a reason for the second of two runs. If the first one took
// effect, a gate must have logged a cause, and that cause must match what happened. A slow
// machine is not a reason.
func (c *checker) justified(before, after *Run) bool {
	if before.Effect.IsZero() {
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
	case !BehaviorOf(c.Seed, before.Event, before.Attempt).Done(), before.Ended.IsZero():
		return true // the app failed
	case logged.Cause == "responded":
		return false // the only response was a success
	}
	return c.missedResponse(before) || c.lostClaim(before, logged.Time)
}

// announcement returns the first line that announces a second run in a range of attempts.
func (c *checker) announcement(event string, first, last int) (LogLine, bool) {
	for _, l := range c.log[event] {
		if l.Msg == secondRunMessage && l.Cause != "" && first <= l.Attempt && l.Attempt <= last {
			return l, true
		}
	}
	return LogLine{}, false
}

// killedWhileLogging reports whether a gate was killed just as it started r. The log is written
// in the background, so the announcement of r may be lost.
func (c *checker) killedWhileLogging(r *Run) bool {
	return slices.ContainsFunc(c.Faults, func(f Fault) bool {
		return f.Excuses == Death && f.hits(r.Gate, r.Began.Add(-restartOverlap), r.Began.Add(time.Second))
	})
}

// missedResponse reports whether the gate logged that it got no response to r. A timeout must
// have lasted its full time, and a broken connection needs an injected fault.
func (c *checker) missedResponse(r *Run) bool {
	return slices.ContainsFunc(c.log[r.Event], func(l LogLine) bool {
		if l.Gate != r.Gate || l.Attempt != r.Attempt || l.Error != "timeout" && l.Error != "broken" {
			return false
		}
		if c.Workers {
			return true // a worker disconnects when its own request to the app fails
		}
		took := time.Duration(l.Micros) * time.Microsecond
		if l.Error == "timeout" {
			return took >= upstreamTimeout-slack
		}
		return slices.ContainsFunc(c.Faults, func(f Fault) bool {
			return f.Excuses == ResponseLost && f.hits(r.Gate, l.Time.Add(-took-slack), l.Time)
		})
	})
}

// lostClaim reports whether an injected fault kept the gate from saving the outcome of r before
// the takeover. The gate must have died, or have been the only one that was cut off from the
// store. An outage that affects all gates is covered by the grace period.
func (c *checker) lostClaim(r *Run, takeover time.Time) bool {
	// A clock leap can expire a running attempt's claim, which may have been taken up to one
	// lease before the run began. It does not affect done claims.
	if c.leapt(r.Began.Add(-lease-slack), r.Ended.Add(slack)) {
		return true
	}
	return slices.ContainsFunc(c.Faults, func(f Fault) bool {
		return f.Excuses == Death && f.hits(r.Gate, r.Began.Add(-restartOverlap), takeover) ||
			f.Excuses == CutOff && f.hits(r.Gate, takeover.Add(-reconnects), takeover)
	})
}

// hits reports whether the fault affected a gate at any time in a period.
func (f *Fault) hits(gate int, from, to time.Time) bool {
	return (f.Gate == gate || f.Gate < 0) && f.From.Before(to) && f.To.After(from)
}
