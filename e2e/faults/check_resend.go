package faults

import "time"

// Attended is the additional invariant for scenarios in which the operator resends events.
const Attended Invariant = "a held or done event runs only once for each retry by an operator"

// attended checks the event's runs after the first that the app did not decline. That run leaves
// the event held or done, and no retry may release it for the sender.
func (c *checker) attended(event string) {
	held := false
	used := 0
	for _, r := range c.runs[event] {
		if held {
			used++
		}
		if allowed, _ := c.resendsBefore(event, r.Began); used > allowed {
			c.violated(Attended, event, "attempt %d needs retry number %d, but only %d can have reached the app", r.Attempt, used, allowed)
			return
		}
		held = held || !r.behavior(c.Seed).Declined
	}
}

// resendsBefore counts the operator's retries of an event that began before a moment, and may have
// reached the app. reruns is the number of those that followed an effect.
func (c *checker) resendsBefore(event string, moment time.Time) (all, reruns int) {
	for _, r := range c.Resends {
		if r.Event != event || r.Unsent || !r.Sent.Before(moment) {
			continue
		}
		all++
		if r.Rerun {
			reruns++
		}
	}
	return all, reruns
}

// reruns returns how often the operator has asked for an event to run again after its effect,
// before the given run began.
func (c *checker) reruns(r *Run) int {
	_, n := c.resendsBefore(r.Event, r.Began)
	return n
}
