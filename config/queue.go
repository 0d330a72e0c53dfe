package config

import (
	"maps"
	"mime"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
	"oncegate/verify"
	"oncegate/witness"
)

// queueSpec is what a file says about one queue.
type queueSpec struct {
	// A Kafka topic. One of kafka, sqs, redis and rabbitmq is required (see below).
	Kafka *Kafka `yaml:"kafka"`
	// An SQS queue.
	SQS *SQS `yaml:"sqs"`
	// A Redis stream.
	Redis *RedisStream `yaml:"redis"`
	// A RabbitMQ queue.
	RabbitMQ *RabbitMQ `yaml:"rabbitmq"`
	// The handler's path, with its query if it has one: each message is a POST to it. Required.
	Path *string `yaml:"path"`
	// An app of this queue's own.
	Upstream *string `yaml:"upstream"`
	// The Host header. Without it public_url's host, else the app's address, else localhost.
	Host *string `yaml:"host"`
	// The Content-Type header, which is never taken from a message. The default is application/json.
	ContentType *string `yaml:"content_type"`
	// The secret (whsec_...) by which each POST is signed, as Standard Webhooks says. Of several, the first signs.
	Secrets []string `yaml:"secrets"`
	// The event key's parts, from the message's body and headers. Without it the message's place at the broker and its payload's digest, which covers redelivery, and not what was published twice. Required with rabbitmq.
	Key []keyextract.Part `yaml:"key"`
	// What operators can search by, as on a route.
	Tags map[string]keyextract.Part `yaml:"tags"`
	// Raise it, from 1, to run again what is read again after a rewind: it is a part of every key.
	Generation *int `yaml:"generation"`
	// What claims are kept under; never a route's. Without it source, queue and group: kafka/payments/enrol.
	Scope *string `yaml:"scope"`
	// Must be said on each of several queues with one scope: that an event which came by one must not run by the others.
	ScopeShared bool `yaml:"scope_shared"`
	// How many messages one replica has at the app at a time: 1 to 1024. The default is 8.
	Concurrency *int `yaml:"concurrency"`
	// After how many failed attempts a message is a dead letter. The default is 10. With sqs the queue's redrive policy says it, if there is one.
	Tries *int `yaml:"tries"`
	// The wait after the first failed attempt. It doubles up to a minute, or stays if it is longer. The default is 1s.
	Backoff *time.Duration `yaml:"backoff"`
	// How long after its first try a message that is not finished is parked in the inbox, so that the queue goes on. The default is 10m.
	ParkAfter *time.Duration `yaml:"park_after"`
	// How long a parked message that fails, or is held, keeps back the later ones of its key. The default is 1h.
	StuckFor *time.Duration `yaml:"stuck_for"`
	// Nothing is received or begun.
	Paused bool `yaml:"paused"`
	// As on a route.
	OnUnknown *string `yaml:"on_unknown"`
	// A message with a done event's key and another payload: refuse (the default: it is a dead letter), replay (it is a duplicate), or run.
	OnMismatch *string `yaml:"on_mismatch"`
	// As on a route.
	Attempts *int `yaml:"attempts"`
	// As on a route.
	UnknownStatuses []string `yaml:"unknown_statuses"`
	// As on a route.
	Record *string `yaml:"record"`
	// As on a route. It must be longer than the broker keeps a message.
	Retention *time.Duration `yaml:"retention"`
	// As on a route. With sqs and redis also how long a dead replica's messages wait for another.
	Lease *time.Duration `yaml:"lease"`
	// As on a route.
	AppLimit *time.Duration `yaml:"app_limit"`
	// A larger message is a dead letter.
	MaxBody *strictyaml.Size `yaml:"max_body"`
	// As on a route.
	Witness []witness.Spec `yaml:"witness"`
	// As on a route.
	WitnessDB *witnessDBSpec `yaml:"witness_db"`
}

// A Queue is a broker's queue whose consumer is a handler of the app's. It is a route that
// no request finds: its Path is the handler's, and its Provider the kind of broker.
type Queue struct {
	*Route
	Consumer
	Host, ContentType string
	Signer            *verify.Verifier // nil: nothing is signed
	Paused            bool
}

