package configfile

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/internal/strictyaml"
)

const day = 24 * time.Hour

// checkTop validates each top-level setting on its own.
func (l *loader) checkTop() {
	if v := l.top.Version; v != nil && *v != 1 {
		l.errorf("version", "must be 1")
	}
	l.checkSettings("", atTop, &l.top)
}

// oneOf records an error if p is not nil and *p is not one of words.
func (l *loader) oneOf(field string, p *string, words ...string) {
	if p != nil && !slices.Contains(words, *p) {
		l.errorf(field, "must be %s", alternatives(words))
	}
}

// between records an error if p is not nil and *p is outside the range [low, high].
func between[T int | time.Duration | strictyaml.Size](l *loader, field string, p *T, low, high T) {
	if p == nil {
		return
	}
	if *p < low || *p > high {
		l.errorf(field, "must be between %s and %s", readable(low), readable(high))
	}
}

// checkPolicy checks that the policy settings of a route or queue are consistent with each other.
// It skips settings that already have an error.
func (l *loader) checkPolicy(c *config.Config, field string, r *config.Route) {
	valid := func(names ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return l.hasError(field+name) || l.hasError(name) })
	}
	if r.SenderTimeout > 0 && r.Wait > r.SenderTimeout && valid("wait") {
		l.warn(field+"wait", "%s is longer than the provider waits for a response (%s), so a duplicate can time out; lower it or remove it", readable(r.Wait), readable(r.SenderTimeout))
	}
	if valid("lease", "store_timeout") {
		l.checkLease(c, field+"lease", r.Lease)
	}
	if r.Retention <= r.RetriesFor && !acceptsRisk(c.Store, "retention") && valid("retention") {
		l.errorf(field+"retention", "%s must be longer than the provider keeps retrying (%s), or a late retry would run the "+
			"event again; raise it, or set store.accept_risks: [retention]", readable(r.Retention), readable(r.RetriesFor))
	}
	if r.MaxBody+r.MaxStoredResponse > c.MaxInFlightBytes && valid("max_body", "max_stored_response", "max_in_flight_bytes") {
		l.errorf(field+"max_body", "%s plus max_stored_response (%s) exceeds max_in_flight_bytes (%s); lower them or raise max_in_flight_bytes", readable(r.MaxBody), readable(r.MaxStoredResponse), readable(c.MaxInFlightBytes))
	}
	gatewayErrorsUnknown := r.UnknownStatuses.Has(502) && r.UnknownStatuses.Has(504)
	if r.Enforced() && !gatewayErrorsUnknown && valid("unknown_statuses") {
		l.warn(field+"unknown_statuses", "should include 502 and 504: the app may still be running after these statuses, so a retry could run at the same time")
	}
	if p := value(r.Preset); p.Retries.OneEventDisables && r.Handling == config.HandleDirect && r.OnUnknown == config.UnknownHold {
		l.warn(field+"on_unknown", "hold rejects every retry of a held event, which can make %s disable the webhook (%s); "+
			"%s", p.Title, p.Retries.Disables, inboxAdvice(r, "set on_unknown: retry"))
	}
	if r.Batches && r.Batch == config.BatchWhole && r.Enforced() && r.OnUnknown != config.UnknownRetry && valid("on_unknown", "mode", "each", "batch", "key") {
		l.warn(field+"on_unknown", "%s does not stop events that are done from reaching the app again in a batch with new events; make "+
			"the app skip events whose Oncegate-Attempt is 0, or record each event in the app's transaction "+
			"(docs/guides/failures.md), or check whether batch: split suits this provider (docs/reference/providers.md#batches)", r.OnUnknown)
	}
	if r.Claims() && r.UsesKeys() && valid("provider", "mode", "key", "secondary_key", "verify") {
		l.checkWeakSignature(field+"provider", r)
	}
	if r.NeverRetries && r.Enforced() && r.OnStoreOutage == config.FallbackReject {
		l.warn(field+"on_store_outage", "reject loses events during a store outage, because this provider never retries")
	}
}

// checkWeakSignature warns if the signature covers so little that an attacker who has a copy
// of one delivery could forge another event from it.
func (l *loader) checkWeakSignature(field string, r *config.Route) {
	const unsignedID = "%s does not sign the event ID, so anyone who has a copy of a delivery can resend it as a new event; "
	sender := cmp.Or(value(r.Preset).Title, "the sender")
	switch {
	case r.SignsChecksum:
		l.warn(field, "%s signs only a checksum of the body, so anyone who has a copy of a delivery can forge an event by "+
			"sending it before the original; make the app confirm the event with %[1]s before it moves money", sender)
	case r.KeySigned, r.HasSecondaryKey:
	case r.MaxDailyEvents > 0: // nothing is signed, and the app is known to verify
	case r.Payments:
		l.warn(field, unsignedID+"make the app confirm the event with %[1]s before it moves money", sender)
	case r.PayloadSigned && r.Preset != nil:
		l.warn(field, unsignedID+"use HTTPS, and keep webhook requests out of logs", sender)
	}
}

// checkLease rejects a lease that can expire while it is being renewed. A renewal starts after
// a third of the lease, and can take as long as store_timeout.
func (l *loader) checkLease(c *config.Config, field string, lease time.Duration) {
	if shortest := c.StoreTimeout * 3 / 2; lease < shortest {
		l.errorf(field, "%s is too short to be renewed when the store is slow; raise it to at least %s, or lower store_timeout (%s)",
			readable(lease), readable(shortest), readable(c.StoreTimeout))
	}
}

