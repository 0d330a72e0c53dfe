package configfile

import (
	"fmt"
	"maps"
	"mime"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
)

// queueSpec is one entry under queues.
type queueSpec struct {
	// Consumes a Kafka topic. Set exactly one of `kafka`, `sqs` and `rabbitmq`.
	//
	// Example: {brokers: "kafka:9092", topic: payments, group: enrol}
	Kafka *config.Kafka `yaml:"kafka"`
	// Consumes an Amazon SQS queue.
	//
	// Example: {url: "${QUEUE_URL}"}
	SQS *config.SQS `yaml:"sqs"`
	// Consumes a RabbitMQ queue.
	//
	// Example: {url: "${AMQP_URL}", queue: payments}
	RabbitMQ *config.RabbitMQ `yaml:"rabbitmq"`
	// The path of the app's handler, with an optional query. Each message is sent to it as a
	// POST request. oncegate's public listener rejects requests for this path, except those
	// that `also_page` allows. Required.
	//
	// Example: /internal/enrol
	Path *string `yaml:"path" section:"paths"`
	// Declares that the path is also a page. GET, HEAD and OPTIONS requests without a body
	// then reach the app, so the handler must accept only POST.
	AlsoPage bool `yaml:"also_page"`
	// The `Host` header of the requests.
	//
	// Default: the host of `public_url`, or else the app's HTTP address, or else `localhost`
	// Example: shop.example
	Host *string `yaml:"host"`
	// The `Content-Type` header of the requests. A message cannot override it.
	//
	// Default: `application/json`
	// Example: application/xml
	ContentType *string `yaml:"content_type"`
	// The `whsec_` secret with which oncegate signs each request, following the Standard
	// Webhooks specification. If you list several, the first is used.
	//
	// Example: ${QUEUE_SIGNING_SECRET}
	Secrets []string `yaml:"secrets" section:"secrets"`
	// A number that is added to every event key. Changing or removing it hides all of the queue's
	// claims, so any duplicate of an earlier event runs again. To replay some events, use
	// `oncegate events retry` instead. This setting is experimental.
	//
	// Default: `1`
	// Example: 2
	Generation *int `yaml:"generation" range:"1 1000000"`
	// The maximum number of messages that each replica delivers at the same time. A failed message
	// also counts while it waits for its next try, so that a failing handler stalls the queue.
	//
	// Default: `8`
	// Example: 32
	Concurrency *int `yaml:"concurrency" range:"1 1024"`
	// The number of failed attempts after which a message becomes a dead letter. Failures do
	// not count while the app is down, so a message can have more attempts than this.
	// Without `app_limit`, a message whose attempts take more than two minutes can have fewer.
	// An SQS redrive policy takes precedence.
	//
	// Default: `10`
	// Example: 5
	Tries *int `yaml:"tries" range:"1 1000"`
	// The delay after the first failed attempt. It doubles after each failure, up to one
	// minute. A delay of more than one minute stays constant. On an SQS queue with a redrive
	// policy, a failure that counts waits for the queue's visibility timeout instead.
	//
	// Default: `1s`
	// Example: 5s
	Backoff *time.Duration `yaml:"backoff" range:"1ms 15m"`
	// How long a failing or held message in the inbox blocks later messages with the same
	// ordering key.
	//
	// Default: `1h`
	// Example: 10m
	UnblockAfter *time.Duration `yaml:"unblock_after" range:"1ms 300d"`

	handlerSpec `yaml:",inline"`
	policySpec  `yaml:",inline"`
}

