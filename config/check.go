package config

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/internal/strictyaml"
	"oncegate/transport/httpserver"
)

// checkTop checks the fields of the top level, each by itself.
func (l *loader) checkTop() {
	if v := l.top.Version; v != nil && *v != 1 {
		l.fault("version", "must be 1, the only format there is")
	}
	l.oneOf("log_level", l.top.LogLevel, "debug", "info", "warn", "error")
	l.oneOf("http_server", l.top.HTTPServer, string(httpserver.Builtin), string(httpserver.Standard))
	l.oneOf("log_format", l.top.LogFormat, "auto", "json", "text")
	between(l, "store_timeout", l.top.StoreTimeout, 10*time.Millisecond, time.Minute)
	between(l, "upstream_idle_timeout", l.top.UpstreamIdleTimeout, 0, time.Hour)
	between(l, "drain_delay", l.top.DrainDelay, 0, 10*time.Minute)
	between(l, "drain_timeout", l.top.DrainTimeout, 0, time.Hour)
	between(l, "killed_after", l.top.KilledAfter, 0, 3*time.Hour)
	between(l, "evidence_retention", l.top.EvidenceRetention, 0, 3650*day)
	between(l, "max_in_flight", l.top.MaxInFlight, 1, 1_000_000)
	between(l, "max_in_flight_bytes", l.top.MaxInFlightBytes, 1<<10, 1<<40)
	between(l, "client_body_timeout", l.top.ClientBodyTimeout, 0, time.Hour)
	between(l, "client_body_min_rate", l.top.ClientBodyMinRate, 0, 1<<20)
	between(l, "client_max_body_size", l.top.ClientMaxBodySize, 0, 1<<40)
	between(l, "client_body_temp_size", l.top.ClientBodyTempSize, 0, 1<<40)
	l.checkPolicy("", l.top.policy)
}

var headerName = regexp.MustCompile("^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,128}$")

const (
	day = 24 * time.Hour
	// A body and an answer are held in memory whole.
	maxMaxBody   = 1 << 30
	maxMaxAnswer = 16 << 20
)

// checkPolicy checks what one level says about policies, each field by itself.
func (l *loader) checkPolicy(prefix string, p policy) {
	l.oneOf(prefix+"mode", p.Mode, string(ModeEnforce), inboxMode, whenVerified, string(ModeObserve), string(ModeOff))
	l.oneOf(prefix+"on_unknown", p.OnUnknown, "retry", "hold", "witness")
	l.oneOf(prefix+"on_missing_key", p.OnMissingKey, "refuse", "forward")
	l.oneOf(prefix+"on_mismatch", p.OnMismatch, "replay", "refuse", "run")
	l.oneOf(prefix+"on_store_outage", p.OnStoreOutage, "refuse", "forward")
	l.oneOf(prefix+"on_overload", p.OnOverload, "refuse", "forward")
	l.oneOf(prefix+"record", p.Record, "none", "unsettled", "headers", "full")
	between(l, prefix+"attempts", p.Attempts, 0, 1_000_000)
	between(l, prefix+"wait", p.Wait, 0, 10*time.Minute)
	between(l, prefix+"retention", p.Retention, time.Millisecond, 3650*day)
	between(l, prefix+"lease", p.Lease, time.Second, 10*time.Minute)
	between(l, prefix+"app_limit", p.AppLimit, 0, day)
	between(l, prefix+"upstream_timeout", p.UpstreamTimeout, time.Millisecond, day)
	between(l, prefix+"max_body", p.MaxBody, 1, maxMaxBody)
	between(l, prefix+"max_answer", p.MaxAnswer, 0, maxMaxAnswer)
	for i, name := range p.Redact {
		if !headerName.MatchString(name) {
			l.fault(item(prefix+"redact", i), "must be the name of a header")
		}
	}
	for i, name := range p.ReplayHeaders {
		switch {
		case !headerName.MatchString(name):
			l.fault(item(prefix+"replay_headers", i), "must be the name of a header")
		case neverReplayed(name):
			l.fault(item(prefix+"replay_headers", i), "belongs to one caller, one exchange or one connection, and is never replayed")
		}
	}
	l.unknownStatuses(prefix+"unknown_statuses", p.UnknownStatuses)
}

// neverReplayed reports whether a header of an answer is never given to another
// caller, whatever a route says: cookies and credentials, what describes one
// message or one connection, and oncegate's own.
func neverReplayed(name string) bool {
	name = strings.ToLower(name)
	switch name {
	case "set-cookie", "set-cookie2", "cookie", "authorization", "proxy-authorization", "www-authenticate", "proxy-authenticate",
		"authentication-info", "proxy-authentication-info", "x-csrf-token", "x-xsrf-token", "connection", "proxy-connection", "keep-alive", "te", "trailer",
		"transfer-encoding", "upgrade", "content-length", "date", "idempotent-replayed", "clear-site-data", "strict-transport-security", "alt-svc":
		return true
	}
	return strings.HasPrefix(name, "oncegate-") || strings.HasPrefix(name, "x-accel-")
}

