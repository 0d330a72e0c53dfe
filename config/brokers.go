package config

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Kafka says which topic is consumed, and how. Like the other brokers it is read from the
// file as it is; in a Config its defaults are filled in, and its secrets read.
type Kafka struct {
	// Some of the brokers, as host:port; one, a list, or a text with commas. Required.
	Brokers []string `yaml:"brokers"`
	// The topic. Required.
	Topic string `yaml:"topic"`
	// The consumer group. A new one begins with the oldest record. Required.
	Group string `yaml:"group"`
	// Kafka's group.instance.id, different on each replica: a restart then moves no partition.
	InstanceID string `yaml:"instance_id"`
	// How long a dead replica keeps its partitions. The default is 45s.
	SessionTimeout time.Duration `yaml:"session_timeout"`
	// What runs one after the other: the records of one key (the default), of one partition, or none.
	Order KafkaOrder `yaml:"order"`
	// A record without a value: skip (the default), or deliver, with Oncegate-Tombstone: true.
	Tombstones TombstonePolicy `yaml:"tombstones"`
	// The topic of dead letters. The default is the topic's name and .DLT.
	DeadLetter string `yaml:"dead_letter"`
	// Connect by TLS (see below); {} trusts the system's roots.
	TLS *TLS `yaml:"tls"`
	// How to log in (see below).
	SASL *SASL `yaml:"sasl"`
}

// SASL is a login to Kafka.
type SASL struct {
	// One of plain, scram-sha-256, scram-sha-512, oauthbearer, and aws-msk-iam, which takes AWS's credential chain. Required.
	Mechanism SASLMechanism `yaml:"mechanism"`
	// The user; with token_url, the client's ID.
	User string `yaml:"user"`
	// The password; with token_url, the client's secret; with oauthbearer alone, the token. file:/path reads it from a file.
	Password string `yaml:"password" json:"-"`
	// With oauthbearer: where tokens are had for client credentials.
	TokenURL string `yaml:"token_url"`
	// The scopes that are asked for there.
	Scopes []string `yaml:"scopes"`
	// With oauthbearer: SASL extensions, such as Confluent's logicalCluster and identityPoolId.
	Extensions map[string]string `yaml:"extensions"`
}

// SQS says which SQS queue is consumed.
type SQS struct {
	// The queue's URL. Required.
	URL string `yaml:"url"`
	// Without it the one in the URL, else that of AWS's configuration.
	Region string `yaml:"region"`
	// Where SQS is, if not at AWS's address: a VPC endpoint, ElasticMQ, LocalStack.
	Endpoint string `yaml:"endpoint"`
	// With sns, messages are SNS notifications: the handler gets their Message, and their MessageId is the place.
	Unwrap SQSEnvelope `yaml:"unwrap"`
}

// RedisStream says which Redis stream is consumed.
type RedisStream struct {
	// The server, as a store's URL: redis://, rediss://, redis+cluster://, redis+sentinel://. Required.
	URL string `yaml:"url" json:"-"`
	// The stream's key. Required.
	Stream string `yaml:"stream"`
	// The consumer group. A new one begins with the oldest entry. Required.
	Group string `yaml:"group"`
	// The field that is the body; the others are headers. Without it the body is a JSON object of all fields.
	Field string `yaml:"field"`
	// The stream of dead letters. The default is the stream's key and :dead.
	DeadLetter string `yaml:"dead_letter"`
	// With rediss: roots and a certificate of one's own (see below).
	TLS *TLS `yaml:"tls"`
}

// RabbitMQ says which RabbitMQ queue is consumed.
type RabbitMQ struct {
	// The server: amqp://user:password@host/vhost, or amqps://. With ?auth_mechanism=external the certificate logs in. Required.
	URL string `yaml:"url" json:"-"`
	// The queue, which must exist. Required.
	Queue string `yaml:"queue"`
	// The queue to which dead letters are published with their reason. The default is the queue's name and .dlq.
	DeadLetter string `yaml:"dead_letter"`
	// Dead letters are rejected instead, for the queue's own dead-letter exchange. If it has none they are lost.
	Reject bool `yaml:"reject"`
	// With amqps: roots and a certificate of one's own (see below).
	TLS *TLS `yaml:"tls"`
}