func (l *loader) compileQueues(c *config.Config) (queues []*config.Queue) {
	if len(l.top.Queues) > maxRoutes {
		l.record("queues", l.locate("queues", fmt.Sprintf("has more than %d queues", maxRoutes)))
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Queues)) {
		field, spec := "queues."+name, l.top.Queues[name]
		if !routeName.MatchString(name) {
			l.record("queues", l.locate("queues", "queue names must be 1 to 64 letters, digits, - and _"))
			continue
		}
		if l.isUndecodable(field) {
			continue
		}
		q := &config.Queue{Route: &config.Route{Name: name, Handling: config.HandleDirect, Methods: []string{"POST"}, Provenance: config.Provenance{FromBroker: true}}}
		l.checkSettings(field+".", onQueue, &spec)
		l.queuePolicies(c, field, spec, q)
		l.queueConsumer(c, field, spec, q)
		l.queueRequest(c, field, spec, q)
		if l.compileBroker(field, q) {
			q.HasDefaultScope = spec.Scope == nil
			q.Scope = or(spec.Scope, q.Scope)
			l.checkQueueScope(c, field, q, queues)
			l.checkQueueAgent(field, q)
			l.checkTombstoneKey(field, spec.Key, q)
		}
		queues = append(queues, q)
	}
	return queues
}

// queueWait is how long a duplicate message waits for the running attempt at its event. It
// is short because the waiting message counts toward the queue's concurrency limit.
const queueWait = 500 * time.Millisecond

// queueDefaults take precedence over the top level. A message that cannot be claimed is never
// forwarded, because the broker can keep it. Little of the app's response is stored, because
// it is never replayed to a provider.
var queueDefaults = config.Policy{
	OnMismatch:        config.MismatchReject,
	OnMissingKey:      config.FallbackReject,
	OnStoreOutage:     config.FallbackReject,
	OnOverload:        config.FallbackReject,
	Wait:              queueWait,
	MaxStoredResponse: 4 << 10,
}

// queuePolicies compiles a queue's key and policies in the same way as a route's.
func (l *loader) queuePolicies(c *config.Config, field string, spec queueSpec, q *config.Queue) {
	route := routeSpec{handlerSpec: spec.handlerSpec, policySpec: spec.policySpec}
	policy := l.mergePolicy(spec.policySpec, givenPolicy(queueDefaults))
	q.Policy = policy.Policy
	q.PolicyGiven = policy.Given
	q.KeyedByMessageID = len(spec.Key) == 0
	if q.KeyedByMessageID {
		route.Key = []keyextract.Selector{{Header: delivery.MessageHeader}}
		q.OnMismatch = config.MismatchRun
	}
	if generation := value(spec.Generation); generation > 1 {
		route.Key = append(slices.Clip(route.Key), keyextract.Selector{Const: config.GenerationPrefix + strconv.Itoa(generation)})
	}
	l.compileRules(field, route, nil, q.Route)
	completePolicy(q.Route, route)
	l.setUnknownRules(policy, q.Route)
	q.MaxUnknownAttempts = 0 // tries is the only limit, even if the top level has another
	l.checkBatch(field, q.Route)
	l.checkCustomKey(field, q.Route)
	l.checkPolicy(c, field+".", q.Route)
}

func (l *loader) queueConsumer(c *config.Config, field string, spec queueSpec, q *config.Queue) {
	q.Consumer = config.Consumer{
		Kafka: spec.Kafka, SQS: spec.SQS, RabbitMQ: spec.RabbitMQ, KeyedByMessageID: q.KeyedByMessageID,
		Concurrency: or(spec.Concurrency, 8), Tries: or(spec.Tries, 10),
		Backoff: or(spec.Backoff, time.Second), Visibility: q.Lease,
	}
	l.compileInbox(c, field, &inboxSpec{UnblockAfter: spec.UnblockAfter}, q.Route)
	q.Inbox.Schedule.MaxTries = q.Tries
	q.Inbox.Schedule.MaxAge = 0
	q.Inbox.Concurrency = min(q.Inbox.Concurrency, q.Concurrency)
	l.checkDurable(c, field)
	if !acceptsRisk(c.Store, "retention") {
		q.MaxBrokerRetention = q.Retention
	}
}