// oneOf notes a fault where a text is given and is none of the words.
func (l *loader) oneOf(field string, p *string, words ...string) {
	if p != nil && !slices.Contains(words, *p) {
		last := len(words) - 1
		l.fault(field, "must be %s or %s", strings.Join(words[:last], ", "), words[last])
	}
}

// between notes a fault where a value is given and lies outside low..high.
func between[T int | time.Duration | strictyaml.Size](l *loader, field string, p *T, low, high T) {
	if p != nil && (*p < low || *p > high) {
		l.fault(field, "must be between %s and %s", readable(low), readable(high))
	}
}

// checkRoute checks what a route's fields mean for each other, whichever level
// they came from. A field that has a fault by itself is compared with nothing.
func (l *loader) checkRoute(c *Config, field string, r *Route, stated policy) {
	sound := func(names ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return l.faulty(field+name) || l.faulty(name) })
	}
	if r.SenderTimeout > 0 && r.Wait > r.SenderTimeout && sound("wait", "sender_timeout") {
		l.fault(field+"wait", "%s is longer than the sender waits for an answer (sender_timeout %s); make it shorter, best 80 %% of that", readable(r.Wait), readable(r.SenderTimeout))
	}
	if r.AppLimit > 0 && r.UpstreamTimeout > r.AppLimit && sound("upstream_timeout", "app_limit") {
		l.fault(field+"upstream_timeout", "%s is longer than the app can work (app_limit %s); if it can work that long, say so in app_limit", readable(r.UpstreamTimeout), readable(r.AppLimit))
	}
	if c.StoreTimeout > r.Lease && sound("lease", "store_timeout") {
		l.fault(field+"lease", "%s is shorter than store_timeout (%s): one slow renewal would lose the claim", readable(r.Lease), readable(c.StoreTimeout))
	}
	if r.Retention <= r.RetriesFor && !c.Store.accepts("retention") && sound("retention", "retry_window") {
		l.fault(field+"retention", "%s is not longer than the sender keeps retrying (%s): a late retry would run the event again; keep claims longer, or accept it with store.accept_weak: [retention]", readable(r.Retention), readable(r.RetriesFor))
	}
	if r.MaxBody+r.MaxAnswer > c.MaxInFlightBytes && sound("max_body", "max_answer", "max_in_flight_bytes") {
		l.fault(field+"max_body", "%s and max_answer (%s) are more than all that may be in flight (max_in_flight_bytes %s)", readable(strictyaml.Size(r.MaxBody)), readable(strictyaml.Size(r.MaxAnswer)), readable(strictyaml.Size(c.MaxInFlightBytes)))
	}
	if r.OnUnknown == UnknownHold && r.Record == RecordHeaders {
		l.fault(field+"record", "headers is not enough for on_unknown: hold, which keeps the request; use unsettled or full")
	}
	if r.Mode == ModeEnforce && (!r.UnknownStatuses.Has(502) || !r.UnknownStatuses.Has(504)) && sound("unknown_statuses") {
		l.warn(field+"unknown_statuses", "leaves out 502 or 504, after which the app may still be working: the next delivery would run beside it")
	}
	if r.Payments && r.Mode == ModeEnforce && !r.RunsLatest() && r.OnUnknown == UnknownRetry && sound("on_unknown", "provider", "mode") {
		l.warn(field+"on_unknown", "retry runs an event again when the answer to its last attempt was lost; %s is about payments, so let a witness tell whether the effect exists (on_unknown: witness), or a person (on_unknown: hold)", cmp.Or(r.Provider, "the route"))
	}
	if r.Batches && !r.SplitBatches && r.Mode == ModeEnforce && r.OnUnknown != UnknownRetry && sound("on_unknown", "mode", "each", "batch", "key") {
		l.warn(field+"on_unknown", "%s keeps the app from an event in doubt, and not from one that is done: batch: whole brings that again beside new ones, under the number 0 in Oncegate-Attempt; have the app leave these alone, or note each event in its own transaction (docs/guides/crash-window.md), or say batch: split if it checks no signature over the whole", r.OnUnknown)
	}
	if r.Payments && r.Mode == ModeEnforce && !r.RunsLatest() && !r.KeySigned && !r.HasGuard && sound("provider", "mode", "key", "guard", "verify") {
		l.warn(field+"provider", "the event's ID lies outside what %s signs: whoever holds one delivery can make others of it, each of them a new event; have the app ask %[1]s for the event before it moves money", cmp.Or(value(r.Preset).Title, "the sender"))
	}
	if r.NeverRetries && r.Mode == ModeEnforce && (stated.OnStoreOutage != nil || r.Inbox.On) && r.OnStoreOutage == FallbackReject {
		l.warn(field+"on_store_outage", "refuse loses the event where the sender never retries, as here")
	}
}
