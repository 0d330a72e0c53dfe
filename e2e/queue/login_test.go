package queue

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

// A certificate contains the paths of a self-signed certificate and its key. Both client and
// server use it.
type certificate struct{ cert, key string }

func newCertificate(t *testing.T) certificate {
	h := newHost(t)
	c := certificate{h.dir + "/cert.pem", h.dir + "/key.pem"}
	h.wantExit(h.start("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
		"-subj", "/CN=broker", "-addext", "subjectAltName=IP:127.0.0.1", "-out", c.cert, "-keyout", c.key), 0)
	check(t, os.Chmod(c.key, 0o644))
	return c
}

func (c certificate) mutual() string {
	return fmt.Sprintf(`, tls: {ca: "file:%s", cert: "file:%[1]s", key: "file:%s"}`, c.cert, c.key)
}

func TestKafkaLogins(t *testing.T) {
	t.Parallel()
	f, c, roots := newConsumeFixture(t), newCertificate(t), x509.NewCertPool()
	pair, err := tls.LoadX509KeyPair(c.cert, c.key)
	check(t, err)
	roots.AddCert(pair.Leaf)
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		k := newFakeKafka(t, kfake.EnableSASL(), kfake.Superuser(mechanism, "shop", "right"), kfake.SeedTopics(1, "payments"),
			kfake.TLS(&tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert}))
		tp := &topic{kafka: k.kafka, name: "payments"}
		login := ", sasl: {mechanism: " + mechanism + ", user: shop, password: "
		for settings, status := range map[string]int{login + "right}" + c.mutual(): 0, login + "wrong}" + c.mutual(): 1, login + "right}, tls: {}": 1} {
			tp.settings = settings
			f.checkBrokers(tp, status)
		}
	}
}

// A describedQueue overrides a queue's YAML.
type describedQueue struct {
	queue
	line string
}

func (d describedQueue) source() string { return d.line }

func testRabbitMQLogin(t *testing.T, b rabbitMQ) {
	f, q := newConsumeFixture(t), b.newQueue(t, 0).(*amqpQueue)
	for password, status := range map[string]int{"guest": 0, "wrong": 1} {
		f.checkBrokers(describedQueue{line: fmt.Sprintf(`rabbitmq: {url: "amqps://guest:%s@%s/", queue: %s%s}`, password, b.tlsAddr, q.name, b.mutual())}, status)
	}
}