// A Consumer is what a queue's consumer is started anew for, when it changes.
type Consumer struct {
	// One of these is not nil.
	Kafka    *Kafka
	SQS      *SQS
	Redis    *RedisStream
	RabbitMQ *RabbitMQ

	KeyedByPlace       bool
	Concurrency, Tries int
	Backoff, ParkAfter time.Duration
	// Visibility is how long the broker keeps a message from others without a renewal.
	Visibility time.Duration
	// MaxBrokerRetention is how long the broker may keep a message; 0: any time.
	MaxBrokerRetention time.Duration
}

// RoutesAndQueues returns the routes, and then the queues as routes.
func (c *Config) RoutesAndQueues() []*Route {
	all := slices.Clone(c.Routes)
	for _, q := range c.Queues {
		all = append(all, q.Route)
	}
	return all
}

func (l *loader) compileQueues(c *Config) (queues []*Queue) {
	if len(l.top.Queues) > maxRoutes {
		l.fault("queues", "has more than %d queues", maxRoutes)
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Queues)) {
		field, spec := "queues."+name, l.top.Queues[name]
		if !routeName.MatchString(name) {
			l.fault("queues", "has a queue whose name is not 1 to 64 letters, digits, - and _")
			continue
		}
		if l.misread(field) {
			continue
		}
		q := &Queue{Route: &Route{Name: name, Mode: ModeEnforce, Methods: []string{"POST"}}, Paused: spec.Paused}
		l.queuePolicies(c, field, spec, q)
		l.queueConsumer(c, field, spec, q)
		l.queueRequest(c, field, spec, q)
		if l.compileBroker(field, q) {
			q.Scope = or(spec.Scope, q.Scope)
			l.checkQueueScope(c, field, q, queues)
			queues = append(queues, q)
		}
	}
	return queues
}

// queueWait is short: a duplicate that waits takes the place of a message that could run.
const queueWait = 500 * time.Millisecond

// queuePolicies compiles key and policies as a route's. A message can always come again,
// so none is ever forwarded without a claim, and nobody reads an answer's body.
func (l *loader) queuePolicies(c *Config, field string, spec queueSpec, q *Queue) {
	refuse := new("refuse")
	route := routeSpec{Key: spec.Key, Tags: spec.Tags, Witness: spec.Witness, WitnessDB: spec.WitnessDB, policy: policy{
		OnUnknown: spec.OnUnknown, OnMismatch: new(or(spec.OnMismatch, *refuse)), Attempts: spec.Attempts, UnknownStatuses: spec.UnknownStatuses,
		Record: spec.Record, Retention: spec.Retention, Lease: spec.Lease, AppLimit: spec.AppLimit, MaxBody: spec.MaxBody,
		OnMissingKey: refuse, OnStoreOutage: refuse, OnOverload: refuse, Wait: new(queueWait), MaxAnswer: new(strictyaml.Size(4 << 10)),
	}}
	l.checkPolicy(field+".", route.policy)
	if spec.AppLimit != nil {
		route.UpstreamTimeout = spec.AppLimit
	}
	q.KeyedByPlace = len(spec.Key) == 0
	if q.KeyedByPlace {
		route.Key, route.OnMismatch = []keyextract.Part{{Header: delivery.MessageHeader}}, new("run")
	}
	between(l, field+".generation", spec.Generation, 1, 1_000_000)
	if generation := value(spec.Generation); generation > 1 {
		route.Key = append(slices.Clip(route.Key), keyextract.Part{Const: "generation-" + strconv.Itoa(generation)})
	}
	stated := l.policyOf(route, nil)
	rules := l.compileRules(field, route, nil, stated, q.Route)
	l.setPolicies(field, route, nil, stated, q.Route)
	l.checkHandmadeKey(field, rules, q.Route)
	l.compileWitness(field, route, q.Route)
	l.checkRoute(c, field+".", q.Route, stated)
}