// TLS is a client's side of TLS.
type TLS struct {
	// The roots to trust in place of the system's, in PEM: file:/path.
	CA string `yaml:"ca"`
	// The client's certificate, in PEM: file:/path.
	Cert string `yaml:"cert"`
	// Its private key, in PEM: file:/path.
	Key string `yaml:"key" json:"-"`
}

// Client returns a new configuration, without a server's name; nil where t is nil.
func (t *TLS) Client() (*tls.Config, error) {
	if t == nil {
		return nil, nil
	}
	c := new(tls.Config)
	if t.CA != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM([]byte(t.CA)) {
			return nil, errors.New("ca holds no certificate in PEM; a file is named as file:/path")
		}
	}
	if t.Cert != "" || t.Key != "" {
		pair, err := tls.X509KeyPair([]byte(t.Cert), []byte(t.Key))
		if err != nil {
			return nil, errors.New("cert and key are no pair in PEM; a file is named as file:/path")
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// compileBroker completes the queue's broker, sets Provider and the default Scope, and
// reports whether exactly one is named.
func (l *loader) compileBroker(field string, q *Queue) bool {
	var named [][]string // of each: its kind, queue and group
	if q.Kafka != nil {
		named = append(named, []string{"kafka", q.Kafka.Topic, q.Kafka.Group})
		l.compileKafka(field+".kafka", q.Kafka)
	}
	if q.SQS != nil {
		named = append(named, []string{"sqs", path.Base(q.SQS.URL)})
		l.compileSQS(field, q)
	}
	if r := q.Redis; r != nil {
		named = append(named, []string{"redis", r.Stream, r.Group})
		r.URL = l.brokerURL(field+".redis", r.URL, r.TLS, "redis", "", "+cluster", "+sentinel")
		l.required(field+".redis.stream", r.Stream)
		l.required(field+".redis.group", r.Group)
		r.DeadLetter = l.deadLetter(field+".redis", r.DeadLetter, r.Stream, ":dead")
	}
	if q.RabbitMQ != nil {
		named = append(named, []string{"rabbitmq", q.RabbitMQ.Queue})
		l.compileRabbitMQ(field, q)
	}
	if len(named) != 1 {
		l.fault(field, "must have one of kafka, sqs, redis and rabbitmq")
		return false
	}
	for i, name := range named[0] {
		named[0][i] = url.QueryEscape(name)
	}
	q.Provider, q.Scope = named[0][0], strings.Join(named[0], "/")
	return true
}

func (l *loader) required(field, text string) {
	if text == "" && !l.faulty(field) {
		l.fault(field, "is missing")
	}
}

func (l *loader) deadLetter(field, stated, queue, suffix string) string {
	if stated != "" && stated == queue {
		l.fault(field+".dead_letter", "is what is consumed: a dead letter would come again for ever")
	}
	return cmp.Or(stated, queue+suffix)
}

// brokerURL reads a URL that may hold a password. With an s behind it, its scheme is that of TLS.
func (l *loader) brokerURL(field, text string, t *TLS, scheme string, variants ...string) string {
	if strings.HasPrefix(text, "file:") {
		text = l.secret(field+".url", text)
	}
	u, err := url.Parse(text)
	fits := func(variant string) bool { return u.Scheme == scheme+variant || u.Scheme == scheme+"s"+variant }
	switch {
	case l.faulty(field + ".url"):
	case err != nil || u.Host == "" || !slices.ContainsFunc(variants, fits):
		l.fault(field+".url", "must be a URL as %s://user:password@host:port is, or %[1]ss:// for TLS", scheme)
	case spilled(u):
		l.fault(field+".url", spilledPassword)
	case t != nil && !strings.HasPrefix(u.Scheme, scheme+"s"):
		l.fault(field+".tls", "has no meaning unless the URL begins with %ss", scheme)
	}
	l.compileTLS(field+".tls", t)
	return text
}

func (l *loader) compileTLS(field string, t *TLS) {
	if t == nil {
		return
	}
	for _, pem := range []*string{&t.CA, &t.Cert, &t.Key} {
		if *pem != "" {
			*pem = l.secret(field, *pem)
		}
	}
	if _, err := t.Client(); err != nil && !l.faulty(field) {
		l.fault(field, "%s", err)
	}
}

func (l *loader) compileKafka(field string, k *Kafka) {
	k.Brokers = strings.Split(strings.ReplaceAll(strings.Join(k.Brokers, ","), " ", ""), ",")
	if slices.ContainsFunc(k.Brokers, func(b string) bool { _, _, err := net.SplitHostPort(b); return err != nil }) {
		l.fault(field+".brokers", "must be addresses, as in brokers: [kafka-1:9092, kafka-2:9092]")
	}
	l.required(field+".topic", k.Topic)
	l.required(field+".group", k.Group)
	k.Order, k.Tombstones, k.SessionTimeout = cmp.Or(k.Order, KafkaOrderKey), cmp.Or(k.Tombstones, TombstonesSkip), cmp.Or(k.SessionTimeout, 45*time.Second)
	k.DeadLetter = l.deadLetter(field, k.DeadLetter, k.Topic, ".DLT")
	l.oneOf(field+".order", (*string)(&k.Order), "key", "partition", "none")
	l.oneOf(field+".tombstones", (*string)(&k.Tombstones), "skip", "deliver")
	between(l, field+".session_timeout", &k.SessionTimeout, time.Second, 30*time.Minute)
	l.compileTLS(field+".tls", k.TLS)
	if k.SASL != nil {
		l.compileSASL(field+".sasl", k.SASL)
		if k.TLS == nil && !strings.HasPrefix(string(k.SASL.Mechanism), "scram") {
			l.warn(field+".tls", "is missing: whoever listens reads the login; say tls: {}")
		}
	}
}

func (l *loader) compileSASL(field string, s *SASL) {
	s.Mechanism = SASLMechanism(strings.ReplaceAll(strings.ToLower(string(s.Mechanism)), "_", "-")) // as Kafka spells them, too
	l.oneOf(field+".mechanism", (*string)(&s.Mechanism), "plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "aws-msk-iam")
	if s.Mechanism == SASLAWSMSKIAM {
		return
	}
	s.Password = l.secret(field+".password", s.Password)
	if s.Mechanism != SASLOAuthBearer || s.TokenURL != "" {
		l.required(field+".user", s.User)
	}
	if s.TokenURL != "" && (s.Mechanism != SASLOAuthBearer || !isWebURL(s.TokenURL)) {
		l.fault(field+".token_url", "must be a URL without a user in it, and goes with oauthbearer")
	}
}

func isWebURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && u.User == nil && (u.Scheme == "https" || u.Scheme == "http")
}

func (l *loader) compileSQS(field string, q *Queue) {
	s := q.SQS
	if !isWebURL(s.URL) {
		l.fault(field+".sqs.url", "must be the queue's URL, as https://sqs.eu-west-1.amazonaws.com/123456789012/enrol is")
	}
	if s.Endpoint != "" && !isWebURL(s.Endpoint) {
		l.fault(field+".sqs.endpoint", "must be a URL, as http://127.0.0.1:9324 is")
	}
	if region := regexp.MustCompile(`^https://sqs\.([a-z0-9-]+)\.amazonaws\.`).FindStringSubmatch(s.URL); region != nil {
		s.Region = cmp.Or(s.Region, region[1])
	}
	if s.Unwrap != "" && s.Unwrap != EnvelopeSNS {
		l.fault(field+".sqs.unwrap", "must be sns")
	}
	if q.KeyedByPlace && s.Unwrap == "" && q.OnUnknown != UnknownRetry {
		l.warn(field+".key", "is missing: a dead letter that SQS moves back has a new ID, and runs again even if its outcome was unknown; name the event's ID")
	}
	if q.AppLimit > 12*time.Hour {
		l.fault(field+".app_limit", "is longer than SQS keeps a message invisible, which is 12h")
	}
}

func (l *loader) compileRabbitMQ(field string, q *Queue) {
	r := q.RabbitMQ
	r.URL = l.brokerURL(field+".rabbitmq", r.URL, r.TLS, "amqp", "")
	l.required(field+".rabbitmq.queue", r.Queue)
	if r.Reject && r.DeadLetter != "" {
		l.fault(field+".rabbitmq.dead_letter", "has no meaning with reject")
	}
	r.DeadLetter = l.deadLetter(field+".rabbitmq", r.DeadLetter, r.Queue, ".dlq")
	if q.KeyedByPlace {
		l.fault(field+".key", "is missing: RabbitMQ gives a message no ID; say where the event's stands, as in key: {json: /id}, or {header: Amqp-Message-Id} if the publisher sets message_id")
	}
}
