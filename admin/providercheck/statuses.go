package providercheck

import (
	"cmp"
	"slices"
	"strings"

	"oncegate/provider"
)

// defaultStatus returns the default HTTP status for a rejection.
func defaultStatus(word string) int {
	return cmp.Or(map[string]int{"malformed": 400, "unverified": 401, "mismatch": 409, "unkeyed": 422, "unreached": 502, "unknown": 504}[word], 503)
}

// statuses checks that oncegate never rejects a delivery with an HTTP status that makes the
// provider stop retrying. Otherwise a temporary problem, such as a secret rotation or a
// store outage, would lose the event.
func (c *checker) statuses() {
	p := c.preset
	if p.Mode == "observe" || p.Retries.Never {
		return
	}
	for _, final := range p.Retries.Final {
		ends := provider.FinalStatuses(final)
		if ends == nil {
			c.add(Error, "retries.final", `%q is not a status pattern; use a value such as "410", "4xx", "4xx but 429" or "all but 5xx", or set retries.never`, final)
			continue
		}
		lost := slices.DeleteFunc(provider.ConfigurableResults(), func(word string) bool { return !ends(cmp.Or(p.Statuses[word], defaultStatus(word))) })
		if len(lost) > 0 {
			c.add(Error, "statuses", "the provider gives up after %s, so a rejection would lose the event; use a "+
				"status that it retries, such as statuses: {%s: 503}", final, strings.Join(lost, ": 503, "))
		}
	}
}