func (l *loader) queueConsumer(c *Config, field string, spec queueSpec, q *Queue) {
	between(l, field+".concurrency", spec.Concurrency, 1, 1024)
	between(l, field+".tries", spec.Tries, 1, 1000)
	between(l, field+".backoff", spec.Backoff, time.Millisecond, 15*time.Minute)
	between(l, field+".park_after", spec.ParkAfter, time.Second, 12*time.Hour)
	q.Consumer = Consumer{
		Kafka: spec.Kafka, SQS: spec.SQS, Redis: spec.Redis, RabbitMQ: spec.RabbitMQ, KeyedByPlace: q.KeyedByPlace,
		Concurrency: or(spec.Concurrency, 8), Tries: or(spec.Tries, 10),
		Backoff: or(spec.Backoff, time.Second), ParkAfter: or(spec.ParkAfter, 10*time.Minute), Visibility: q.Lease,
	}
	l.compileInbox(field, &inboxSpec{StuckFor: spec.StuckFor}, q.Route)
	q.Inbox.Concurrency = min(q.Inbox.Concurrency, q.Concurrency)
	l.checkDurable(c, field)
	if !c.Store.accepts("retention") {
		q.MaxBrokerRetention = q.Retention
	}
}

// queueRequest compiles what the handler's requests have in common.
func (l *loader) queueRequest(c *Config, field string, spec queueSpec, q *Queue) {
	q.Path = value(spec.Path)
	if !regexp.MustCompile(`^/[!"$-~]*$`).MatchString(q.Path) {
		l.fault(field+".path", "must be the handler's path, in visible ASCII, as in path: /internal/enrol")
	}
	q.Upstream = l.ownUpstream(c, field, spec.Upstream)
	l.checkScript(field+".path", q.Route)
	switch {
	case spec.Host != nil:
		q.Host = *spec.Host
		if !hostText.MatchString(q.Host) {
			l.fault(field+".host", "must be a host's name, with or without a port")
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
		l.fault(field+".content_type", "must be a media type, as application/json is")
	}
	if len(spec.Secrets) == 0 {
		l.warn(field+".secrets", "are missing: the handler can't tell oncegate from others who reach its path; have it check a signature, or keep that path from the public")
		return
	}
	signed, route := routeSpec{Provider: new("standard-webhooks"), Secrets: spec.Secrets}, Route{Name: q.Name}
	l.compileVerifier(c, field, signed, l.preset(field, signed), keyextract.Spec{}, &route)
	q.Signer = route.Verifier
}

// checkQueueScope refuses claims that a queue would share unknowingly: two consumers of one
// event must both run.
func (l *loader) checkQueueScope(c *Config, field string, q *Queue, before []*Queue) {
	if !visible128.MatchString(q.Scope) || strings.Contains(q.Scope, ":") {
		l.fault(field+".scope", "must be 1 to 128 characters of visible ASCII without a colon; without it, it is made of the names of queue and group")
	}
	for _, r := range c.Routes {
		if r.Name == q.Name {
			l.fault(field, "is a route's name too, and both would be counted under it; give it a name of its own")
		}
		if r.Scope == q.Scope {
			l.fault(field+".scope", "is that of route %s too: a message would be answered from the webhook's claim, and its handler never run; give the queue a scope of its own", r.Name)
		}
	}
	for _, s := range c.Claims.Scopes {
		if s.Name == q.Scope || s.Name == q.Name {
			l.fault(field, "has the name or the scope %s, which is among scopes too; give it one of its own", s.Name)
		}
	}
	for _, other := range before {
		switch {
		case other.Scope != q.Scope:
		case !l.top.Queues[q.Name].ScopeShared || !l.top.Queues[other.Name].ScopeShared:
			l.fault(field+".scope", "is that of queue %s too: an event that one of them ran is a duplicate on the other; give each a scope of its own or, where both lead to one handler, say scope_shared: true on both", other.Name)
		case q.KeyedByPlace || other.KeyedByPlace || q.OnUnknown != other.OnUnknown:
			l.warn(field+".scope", "is shared with queue %s: both need a key by which they know one event, and the same on_unknown", other.Name)
		}
	}
}
