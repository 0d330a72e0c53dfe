package configfile

import (
	"cmp"
	"net"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/config"
)

// compileBroker validates the queue's broker and sets Provider and the default Scope. It
// reports whether exactly one broker is configured.
func (l *loader) compileBroker(field string, q *config.Queue) bool {
	var named [][]string // the kind, queue and group of each configured broker
	if q.Kafka != nil {
		named = append(named, []string{"kafka", q.Kafka.Topic, q.Kafka.Group})
		l.compileKafka(field+".kafka", q.Kafka)
	}
	if q.SQS != nil {
		named = append(named, []string{"sqs", path.Base(q.SQS.URL)})
		l.compileSQS(field, q)
	}
	if q.RabbitMQ != nil {
		named = append(named, []string{"rabbitmq", q.RabbitMQ.Queue})
		l.compileRabbitMQ(field, q)
	}
	if len(named) != 1 {
		l.errorf(field, "must set exactly one of kafka, sqs and rabbitmq")
		return false
	}
	for i, name := range named[0] {
		named[0][i] = url.QueryEscape(name)
	}
	q.Provider = named[0][0]
	q.Scope = strings.Join(named[0], "/")
	return true
}

func (l *loader) required(field, text string) {
	if text == "" && !l.hasError(field) {
		l.errorf(field, "is missing")
	}
}

func (l *loader) deadLetter(field, explicit, queue, suffix string) string {
	if explicit != "" && explicit == queue {
		l.errorf(field+".dead_letter", "must differ from the queue that is consumed, or dead letters would be redelivered forever")
	}
	return cmp.Or(explicit, queue+suffix)
}

func (l *loader) compileTLS(field string, t *config.TLS) {
	if t == nil {
		return
	}
	for _, pem := range []*string{&t.CA, &t.Cert, &t.Key} {
		if *pem != "" {
			*pem = l.secret(field, *pem)
		}
	}
	if _, err := t.Client(); err != nil && !l.hasError(field) {
		l.errorf(field, "%s", err)
	}
}

func (l *loader) compileKafka(field string, k *config.Kafka) {
	k.Brokers = strings.Split(strings.ReplaceAll(strings.Join(k.Brokers, ","), " ", ""), ",")
	if slices.ContainsFunc(k.Brokers, func(b string) bool { _, _, err := net.SplitHostPort(b); return err != nil }) {
		l.errorf(field+".brokers", "must be host:port addresses, such as [kafka-1:9092, kafka-2:9092]")
	}
	l.required(field+".topic", k.Topic)
	l.required(field+".group", k.Group)
	k.Order = cmp.Or(k.Order, config.KafkaOrderKey)
	k.Tombstones = cmp.Or(k.Tombstones, config.TombstonesSkip)
	k.SessionTimeout = cmp.Or(k.SessionTimeout, 45*time.Second)
	k.DeadLetter = l.deadLetter(field, k.DeadLetter, k.Topic, ".DLT")
	l.oneOf(field+".order", (*string)(&k.Order), "key", "partition", "none")
	l.oneOf(field+".tombstones", (*string)(&k.Tombstones), "skip", "deliver")
	between(l, field+".session_timeout", &k.SessionTimeout, time.Second, 30*time.Minute)
	l.compileTLS(field+".tls", k.TLS)
	if k.SASL != nil {
		l.compileSASL(field+".sasl", k.SASL)
		if k.TLS == nil && !strings.HasPrefix(string(k.SASL.Mechanism), "scram") {
			l.warn(field+".tls", "is not set, so the credentials are sent unencrypted; add tls: {}")
		}
	}
}

func (l *loader) compileSASL(field string, s *config.SASL) {
	// Also accept Kafka's spelling, such as AWS_MSK_IAM.
	s.Mechanism = config.SASLMechanism(strings.ReplaceAll(strings.ToLower(string(s.Mechanism)), "_", "-"))
	l.oneOf(field+".mechanism", (*string)(&s.Mechanism), "plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "aws-msk-iam")
	if s.Mechanism == config.SASLAWSMSKIAM {
		return
	}
	s.Password = l.secret(field+".password", s.Password)
	if s.Mechanism != config.SASLOAuthBearer || s.TokenURL != "" {
		l.required(field+".user", s.User)
	}
	canFetchToken := s.Mechanism == config.SASLOAuthBearer && isWebURL(s.TokenURL)
	if s.TokenURL != "" && !canFetchToken {
		l.errorf(field+".token_url", "requires mechanism: oauthbearer, and must be an HTTP or HTTPS URL without credentials")
	}
}

func isWebURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && u.User == nil && config.IsWebScheme(u.Scheme)
}

func (l *loader) compileSQS(field string, q *config.Queue) {
	s := q.SQS
	if !isWebURL(s.URL) {
		l.errorf(field+".sqs.url", "must be the queue's URL, such as https://sqs.eu-west-1.amazonaws.com/123456789012/enrol")
	}
	if s.Endpoint != "" && !isWebURL(s.Endpoint) {
		l.errorf(field+".sqs.endpoint", "must be a URL, such as http://127.0.0.1:9324")
	}
	if region := regexp.MustCompile(`^https://sqs\.([a-z0-9-]+)\.amazonaws\.`).FindStringSubmatch(s.URL); region != nil {
		s.Region = region[1]
	}
	if s.Unwrap != "" && s.Unwrap != config.EnvelopeSNS {
		l.errorf(field+".sqs.unwrap", "must be sns")
	}
	if q.KeyedByMessageID && s.Unwrap == "" && q.OnUnknown != config.UnknownRetry {
		l.warn(field+".key", "is not set, and SQS gives a redriven message a new ID, so it would run again even "+
			"if its outcome was unknown; set key to the event's own ID")
	}
	if q.AppLimit > 12*time.Hour {
		l.errorf(field+".app_limit", "must not exceed 12h, the longest visibility timeout that SQS allows")
	}
}

func (l *loader) compileRabbitMQ(field string, q *config.Queue) {
	r := q.RabbitMQ
	r.URL = l.amqpURL(field+".rabbitmq", r.URL, r.TLS)
	l.compileTLS(field+".rabbitmq.tls", r.TLS)
	l.required(field+".rabbitmq.queue", r.Queue)
	if r.Reject && r.DeadLetter != "" {
		l.errorf(field+".rabbitmq.dead_letter", "cannot be combined with reject: true")
	}
	r.DeadLetter = l.deadLetter(field+".rabbitmq", r.DeadLetter, r.Queue, ".dlq")
	if q.KeyedByMessageID {
		l.errorf(field+".key", "is required because RabbitMQ does not assign message IDs; set it to the event's ID, such as key: "+
			"{json: /id}, or key: {header: Amqp-Message-Id} if the publisher sets message_id")
	}
}

// amqpURL resolves and validates the URL of a RabbitMQ server.
func (l *loader) amqpURL(field, text string, t *config.TLS) string {
	if strings.HasPrefix(text, "file:") {
		text = l.secret(field+".url", text)
	}
	u, err := url.Parse(text)
	switch {
	case l.hasError(field + ".url"):
	case err != nil || u.Host == "" || !slices.Contains([]string{"amqp", "amqps"}, u.Scheme):
		l.errorf(field+".url", "must be a URL such as amqp://user:password@host:port (use amqps:// for TLS)")
	case hasUnescapedPassword(u):
		l.errorf(field+".url", unescapedPasswordMessage)
	case t != nil && u.Scheme != "amqps":
		l.errorf(field+".tls", "requires a URL that starts with amqps")
	}
	return text
}
