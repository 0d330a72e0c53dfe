package dashboard

import (
	"fmt"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// declareQueue creates a queue in a new RabbitMQ. It returns the broker's URL, and a function that
// publishes a message.
func declareQueue(t *testing.T, name string) (url string, publish func(id string)) {
	url = testenv.RabbitMQ(t, "").URL
	conn, err := amqp.Dial(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	channel, err := conn.Channel()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := channel.QueueDeclare(name, true, false, false, false, nil); err != nil {
		t.Fatal(err)
	}
	return url, func(id string) {
		if err := channel.PublishWithContext(t.Context(), "", name, false, false, amqp.Publishing{Body: fmt.Appendf(nil, `{"id":%q}`, id)}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDeadLetterInRabbitMQ(t *testing.T) {
	t.Parallel()
	var fixed atomic.Bool
	var requests atomic.Int64
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		requests.Add(1)
		if fixed.Load() {
			return harness.Reply{Status: 200}
		}
		return harness.Reply{Status: 422}
	})
	url, publish := declareQueue(t, "payments")
	g := serve(t, app.URL, fmt.Sprintf("queues: {enrol: {rabbitmq: {url: %q, queue: payments}, path: /enrol, key: {json: /id}, on_unknown: retry, tries: 2}}", url))
	publish("msg_bad")
	tb := g.tab(newBrowser(t), "alice", "/queues")
	tb.waitFor("1 event is dead")
	tb.shows("dead-letter queue payments.dlq", "Unfinished 1", "Need a person 1")
	tb.omits("waiting for a retry")
	g.waitForLog(2)
	tb.waitFor("422 Unprocessable Entity")
	tb.check()
	tb.picture("queue-failure")
	tb.follow("Unfinished messages")
	tb.shows("1 event", "dead", "422 Unprocessable Entity")
	tb.follow("msg_bad")
	tb.shows("Dead; the message is in the dead-letter queue payments.dlq", "(status 422)", "No further delivery is expected")
	tb.check()
	tb.picture("dead-letter")

	// RabbitMQ sends new messages to a paused consumer, and then no longer counts them as ready.
	g.cli("inbox", "pause", "enrol", "--reason", "deploy")
	publish("msg_bad") // as if it were moved back
	for i := range 22 {
		publish(fmt.Sprint("msg_", i))
	}
	tb.open("/queues")
	tb.waitFor("Messages waiting or in flight: 23")

	fixed.Store(true)
	tb.follow("Resume enrol")
	tb.waitFor("23 done")
	tb.waitFor("Unfinished 0")
	if got := requests.Load(); got != 2+23 {
		t.Errorf("the app received %d requests, want 2 tries and 23 messages", got)
	}

	fixed.Store(false)
	publish("msg_31")
	tb.waitFor("msg_31")
	tb.tabTo("msg_31")
	publish("msg_32") // its row comes first
	tb.waitFor("msg_32")
	if got := tb.eval(`() => document.activeElement.innerText`); got != "msg_31" {
		t.Errorf("after a live update, the focus is on %.40q, want msg_31", got)
	}

	publish("") // no key
	tb.follow("Rejected messages")
	tb.waitFor("unkeyed on enrol")
}
