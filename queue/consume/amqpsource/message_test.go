package amqpsource

import (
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
