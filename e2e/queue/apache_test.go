package queue

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/internal/testenv"
)

// kafkaTests need Apache Kafka, but do not disrupt it.
var kafkaTests = map[string]func(*consumeFixture, *apacheKafka){
	"backlog of one key":    testBacklogOfOneKey,
	"deleted unread":        testRecordsDeletedUnread,
	"offset beyond the end": testOffsetBeyondTheEnd,
	"offset with an epoch":  testOffsetWithAnEpochBeyondTheEnd,
	"rewind":                testRewindWhileAnotherGroupReads,
	"renamed group":         testRenamedGroup,
	"order": func(f *consumeFixture, k *apacheKafka) {
		testHeldMessageKeepsOrderAcrossRestart(f, k.newTopic(f.t, 1))
	},
}

// produceTo writes messages to one partition.
func (tp *topic) produceTo(partition int32, messages ...message) {
	client := tp.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	var records []*kgo.Record
	for _, m := range messages {
		records = append(records, &kgo.Record{Partition: partition, Key: []byte(m.key), Value: []byte(m.body)})
	}
	check(tp.t, client.ProduceSync(tp.t.Context(), records...).FirstErr())
}

// The backlog has more bytes than a consumer keeps in memory for all partitions together.
func testBacklogOfOneKey(f *consumeFixture, k *apacheKafka) {
	tp := k.newTopic(f.t, 2)
	awaitPause, resume := f.pauseAt("a-0")
	backlog := events("a-", 600)
	for i := range backlog {
		backlog[i].body += strings.Repeat(" ", 40<<10)
	}
	tp.produceTo(0, backlog...)
	f.add("enrol", tp, "app_limit: 10m").consume()
	awaitPause()
	for round := range 3 {
		tp.produceTo(1, events(fmt.Sprint("other", round, "_"), 10)...)
		f.awaitEffects(10 * (round + 1))
	}
	resume()
	f.awaitEmpty(tp)
	for i, id := range f.effects()[30:] {
		if want := fmt.Sprint("a-", i); id != want {
			f.t.Fatalf("%s ran in place of %s", id, want)
		}
	}
	f.awaitEffects(30 + len(backlog))
}

// Retention empties one partition, and deletes the start of the other.
func testRecordsDeletedUnread(f *consumeFixture, k *apacheKafka) {
	tp := k.newTopic(f.t, 2)
	tp.produceTo(0, event("a"))
	tp.produceTo(1, event("b"))
	g := f.add("enrol", tp).consume()
	f.awaitEmpty(tp)
	g.Stop(f.t)
	tp.produceTo(0, events("lost", 30)...)
	tp.produceTo(1, events("lost", 20)...)
	tp.setConfig("retention.ms", "1")
	testenv.EventuallyWithin(f.t, limit, "the records are deleted", func() bool {
		starts, err := tp.admin.ListStartOffsets(f.t.Context(), tp.name)
		return err == nil && starts[tp.name][0].Offset+starts[tp.name][1].Offset == 52
	})
	tp.setConfig("retention.ms", "3600000")
	tp.produceTo(1, event("c"))
	g.Start(f.t)
	f.awaitStatus("deleted 50 records")
	f.wantEffects("a", "b", "c")
}

// Another client has committed offsets without a leader epoch. Only partition 0 skips records.
func testOffsetBeyondTheEnd(f *consumeFixture, k *apacheKafka) {
	tp := k.newTopic(f.t, 4)
	tp.produceTo(0, events("skipped", 20)...)
	tp.produceTo(1, event("old"))
	tp.produceTo(2, event("old"), event("a"))
	var offsets kadm.Offsets
	for partition, at := range []int64{1000, 1, 1, 1000} {
		offsets.AddOffset(tp.name, int32(partition), at, -1)
	}
	testenv.EventuallyWithin(f.t, limit, "the offsets are committed", func() bool { return tp.admin.CommitAllOffsets(f.t.Context(), tp.name, offsets) == nil })
	g := f.add("enrol", tp).consume()
	f.awaitEffects(1)
	awaitOutput(f.t, g.Process, "offsets 0 to 19 of partition 0")
	f.awaitStatus("skipped offsets 0 to 19 of partition 0, because")
	tp.produceTo(0, event("b"))
	f.awaitEffects(2)
	f.wantEffects("a", "b")
}

