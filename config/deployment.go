package config

import (
	"cmp"
	"time"
)

// AfterDrain is the time reserved at the end of a shutdown to send the last responses and to
// stop the delivery log, telemetry and probes. A whole shutdown can take drain_delay +
// drain_timeout + store_timeout + AfterDrain.
const AfterDrain = 10 * time.Second

// checkDeployment records an error if a shutdown could take longer than
// termination_grace_period, or if multi_host is combined with SQLite.
func (l *loader) checkDeployment(c *Config) {
	needs := c.DrainDelay + c.DrainTimeout + c.StoreTimeout + AfterDrain
	if killed := value(l.top.TerminationGracePeriod); killed > 0 && needs > killed && !l.hasError("drain_delay") && !l.hasError("drain_timeout") && !l.hasError("store_timeout") {
		by, _ := l.setBy("termination_grace_period")
		l.errorf("drain_timeout", "%s plus drain_delay (%s), store_timeout (%s) and %s for cleanup exceeds the grace period of %s (%s), "+
			"so oncegate could be killed before it saves all outcomes; lower drain_timeout or extend the grace "+
			"period",
			readable(c.DrainTimeout), readable(c.DrainDelay), readable(c.StoreTimeout), readable(AfterDrain), readable(killed), cmp.Or(by, "termination_grace_period"))
	}
	if value(l.top.MultiHost) && c.Store.Kind == "sqlite" {
		l.errorf("store", "SQLite cannot be used with multi_host, because each host would have its own file and miss "+
			"the others' duplicates; use a database server or a single replica")
	}
}
