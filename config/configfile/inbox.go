package configfile

import (
	"cmp"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/lock"
	"oncegate/lock/inbox"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// inboxSpec contains the route settings that apply to mode: inbox.
type inboxSpec struct {
	// The response that the provider receives once its event is stored. Duplicates receive
	// it too. In any mode, it is also the response for an event that the agent's marker or an
	// operator has confirmed. It has the fields `status`, `header` and `body`.
	//
	// Default: from the preset, or status 200 with an empty body
	// Example: {status: 202, body: OK}
	Response *provider.InboxResponse `yaml:"inbox_response"`
	// How long after its arrival an event is first delivered. The provider gets its response at
	// once. Use it to let the customer's browser finish a page that the webhook would race.
	//
	// Default: no delay
	// Example: 2m
	Delay *time.Duration `yaml:"delay" range:"0s 1d"`
	// The order in which events for the same object are delivered. The object is the first
	// one that `lock` yields. Without this setting, first attempts run in order of arrival, and
	// a failed event blocks no others. They run in any order with batches, on Redis Cluster, for
	// unsigned notifications, and with `agent: transaction` unless you write a lock rule.
	//   - arrival: If an event was acknowledged before another one arrived, it must be done
	//     before the other one starts.
	//
	// Default: `arrival` for signed notifications (`run: latest`), otherwise not set
	Order *string `yaml:"order"`
	// With `order: arrival`, how long a failing event blocks later events for the same
	// object. The time starts at its first failure.
	//
	// Default: `1h`
	// Example: 10m
	UnblockAfter *time.Duration `yaml:"unblock_after" range:"1ms 300d"`
	// The maximum number of events that each replica delivers at the same time.
	//
	// Default: `4`
	// Example: 16
	Concurrency *int `yaml:"concurrency" range:"1 1024"`
	// The maximum number of attempts that each replica starts per second (`/s`), minute
	// (`/m`) or hour (`/h`).
	//
	// Default: no limit
	// Example: 600/m
	Rate *string `yaml:"rate"`
	// The delays between failed attempts. The last delay repeats. Each delay is extended by
	// up to 10% at random. A `Retry-After` header from the app can extend a delay to at most
	// 1h. With the default schedule, the last attempt that `max_unknown_attempts` allows
	// waits at least 12 minutes, so that a short outage does not hold the event.
	//
	// Default: `[10s, 30s, 2m, 10m, 30m, 1h]`
	// Example: [1m, 5m, 1h]
	Schedule []time.Duration `yaml:"schedule"`
	// When a failing event becomes a dead letter. Write the time since its first failure, or
	// a mapping with `time` and `tries` to stop at whichever limit comes first. Attempts
	// that did not reach the app do not count.
	//
	// Default: `72h`
	// Example: {time: 24h, tries: 20}
	GiveUpAfter yaml.Node `yaml:"give_up_after"`
	// The maximum number (`count`) and total size (`bytes`) of the events in the inbox,
	// including dead letters. When the inbox is full, providers receive status 503.
	//
	// Default: `{count: 1000000, bytes: 4GiB}`, or `{count: 100000, bytes: 128MiB}` if the route verifies nothing
	// Example: {count: 50000, bytes: 1GiB}
	Backlog backlogSpec `yaml:"backlog"`
	// Whether the app rejects signatures that are too old. If oncegate cannot re-sign the
	// provider's requests with a new timestamp, `mode: inbox` requires `false`. So does
	// `verify: none`, unless the provider is known to sign no timestamp.
	//
	// Default: `true`
	// Example: false
	AppChecksTime *bool `yaml:"app_checks_time"`
}

type backlogSpec struct {
	Count *int             `yaml:"count"`
	Bytes *strictyaml.Size `yaml:"bytes"`
}

type giveUpSpec struct {
	Time  *time.Duration `yaml:"time"`
	Tries *int           `yaml:"tries"`
}

const maxDelays = 64

// compileInbox compiles each inbox setting on its own. checkInbox checks them together.
func (l *loader) compileInbox(c *config.Config, field string, spec *inboxSpec, r *config.Route) {
	in := &r.Inbox
	if spec.Order != nil && *spec.Order != "arrival" {
		l.errorf(field+".order", "must be arrival; see docs/guides/locks.md for other ways to order events")
	}
	between(l, field+".backlog.count", spec.Backlog.Count, 1, 1_000_000_000)
	between(l, field+".backlog.bytes", spec.Backlog.Bytes, 1, 1<<50)
	in.Response = l.inboxResponse(field+".inbox_response", cmp.Or(spec.Response, value(r.Preset).InboxResponse))
	in.Order = inboxOrder(c, spec, r)
	in.Concurrency = or(spec.Concurrency, 4)
	if r.OneAtATime {
		in.Concurrency = 1 // further workers would only wait for the lock
	}
	in.Interval = l.interval(field+".rate", spec.Rate)
	in.Unverified = r.VerifiesNothing
	maxEvents, maxBytes := 1_000_000, strictyaml.Size(4<<30)
	if in.Unverified { // strangers must not fill the disk that verified routes use
		maxEvents, maxBytes = 100_000, 128<<20
	}
	in.MaxEvents = int64(or(spec.Backlog.Count, maxEvents))
	in.MaxBytes = or(spec.Backlog.Bytes, maxBytes)
	in.Schedule = inbox.Retries{Backoff: l.backoff(field+".schedule", spec.Schedule), StuckFor: or(spec.UnblockAfter, time.Hour)}
	if r.Handling == config.HandleInbox {
		in.Delay = value(spec.Delay)
	}
	if spec.Schedule == nil {
		in.Schedule.LastPause = 12 * time.Minute
	}

	var limit giveUpSpec
	l.decodeEither(field+".give_up_after", &spec.GiveUpAfter, &limit, &limit.Time)
	between(l, field+".give_up_after", limit.Time, time.Millisecond, 3650*day)
	between(l, field+".give_up_after.tries", limit.Tries, 1, 1_000_000)
	in.Schedule.MaxAge = or(limit.Time, 3*day)
	in.Schedule.MaxTries = value(limit.Tries)
}

func inboxOrder(c *config.Config, spec *inboxSpec, r *config.Route) config.InboxOrder {
	switch {
	case spec.Order != nil:
		return config.OrderArrival
	case r.Handling != config.HandleInbox, r.Ordering == nil:
		return config.OrderNone
	case r.Run == config.RunLatest && r.Verifier != nil:
		// A signed notification may contain the object's state, so the last one must run last.
		return config.OrderArrival
	case r.Run == config.RunLatest:
		// An unsigned one can only prompt the app to fetch that state. It needs no order, and a
		// forged one that keeps failing must not block the real ones.
		return config.OrderNone
	case r.OneAtATime:
		return config.OrderNone // its lock names no object, so the whole route would share one queue
	case r.Batches, isCluster(c.Store):
		return config.OrderNone // checkInbox gives the reasons
	}
	return config.OrderFirstAttempts
}

// isCluster reports whether the store is a Redis Cluster.
func isCluster(s config.Store) bool { return strings.Contains(s.URL, "+cluster://") }

func (l *loader) backoff(field string, delays []time.Duration) []time.Duration {
	if delays == nil {
		return []time.Duration{10 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour}
	}
	if len(delays) == 0 || len(delays) > maxDelays {
		l.errorf(field, "must list 1 to %d delays, such as [10s, 1m, 1h]", maxDelays)
	}
	for i := range delays {
		between(l, field, &delays[i], time.Millisecond, 7*day)
	}
	return delays
}

// interval converts a rate such as 10/s to the time between attempts. It returns 0 for no
// limit.
func (l *loader) interval(field string, rate *string) time.Duration {
	if rate == nil {
		return 0
	}
	count, unit, _ := strings.Cut(*rate, "/")
	per := map[string]time.Duration{"": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour}[unit]
	n, err := strconv.Atoi(count)
	if err != nil || n < 1 || per == 0 {
		l.errorf(field, "must be a number of events per second, minute or hour, such as 10/s, 600/m or 100/h")
		return 0
	}
	return per / time.Duration(n)
}

func (l *loader) inboxResponse(field string, explicit *provider.InboxResponse) *lock.Response {
	spec := value(explicit)
	resp := &lock.Response{Status: cmp.Or(spec.Status, http.StatusOK), Body: []byte(spec.Body)}
	between(l, field+".status", &resp.Status, 200, 299)
	if resp.Status == http.StatusNoContent && spec.Body != "" {
		l.errorf(field+".body", "must be empty with status 204")
	}
	for _, name := range slices.Sorted(maps.Keys(spec.Header)) {
		if !headerName.MatchString(name) || neverReplayed(name) || strings.ContainsFunc(spec.Header[name], func(r rune) bool { return r < ' ' }) {
			l.errorf(field+".header", "must map valid header names to single-line values; cookies and connection headers are not allowed")
		}
		resp.Header = append(resp.Header, lock.HeaderField{Name: http.CanonicalHeaderKey(name), Value: spec.Header[name]})
	}
	return resp
}

// checkInbox rejects inbox settings that could lose events or make them undeliverable.
func (l *loader) checkInbox(c *config.Config, field string, spec *inboxSpec, r *config.Route) {
	if r.Handling != config.HandleInbox {
		if r.Inbox.Order == config.OrderArrival && r.Enforced() {
			l.errorf(field+".order", "requires mode: inbox")
		}
		return
	}
	preset := value(r.Preset)
	sender := cmp.Or(preset.Title, "the sender")
	mayExpire := signing.MayExpire(r.Verifier) || preset.TimeInBody || onlyAppChecksTime(r)
	switch {
	case preset.NeedsAppResponse && spec.Response == nil:
		l.errorf(field+".mode", "inbox responds before the app runs, but %s uses the app's response (%s); use mode: "+
			"enforce, or set inbox_response if one response suits every event", sender, preset.Response)
	case mayExpire && or(spec.AppChecksTime, true):
		l.errorf(field+".mode", "inbox delivers events later, but oncegate cannot re-sign requests from %s, so the app may reject "+
			"their signatures as too old; if your app does not check the timestamp, set app_checks_time: false", sender)
	}
	l.checkDurable(c, field+".mode")
	if slices.ContainsFunc(preset.Success, hasBody) && cmp.Or(spec.Response, preset.InboxResponse) == nil {
		l.warn(field+".mode", "inbox responds without a body, but %s retries until it receives a certain one; set inbox_response", sender)
	}
	if len(c.EncryptionKeys) == 0 && r.StoreRequests != config.RecordFull { // with full, the inbox stores nothing more
		l.warn(field+".mode", "inbox stores whole requests unencrypted until they are delivered; set encryption_keys to encrypt them")
	}
	// If the provider may not retry, forward is the default, because reject would lose events.
	mayNotRetry := r.NeverRetries || config.Fallback(preset.OnStoreOutage) == config.FallbackForward
	if r.OnStoreOutage == config.FallbackForward && !mayNotRetry {
		l.warn(field+".on_store_outage", "forward can run an inbox event twice or out of order, because a write that timed out may still have stored the event")
	}
	if r.OnOverload == config.FallbackForward && !mayNotRetry {
		l.warn(field+".on_overload", "forward bypasses the inbox, so an event can run twice, out of order or during a "+
			"pause; use reject if that is worse than losing the event")
	}
	switch {
	case r.Inbox.Order != config.OrderArrival:
	case value(r.Ordering).Lock == nil && !l.hasError(field+".lock"):
		l.errorf(field+".order", "requires a lock rule that identifies each event's object, such as lock: {key: {json: /data/object/id}}")
	case r.Batches:
		l.errorf(field+".order", "cannot be combined with each, because a batch is delivered as one request and may concern several objects")
	case isCluster(c.Store):
		l.errorf(field+".order", "arrival is not supported on Redis Cluster, where an event and its object's queue can fail "+
			"over separately; use a single Redis server or an SQL store")
	}
}

// onlyAppChecksTime reports whether the app may check a signed timestamp that the route does not
// verify. oncegate then has no secret with which to sign it again.
func onlyAppChecksTime(r *config.Route) bool {
	providerSignsTime := slices.ContainsFunc(value(r.Preset).Verify, signsTime)
	if r.Verifier == nil {
		return r.VerifiesNothing && (r.Preset == nil || providerSignsTime)
	}
	verifiesTime := slices.ContainsFunc(r.Verifier.Schemes(), func(s verify.Scheme) bool { return signsTime(*s.Spec) })
	return providerSignsTime && !verifiesTime
}

// signsTime reports whether the app could find a signature of this scheme too old.
func signsTime(s verify.Spec) bool {
	return s.Time != nil || s.JWT != "" || strings.Contains(s.Format+s.Signed, "{time}") || slices.ContainsFunc(s.Any, signsTime)
}

// lossless lists the values of store.accept_risks that do not allow a store to lose a
// confirmed write.
var lossless = []string{"retention", "read_only", "packet", "exposed"}

// checkDurable records an error if store.accept_risks allows the store to lose events that
// oncegate has acknowledged.
func (l *loader) checkDurable(c *config.Config, field string) {
	for _, name := range c.Store.AcceptRisks {
		if slices.Contains(c.Store.Driver().OwnRisks, name) && !slices.Contains(lossless, name) && !acceptsRisk(c.Store, "acknowledged") {
			l.errorf(field, "would acknowledge events that the store can lose (store.accept_risks: %s), and the sender would not "+
				"retry them; fix the store's settings, or add acknowledged to store.accept_risks", name)
		}
	}
}

// checkSharedInbox warns if two routes share an inbox but configure it differently.
func (l *loader) checkSharedInbox(r, first *config.Route) {
	own := r.Inbox
	own.Response = first.Inbox.Response
	own.Delay = first.Inbox.Delay
	own.Order = first.Inbox.Order
	if r.Handling == config.HandleInbox && !reflect.DeepEqual(own, first.Inbox) {
		l.warn("routes."+r.Name+".mode", "shares an inbox with route %s, whose rate, schedule and backlog settings apply "+
			"to both; use the same inbox settings on both routes", first.Name)
	}
}
