package doctor

import (
	"fmt"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/internal/strictyaml"
)

// senders checks two settings of each route that can have claims. These must be retained for
// longer than the sender retries, and a duplicate must not wait for a response for longer
// than the sender's timeout.
func (r *Report) senders(c *config.Config) {
	for _, route := range c.Routes {
		if route.Handling == config.HandleOff || route.Run == config.RunTurns {
			continue
		}
		r.retention(c, route)
		r.wait(route)
	}
}

// longestResend is the longest time after which a preset's provider is known to send a duplicate,
// although its retries are sure only for a shorter time. Asaas keeps a paused queue for that long.
const longestResend = 14 * 24 * time.Hour

func (r *Report) retention(c *config.Config, route *config.Route) {
	kept := "claims are kept for " + strictyaml.FormatDuration(route.Retention)
	switch {
	case route.NeverRetries:
		r.add("retention", route.Name, OK, kept+"; the sender never retries", "")
	case route.RetriesFor == 0:
		r.add("retention", route.Name, Skipped, kept+"; the sender's retry period is not known", "check that the sender stops retrying before then")
	case route.Retention > max(route.RetriesFor, longestResend):
		r.add("retention", route.Name, OK, fmt.Sprintf("%s; the sender retries for %s", kept, strictyaml.FormatDuration(route.RetriesFor)), "")
	case route.Retention > route.RetriesFor:
		r.add("retention", route.Name, Skipped, fmt.Sprintf("%s; the sender retries for at least %s", kept, strictyaml.FormatDuration(route.RetriesFor)),
			"check that no retry or manual resend can arrive later than the retention")
	case slices.Contains(c.Store.AcceptRisks, "retention"):
		r.add("retention", route.Name, Warning, fmt.Sprintf("%s, and the sender retries for %s (accepted)", kept, strictyaml.FormatDuration(route.RetriesFor)), "")
	default:
		r.add("retention", route.Name, Error, fmt.Sprintf("%s, but the sender retries for %s, so a late retry would run the event again", kept, strictyaml.FormatDuration(route.RetriesFor)), "increase retention")
	}
}

func (r *Report) wait(route *config.Route) {
	waits := "a duplicate waits up to " + strictyaml.FormatDuration(route.Wait)
	switch {
	case route.SenderTimeout == 0:
		r.add("wait", route.Name, Skipped, waits+"; the sender's timeout is not known", "")
	case route.Wait > route.SenderTimeout:
		r.add("wait", route.Name, Warning, fmt.Sprintf("%s, but the sender times out after %s", waits, strictyaml.FormatDuration(route.SenderTimeout)), "reduce wait")
	default:
		r.add("wait", route.Name, OK, fmt.Sprintf("%s; the sender waits for %s", waits, strictyaml.FormatDuration(route.SenderTimeout)), "")
	}
}
