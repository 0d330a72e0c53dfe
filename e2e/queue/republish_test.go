package queue

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A consumer dies between writing a dead letter and acknowledging the original, which then
// succeeds on redelivery. Republishing the dead letter must not run it again, even without a
// key rule.
func TestRepublishedDeadLetterIsDuplicate(t *testing.T) {
	f, tp := kafkaFixture(t)
	fix := f.breakApp()
	tp.publish(event("a"))
	g := f.add("enrol", tp, "tries: 1, on_unknown: hold, unknown_statuses: [-422]").consume()
	f.awaitEmpty(tp)
	g.Stop(t)
	tp.rewind()
	fix()
	g.Start(t)
	f.awaitEffects(1)
	tp.putBack(tp, "a")
	f.awaitEmpty(tp)
	f.wantEffects("a")
}

// A message with the same headers and payload as a dead letter is a separate event if it has
// a different message key or is in a different queue. Neither queue in this test has a key
// rule.
func TestCopiedHeadersDoNotMakeDuplicates(t *testing.T) {
	f, tp := kafkaFixture(t)
	other := tp.newTopic(t, 1)
	fix := f.breakApp()
	tp.publish(event("a"))
	f.add("enrol", tp, "tries: 1").add("other", other).consume()
	f.awaitOutcome("dead", 1)
	fix()
	for _, key := range []string{"b", "c"} {
		tp.putBack(tp, key)
		tp.putBack(other, "a")
	}
	f.awaitEmpty(tp)
	f.awaitEmpty(other)
	f.wantEffects("a", "a", "a", "a")
}

// putBack republishes the first dead letter to a topic, with the given key.
func (tp *topic) putBack(to *topic, key string) {
	client := tp.client(kgo.ConsumeTopics(tp.name + ".DLT"))
	defer client.Close()
	var letters []*kgo.Record
	for len(letters) == 0 {
		letters = client.PollFetches(tp.t.Context()).Records()
	}
	to.produce(&kgo.Record{Key: []byte(key), Value: letters[0].Value, Headers: letters[0].Headers})
}
