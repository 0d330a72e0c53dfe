package queue

import (
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A rewindableQueue can redeliver acknowledged messages. Tests use it to simulate a crash
// between writing a dead letter and acknowledging the original, on brokers that cannot do
// both atomically.
type rewindableQueue interface {
	brokerQueue
	// rewind forgets all acknowledgements.
	rewind()
	// putBack republishes the first dead letter to a queue, with the given key.
	putBack(to brokerQueue, key string)
}

// A consumer dies between writing a dead letter and acknowledging the original, which then
// succeeds on redelivery. Republishing the dead letter must not run it again, even without a
// key rule.
func TestRepublishedDeadLetterIsDuplicate(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"kafka", "redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, q := newConsumeFixture(t), brokers[name](t).newQueue(t, 0).(rewindableQueue)
			fix := r.breakApp()
			q.publish(event("a"))
			g := r.add("enrol", q, "tries: 1, on_unknown: hold, unknown_statuses: [-422]").consume()
			r.awaitEmpty(q)
			g.Stop(t)
			q.rewind()
			fix()
			g.Start(t)
			r.awaitEffects(1)
			q.putBack(q, "a")
			r.awaitEmpty(q)
			r.wantEffects("a")
		})
	}
}

// A message with the same headers and payload as a dead letter is a separate event if it has
// a different message key or is in a different queue. Neither queue in this test has a key
// rule.
func TestCopiedHeadersDoNotMakeDuplicates(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"kafka", "redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, b := newConsumeFixture(t), brokers[name](t)
			q, other := b.newQueue(t, 0).(rewindableQueue), b.newQueue(t, 0)
			fix := r.breakApp()
			q.publish(event("a"))
			r.add("enrol", q, "tries: 1").add("other", other).consume()
			r.awaitOutcome("dead", 1)
			fix()
			for _, key := range []string{"b", "c"} {
				q.putBack(q, key)
				q.putBack(other, "a")
			}
			r.awaitEmpty(q)
			r.awaitEmpty(other)
			r.wantEffects("a", "a", "a", "a")
		})
	}
}

func (q *topic) putBack(to brokerQueue, key string) {
	client := q.client(kgo.ConsumeTopics(q.name + ".DLT"))
	defer client.Close()
	var letters []*kgo.Record
	for len(letters) == 0 {
		letters = client.PollFetches(q.t.Context()).Records()
	}
	to.(*topic).produce(&kgo.Record{Key: []byte(key), Value: letters[0].Value, Headers: letters[0].Headers})
}

func (q *stream) rewind() {
	check(q.t, q.client.XGroupSetID(q.t.Context(), q.name, "enrol", "0").Err())
}

func (q *stream) putBack(to brokerQueue, key string) {
	letters, err := q.client.XRange(q.t.Context(), q.name+":dead", "-", "+").Result()
	check(q.t, err)
	letters[0].Values["key"] = key
	check(q.t, q.client.XAdd(q.t.Context(), &redis.XAddArgs{Stream: to.(*stream).name, Values: letters[0].Values}).Err())
}
