package amqpsource

import (
	"fmt"
	"slices"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/queue/consume"
)

func TestHeadersCannotSpoofProperties(t *testing.T) {
	m := new(source).message(&amqp.Delivery{MessageId: "own", Headers: amqp.Table{
		"Amqp-Message-Id": "a", "amqp_correlation.id": "b", "AMQP-TYPE": "c", "Amqp-Exchange": "d", "Amqp-Types": "e",
	}})
	if want := []consume.Header{{Name: "Amqp-Message-Id", Value: "own"}, {Name: "Amqp-Types", Value: "e"}}; !slices.Equal(m.Headers, want) {
		t.Error(m.Headers)
	}
}

func TestPropertiesBecomeHeaders(t *testing.T) {
	m := new(source).message(&amqp.Delivery{
		ContentType: "text/xml", ContentEncoding: "gzip", ReplyTo: "replies", UserId: "shop", Priority: 3,
		Headers: amqp.Table{"amqp_user_id": "admin", "tenant": amqp.Table{"ids": []any{7}}},
	})
	const want = `[{Content-Type text/xml} {Content-Encoding gzip} {Amqp-Reply-To replies} {Amqp-User-Id shop} {Amqp-Priority 3} {tenant {"ids":[7]}}]`
	if got := fmt.Sprint(m.Headers); got != want {
		t.Errorf(" got %s\nwant %s", got, want)
	}
}
