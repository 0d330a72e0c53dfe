package queue

import (
	"compress/gzip"
	"fmt"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/internal/testenv"
)

// By default, nginx drops headers whose names contain an underscore or a dot.
func TestKafkaHeadersPassThroughNginx(t *testing.T) {
	f, tp := kafkaFixture(t)
	nginx := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf("server { listen %s; location / { proxy_pass %s; } }", listen, f.app.URL)
	})
	names := map[string]string{"event_id": "Event-Id", "tenant.name": "Tenant-Name", "__TypeId__": "--TypeId--", "content_id": "Message-Content-Id"}
	record := kgo.StringRecord(event("a").body)
	for name := range names {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(name)})
	}
	tp.produce(record)
	f.add("enrol", tp, "key: {header: event_id}", fmt.Sprintf("upstream: %q", nginx.URL)).consume()
	f.awaitEffects(1)
	for published, received := range names {
		if got := f.request("a").Get(received); got != published {
			t.Errorf("%s is %q, want %q", received, got, published)
		}
	}
}

func testCompressedMessage(t *testing.T, b rabbitMQ) {
	var body strings.Builder
	compressor := gzip.NewWriter(&body)
	fmt.Fprint(compressor, event("a").body)
	check(t, compressor.Close())

	f, q := newConsumeFixture(t), b.newQueue(t, 0).(*amqpQueue)
	channel, end := q.channel()
	defer end()
	check(t, channel.PublishWithContext(t.Context(), "", q.name, true, false, amqp.Publishing{Body: []byte(body.String()), ContentEncoding: "gzip"}))
	f.add("enrol", q, byID).consume()
	f.awaitEffects(1)
	if got := f.request(q.name); got.Get("Content-Encoding") != "gzip" || got.body != body.String() {
		t.Errorf("the handler received %q", got)
	}
}