// AfterDrain is the time reserved at the end of a shutdown to send the last responses and to
// stop the delivery log, telemetry and probes. A whole shutdown can take drain_delay +
// drain_timeout + store_timeout + AfterDrain.
const AfterDrain = 10 * time.Second

// checkDeployment records an error if a shutdown could take longer than
// termination_grace_period, or if multi_host is combined with SQLite.
func (l *loader) checkDeployment(c *config.Config) {
	needs := c.DrainDelay + c.DrainTimeout + c.StoreTimeout + AfterDrain
	c.SpareStopTime = max(0, value(l.top.TerminationGracePeriod)-needs)
	if killed := value(l.top.TerminationGracePeriod); killed > 0 && needs > killed && !l.hasError("drain_delay") && !l.hasError("drain_timeout") && !l.hasError("store_timeout") {
		by, _ := l.setBy("termination_grace_period")
		l.errorf("drain_timeout", "%s plus drain_delay (%s), store_timeout (%s) and %s for cleanup exceeds the grace period of %s (%s), "+
			"so oncegate could be killed before it saves all outcomes; lower drain_timeout or extend the grace "+
			"period",
			readable(c.DrainTimeout), readable(c.DrainDelay), readable(c.StoreTimeout), readable(AfterDrain), readable(killed), cmp.Or(by, "termination_grace_period"))
	}
	if value(l.top.MultiHost) && c.Store.IsFile() {
		l.errorf("store", "SQLite cannot be used with multi_host, because each host would have its own file and miss "+
			"the others' duplicates; use a database server or a single replica")
	}
}

// checkExposed warns about settings that expose the admin server or trust too many proxies.
func (l *loader) checkExposed(c *config.Config) {
	behindTLS := c.AdminURL != nil && c.AdminURL.Scheme == "https"
	if host, _, err := net.SplitHostPort(c.Admin); err == nil && !IsLoopback(host) && !behindTLS {
		l.warn("admin", "%s is reachable from other machines, and admin tokens are sent unencrypted; listen "+
			"on 127.0.0.1 and connect through ssh or kubectl port-forward, or set admin_url to a TLS proxy's URL",
			c.Admin)
	}
	if tooBroad(c.TrustedProxies) {
		l.warn("trusted_proxies", "covers so many addresses that clients can forge their IP address; list only the proxies in front of oncegate")
	}
}

var (
	privateV6   = []netip.Prefix{netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("fe80::/10"), netip.MustParsePrefix("::1/128")}
	broadV4Bits = 4 // prefix length: a sixteenth of all addresses
	broadV6Bits = 12
)

// tooBroad reports whether prefixes together cover far more addresses than one
// organization's proxies could have.
func tooBroad(prefixes []netip.Prefix) bool {
	var v4, v6 float64 // fractions of the address space
	for i, p := range prefixes {
		if covered(p, prefixes[:i], prefixes[i+1:]) {
			continue
		}
		switch {
		case p.Addr().Is4():
			v4 += 1 / float64(uint64(1)<<p.Bits())
		case !inPrefixes(p, privateV6...):
			v6 += 1 / float64(uint64(1)<<min(p.Bits(), 63))
		}
	}
	return v4 >= 1/float64(uint64(1)<<broadV4Bits) || v6 >= 1/float64(uint64(1)<<broadV6Bits)
}

// covered reports whether the address range p lies within one of the ranges that are listed
// before or after it. An identical range counts only if it comes before p, so that the first
// of two duplicates is not reported as covered.
func covered(p netip.Prefix, before, after []netip.Prefix) bool {
	for _, other := range after {
		if p != other && inPrefixes(p, other) {
			return true
		}
	}
	return inPrefixes(p, before...)
}

func inPrefixes(p netip.Prefix, others ...netip.Prefix) bool {
	for _, o := range others {
		if o.Bits() <= p.Bits() && o.Contains(p.Addr()) {
			return true
		}
	}
	return false
}

// urlPassword matches a URL that contains a password.
var urlPassword = regexp.MustCompile(`[a-z][a-z0-9+.-]*://[^\s"'@/]*:[^\s"'@/]+@[^\s"']*`)

// containsSecrets reports whether text literally contains one of the loaded secrets or a URL
// with a password.
func (l *loader) containsSecrets(text string) bool {
	for _, secret := range l.hidden {
		if len(secret) >= 4 && strings.Contains(text, secret) {
			return true
		}
	}
	for _, found := range urlPassword.FindAllString(text, -1) {
		if u, err := url.Parse(found); err == nil && u.User != nil && !strings.Contains(u.User.String(), "$") {
			return true
		}
	}
	return false
}

// readable formats v as it would be written in the configuration file.
func readable(v any) string {
	switch v := v.(type) {
	case time.Duration:
		return strictyaml.FormatDuration(v)
	case strictyaml.Size:
		for _, unit := range []struct {
			name string
			size strictyaml.Size
		}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
			if v >= unit.size && v%unit.size == 0 {
				return fmt.Sprintf("%d%s", v/unit.size, unit.name)
			}
		}
		return fmt.Sprintf("%d", v)
	}
	return fmt.Sprint(v)
}
