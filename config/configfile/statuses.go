package configfile

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"oncegate/config"
)

var errStatuses = errors.New("must be a status or class from 300 to 599, with a minus sign to exclude it, such as [5xx, -503]")

// parseStatuses evaluates a list such as [5xx, -503] from left to right.
func parseStatuses(texts []string) (set config.StatusSet, err error) {
	for _, text := range texts {
		low, high, add, ok := statusRange(text)
		if !ok {
			return set, errStatuses
		}
		for status := low; status <= high; status++ {
			set[status] = add
		}
	}
	return set, nil
}

func statusRange(text string) (low, high int, add, ok bool) {
	rest, minus := strings.CutPrefix(text, "-")
	if class, isClass := strings.CutSuffix(rest, "xx"); isClass {
		n, err := strconv.Atoi(class)
		return n * 100, n*100 + 99, !minus, err == nil && len(class) == 1 && n >= 3 && n <= 5
	}
	n, err := strconv.Atoi(rest)
	allowed := n >= 300 || n == http.StatusAccepted
	return n, n, !minus, err == nil && len(rest) == 3 && allowed && n <= 599
}

func (l *loader) unknownStatuses(field string, texts []string) {
	for i, text := range texts {
		if _, _, _, ok := statusRange(text); !ok {
			l.errorf(item(field, i), "%s", errStatuses)
		}
	}
}

// defaultUnknownAttempts is the default max_unknown_attempts for the inbox, where
// oncegate itself retries. On other routes, the provider's retries are the limit.
const defaultUnknownAttempts = 3

var (
	// serverErrors is the default unknown_statuses.
	serverErrors = []string{"5xx", "-503"}
	// gatewayErrors are the statuses after which the app may still be running.
	gatewayErrors = []string{"502", "504"}
	// handlerErrors are the 3xx and 4xx statuses that the app may return even though the
	// event took effect. The statuses with a minus sign are excluded, because web servers
	// and middleware send them before the app's handler runs.
	handlerErrors = []string{"3xx", "4xx", "-401", "-403", "-405", "-413", "-419", "-429", "-431"}
)

// setUnknownRules sets which response statuses mean an unknown outcome, and after how many
// unknown outcomes an event is held. If anyone can send requests to the route (r.Public),
// the defaults have fewer such statuses and no limit on attempts. Otherwise anyone could
// fill the store with unknown or held claims, which never expire.
func (l *loader) setUnknownRules(p policySpec, r *config.Route) {
	defaults := serverErrors
	if r.MaxDailyEvents > 0 && r.OnUnknown == config.UnknownRetry {
		defaults = gatewayErrors // many apps respond to a forgery with 500
	}
	statuses := p.UnknownStatuses
	for _, inherited := range [][]string{value(r.Preset).UnknownStatuses, l.top.UnknownStatuses, defaults} {
		switch {
		case statuses == nil:
			statuses = inherited
		case len(statuses) > 0 && strings.HasPrefix(statuses[0], "-"):
			statuses = slices.Concat(inherited, statuses)
		}
	}
	if r.OnUnknown != config.UnknownRetry && !r.Public {
		statuses = slices.Concat(handlerErrors, statuses)
	}
	r.UnknownStatuses, _ = parseStatuses(statuses) // checkLists reports errors

	if r.Handling == config.HandleInbox && !p.Given["max_unknown_attempts"] && !r.Public {
		r.MaxUnknownAttempts = defaultUnknownAttempts
	}
}