func testOffsetWithAnEpochBeyondTheEnd(f *consumeFixture, k *apacheKafka) {
	tp := k.newTopic(f.t, 1)
	tp.publish(events("skipped", 20)...)
	var offsets kadm.Offsets
	offsets.AddOffset(tp.name, 0, 1000, 0)
	testenv.EventuallyWithin(f.t, limit, "the offset is committed", func() bool { return tp.admin.CommitAllOffsets(f.t.Context(), tp.name, offsets) == nil })
	f.add("enrol", tp).consume()
	f.awaitStatus("skipped the offsets before 20 of partition 0, because")
}

// testRewindWhileAnotherGroupReads follows the guide to run a dead letter and one done event again.
func testRewindWhileAnotherGroupReads(f *consumeFixture, k *apacheKafka) {
	tp := k.newTopic(f.t, 1)
	other := newConsumeFixture(f.t) // has no key, so it would run a record that is published again
	other.add("mail", describedQueue{tp, strings.Replace(tp.source(), "group: ", "group: mail-", 1)}).consume()
	var fixed atomic.Bool
	f.around = func(id string, effect func()) int {
		if id == "poison" && !fixed.Load() {
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusOK
	}
	tp.publish(event("before"), event("poison"), event("after"), event("repeated"))
	g := f.add("enrol", tp, byID, "tries: 1").consume()
	f.awaitOutcome("dead", 1)
	f.awaitEmpty(tp)
	f.awaitStatus("rewind your group to the dead letter")
	f.wantExit(f.operate("events", "retry", fmt.Sprintf("kafka/%s/%[1]s:repeated", tp.name), "--reason", "wrong prices", "--yes"), 0)
	g.Stop(f.t)

	fixed.Store(true)
	var deadLetter kadm.Offsets
	deadLetter.AddOffset(tp.name, 0, 1, -1)
	testenv.EventuallyWithin(f.t, limit, "the group is rewound", func() bool { return tp.admin.CommitAllOffsets(f.t.Context(), tp.name, deadLetter) == nil })
	g.Start(f.t)
	tp.publish(event("last"))
	f.awaitEmpty(tp)
	f.wantEffects("before", "poison", "after", "repeated", "repeated", "last")
	other.awaitEffects(5)
	other.wantEffects("before", "poison", "after", "repeated", "last")
}

func (tp *topic) setConfig(name, value string) {
	responses, err := tp.admin.AlterTopicConfigs(tp.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, tp.name)
	check(tp.t, err)
	check(tp.t, responses[0].Err)
}

func testRenamedGroup(f *consumeFixture, k *apacheKafka) {
	tp := k.newTopic(f.t, 1)
	renamed := describedQueue{tp, strings.Replace(tp.source(), "group: "+tp.name, "group: renamed", 1)}
	f.store += fmt.Sprintf("\nnamespace: %s\nstore: %s", tp.name, servers.Redis(f.t).URL)
	tp.publish(event("a"))
	f.add("enrol", tp, byID).consume()
	f.awaitEmpty(tp)
	f.gate.Stop(f.t)

	oldScope := fmt.Sprintf("scope: kafka/%s/%[1]s", tp.name)
	f.queues = ""
	f.add("enrol", renamed, byID).consume()
	f.awaitStatus("if this is a rename, set `" + oldScope + "`")
	f.gate.Stop(f.t)

	f.queues = ""
	f.add("enrol", renamed, byID, oldScope).consume()
	f.awaitOutcome("duplicate", 1)
	f.wantEffects("a")
}
