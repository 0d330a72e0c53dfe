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

func TestMessageIsMarkedBeforeTheDeliveryLimit(t *testing.T) {
	for _, c := range []struct {
		redelivered bool
		count       int64
		near        bool
	}{
		{true, 17, false},
		{true, 18, true},
		{false, 18, false}, // the publisher has copied the header
	} {
		d := &amqp.Delivery{Redelivered: c.redelivered, Headers: amqp.Table{"x-delivery-count": c.count}}
		if m := new(source).message(d); m.NearLimit != c.near {
			t.Errorf("%+v: NearLimit is %v", c, m.NearLimit)
		}
		if count, kept := (receipt{delivery: d}).deadLetter("").Headers["x-delivery-count"]; kept {
			t.Errorf("the dead letter keeps the count %v", count)
		}
	}
}
