package queue

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/internal/testenv"
)

// kafkaTests need Apache Kafka, but do not disrupt it.
var kafkaTests = map[string]func(*consumeFixture, *apacheKafka){
	"backlog of one key": testBacklogOfOneKey,
	"deleted unread":     testRecordsDeletedUnread,
	"renamed group":      testRenamedGroup,
	"order": func(r *consumeFixture, k *apacheKafka) {
		testHeldMessageKeepsOrderAcrossRestart(r, k.newTopic(r.t, 1))
	},
}

// produceTo writes messages to one partition.
func (q *topic) produceTo(partition int32, messages ...message) {
	client := q.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	var records []*kgo.Record
	for _, m := range messages {
		records = append(records, &kgo.Record{Partition: partition, Key: []byte(m.key), Value: []byte(m.body)})
	}
	check(q.t, client.ProduceSync(q.t.Context(), records...).FirstErr())
}

// The backlog has more bytes than a consumer keeps in memory for all partitions together.
func testBacklogOfOneKey(r *consumeFixture, k *apacheKafka) {
	q := k.newTopic(r.t, 2)
	awaitPause, resume := r.pauseAt("a-0")
	backlog := events("a-", 600)
	for i := range backlog {
		backlog[i].body += strings.Repeat(" ", 40<<10)
	}
	q.produceTo(0, backlog...)
	r.add("enrol", q, "app_limit: 10m").consume()
	awaitPause()
	for round := range 3 {
		q.produceTo(1, events(fmt.Sprint("other", round, "_"), 10)...)
		r.awaitEffects(10 * (round + 1))
	}
	resume()
	r.awaitEmpty(q)
	for i, id := range r.effects()[30:] {
		if want := fmt.Sprint("a-", i); id != want {
			r.t.Fatalf("%s ran in place of %s", id, want)
		}
	}
	r.awaitEffects(30 + len(backlog))
}

// Retention empties one partition, and deletes the start of the other.
func testRecordsDeletedUnread(r *consumeFixture, k *apacheKafka) {
	q := k.newTopic(r.t, 2)
	q.produceTo(0, event("a"))
	q.produceTo(1, event("b"))
	g := r.add("enrol", q).consume()
	r.awaitEmpty(q)
	g.Stop(r.t)
	q.produceTo(0, events("lost", 30)...)
	q.produceTo(1, events("lost", 20)...)
	q.setConfig("retention.ms", "1")
	testenv.EventuallyWithin(r.t, limit, "the records are deleted", func() bool {
		starts, err := q.admin.ListStartOffsets(r.t.Context(), q.name)
		return err == nil && starts[q.name][0].Offset+starts[q.name][1].Offset == 52
	})
	q.setConfig("retention.ms", "3600000")
	q.produceTo(1, event("c"))
	g.Start(r.t)
	r.awaitStatus("deleted 50 records")
	r.wantEffects("a", "b", "c")
}

func (q *topic) setConfig(name, value string) {
	responses, err := q.admin.AlterTopicConfigs(q.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, q.name)
	check(q.t, err)
	check(q.t, responses[0].Err)
}

func testRenamedGroup(r *consumeFixture, k *apacheKafka) {
	q := k.newTopic(r.t, 1)
	renamed := describedQueue{q, strings.Replace(q.source(), "group: "+q.name, "group: renamed", 1)}
	r.store += fmt.Sprintf("\nnamespace: %s\nstore: %s", q.name, servers.Redis(r.t).URL)
	q.publish(event("a"))
	r.add("enrol", q, byID).consume()
	r.awaitEmpty(q)
	r.gate.Stop(r.t)

	oldScope := fmt.Sprintf("scope: kafka/%s/%[1]s", q.name)
	r.queues = ""
	r.add("enrol", renamed, byID).consume()
	r.awaitStatus("if this is a rename, set `" + oldScope + "`")
	r.gate.Stop(r.t)

	r.queues = ""
	r.add("enrol", renamed, byID, oldScope).consume()
	r.awaitOutcome("duplicate", 1)
	r.wantEffects("a")
}
