package providercheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"oncegate/config"
	"oncegate/provider"
)

// usualStatus is what a refusal is answered unless statuses says otherwise.
func usualStatus(word string) int {
	return cmp.Or(map[string]int{"malformed": 400, "unverified": 401, "mismatch": 409, "unkeyed": 422, "unreached": 502, "unknown": 504}[word], 503)
}

// statuses looks for refusals that the provider takes for the end, although they can
// be mended: a secret that is being changed, a clock, a store.
func (c *checker) statuses() {
	p := c.preset
	if p.Mode == "observe" || p.Retries.Never {
		return
	}
	for _, final := range p.Retries.Final {
		if final == "any answer" {
			if config.Fallback(p.OnStoreOutage) != config.FallbackForward || config.Fallback(p.OnOverload) != config.FallbackForward {
				c.add(Fault, "retries.final", "what is refused never comes again; say on_store_outage: forward and on_overload: forward")
			}
			continue
		}
		ends := finalStatuses(final)
		if ends == nil {
			c.add(Fault, "retries.final", `%q names no status; write "410", "4xx", "4xx but 429", "all but 5xx" or "any answer"`, final)
			continue
		}
		lost := slices.DeleteFunc(provider.StatusWords(), func(word string) bool { return !ends(cmp.Or(p.Statuses[word], usualStatus(word))) })
		if len(lost) > 0 {
			c.add(Fault, "statuses", "the provider gives up after %s, so a refusal would lose the event; name a status that it retries, as in statuses: {%s: 503}", final, strings.Join(lost, ": 503, "))
		}
	}
}

// finalStatuses returns the set that an item of retries.final describes; nil: none.
func finalStatuses(final string) func(status int) bool {
	class, _, _ := strings.Cut(final, " ")
	_, but, _ := strings.Cut(final, " but ")
	if class != "all" && (len(class) != 3 || strings.Trim(class, "0123456789x") != "") {
		return nil
	}
	return func(status int) bool {
		code := strconv.Itoa(status)
		names := func(text string) bool { return strings.Contains(text, code) || strings.Contains(text, code[:1]+"xx") }
		return (class == "all" || names(class)) && !names(but)
	}
}