// queueRequest compiles the settings for the HTTP requests that deliver a queue's messages.
func (l *loader) queueRequest(c *config.Config, field string, spec queueSpec, q *config.Queue) {
	q.Path = value(spec.Path)
	q.AlsoPage = spec.AlsoPage
	if !regexp.MustCompile(`^/[!"$-~]*$`).MatchString(q.Path) {
		l.errorf(field+".path", "must be the handler's path in visible ASCII, such as /internal/enrol")
	}
	q.Upstream = l.upstreamFor(c, field, spec.Upstream)
	q.Upstream.Bind = netip.Addr{} // the web server may allow only local clients to call a queue's handler
	l.checkScript(field+".path", q.Route)
	switch {
	case spec.Host != nil:
		q.Host = *spec.Host
		if !hostText.MatchString(q.Host) {
			l.errorf(field+".host", "must be a host name with an optional port")
		}
	case c.PublicURL != nil:
		q.Host = c.PublicURL.Host
	case strings.HasPrefix(q.Upstream.Scheme, "http"):
		q.Host = q.Upstream.Address
	default:
		q.Host = "localhost"
	}
	mediaType, params, err := mime.ParseMediaType(or(spec.ContentType, "application/json"))
	q.ContentType = mime.FormatMediaType(mediaType, params)
	if err != nil {
		l.errorf(field+".content_type", "must be a media type, such as application/json")
	}
	if len(spec.Secrets) == 0 {
		l.warn(field+".secrets", "is not set, so the handler cannot verify that requests come from oncegate; set a secret and "+
			"verify the signature in the app, or block public access to the path")
		return
	}
	signed, route := routeSpec{Provider: new("standard-webhooks"), Secrets: spec.Secrets}, config.Route{Name: q.Name}
	l.compileVerifier(c, field, signed, l.preset(field, signed), &route)
	q.Signer = route.Verifier
}

// checkTombstoneKey rejects a key that tombstones cannot have, if they are to be delivered.
func (l *loader) checkTombstoneKey(field string, key []keyextract.Selector, q *config.Queue) {
	if q.Kafka != nil && q.Kafka.Tombstones == config.TombstonesDeliver && slices.ContainsFunc(key, needsBody) {
		l.errorf(field+".key", "reads the body, but a tombstone has none; set tombstones: skip, or identify tombstones by their position, "+
			"such as key: {first: [{header: %s, when: {header: %s, present: true}}, {json: /id}]}", delivery.MessageHeader, delivery.TombstoneHeader)
	}
}

// needsBody reports whether s reads the body of every message.
func needsBody(s keyextract.Selector) bool {
	switch {
	case s.Optional && value(s.When).Header != "":
		return false
	case len(s.First) > 0:
		return needsBody(s.First[0])
	}
	return inBody(s)
}

// checkQueueScope prevents a queue from sharing claims by accident. If two different
// handlers shared a scope, only one of them would receive each event.
func (l *loader) checkQueueScope(c *config.Config, field string, q *config.Queue, before []*config.Queue) {
	if !visible128.MatchString(q.Scope) || strings.Contains(q.Scope, ":") {
		l.errorf(field+".scope", "must be 1 to 128 visible ASCII characters without a colon (the default is built from the queue and group names)")
	}
	for _, r := range c.Routes {
		if r.Name == q.Name {
			l.errorf(field, "has the same name as a route, so their metrics would be mixed; choose another name")
		}
		if r.Scope == q.Scope {
			l.errorf(field+".scope", "is also the scope of route %s, so a message with a webhook's event ID would be "+
				"skipped as a duplicate; give the queue its own scope", r.Name)
		}
	}
	for _, s := range c.Claims.Scopes {
		if s.Name == q.Scope || s.Name == q.Name {
			l.errorf(field, "uses the name or scope %s, which is also defined under scopes; choose another one", s.Name)
		}
	}
	for _, other := range before {
		switch {
		case other.Scope != q.Scope:
		case !l.top.Queues[q.Name].ScopeShared || !l.top.Queues[other.Name].ScopeShared:
			l.errorf(field+".scope", "is also the scope of queue %s, so an event that ran on one would be skipped on the other; use "+
				"separate scopes, or set scope_shared: true on both if they have the same handler", other.Name)
		case q.KeyedByMessageID || other.KeyedByMessageID || q.OnUnknown != other.OnUnknown:
			l.warn(field+".scope", "is shared with queue %s; set key on both so that they identify events in the same way, and use the same on_unknown", other.Name)
		}
	}
}
