package queue

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"oncegate/internal/testenv"
)

func kafkaFixture(t *testing.T) (*consumeFixture, *topic) {
	t.Parallel()
	return newConsumeFixture(t), newFakeKafka(t).newTopic(t, 1)
}

func TestKafkaCommitsUpToTheLowestUnfinished(t *testing.T) {
	r, q := kafkaFixture(t)
	awaitPause, resume := r.pauseAt("slow")
	q.settings = ", instance_id: pod-0"
	q.publish(event("first"), event("slow"), event("third"), event("fourth"))
	r.add("enrol", q, "app_limit: 10m").consume()
	awaitPause()
	r.awaitOutcome("done", 3)
	testenv.EventuallyWithin(t, limit, "only the first record is committed", func() bool { return q.unfinished() == 3 })
	testenv.EventuallyWithin(t, limit, "the lag is reported", func() bool { return r.gate.Metric(t, "oncegate_queue_lag") >= 3 })
	resume()
	r.awaitEmpty(q)
	groups, err := q.admin.DescribeGroups(t.Context(), q.name)
	check(t, err)
	if id := groups[q.name].Members[0].InstanceID; id == nil || *id != "pod-0" {
		t.Error("the consumer is not a static group member")
	}
}

func TestKafkaRebalanceDoesNotWaitForHandlers(t *testing.T) {
	r, q := kafkaFixture(t)
	awaitPause, resume := r.pauseAt("a-1")
	q.settings = ", session_timeout: 2s"
	q.publish(event("a-1"), event("a-2"), event("b-1"))
	r.store += fmt.Sprintf("\nlease: 5m\napp_limit: 10m\nnamespace: %s\nstore: %s", q.name, servers.Redis(t).URL)
	old := r.add("enrol", q, "tries: 1").consume()
	awaitPause()
	r.awaitOutcome("done", 1)
	old.Pause(t)
	r.consume()
	testenv.EventuallyWithin(t, limit, "the partition's new owner finds the claim busy", func() bool { return r.gate.Metric(t, "oncegate_deliveries_total", "result=busy") > 0 })
	old.Resume(t)
	resume()
	r.awaitEmpty(q)
	if got := strings.Join(r.effects(), " "); got != "b-1 a-1 a-2" || len(q.deadLetters()) > 0 {
		t.Errorf("got effects %q and dead letters %v, want b-1 a-1 a-2 and none", got, q.deadLetters())
	}
}

func TestKafkaSkipsAbortedTransactions(t *testing.T) {
	r, q := kafkaFixture(t)
	producer := q.client(kgo.TransactionalID("shop"))
	defer producer.Close()
	for _, id := range []string{"aborted", "committed", "aborted-last"} {
		check(t, producer.BeginTransaction())
		check(t, producer.ProduceSync(t.Context(), kgo.StringRecord(event(id).body)).FirstErr())
		check(t, producer.EndTransaction(t.Context(), id == "committed"))
	}
	r.add("enrol", q).consume()
	r.awaitEmpty(q)
	r.wantEffects("committed")
}

const framed = "\x00\x00\x00\x01\x02\xff\xfe"

func TestKafkaValues(t *testing.T) {
	r, q := kafkaFixture(t)
	q.settings = ", tombstones: deliver"
	q.produce(&kgo.Record{Key: []byte("gone")}, &kgo.Record{Key: []byte("empty"), Value: []byte{}},
		&kgo.Record{Key: []byte("avro"), Value: []byte(framed), Headers: []kgo.RecordHeader{{Key: "ce_type", Value: []byte("paid")}}})
	r.add("enrol", q).consume()
	r.awaitEffects(3)
	if gone, empty := r.request("gone"), r.request("empty"); gone.Get("Oncegate-Tombstone") != "true" || empty.Get("Oncegate-Tombstone") != "" {
		t.Errorf("got headers %v and %v, want Oncegate-Tombstone only in the first", gone, empty)
	}
	if got := r.request("avro"); got.body != framed || got.Get("Oncegate-Schema-Id") != "258" || got.Get("Ce-Type") != "paid" {
		t.Error(got)
	}
}

func TestKafkaSchemaFramedValueFailsJSONKeyRule(t *testing.T) {
	r, q := kafkaFixture(t)
	q.publish(message{"avro", framed})
	r.add("enrol", q, byID).consume()
	r.awaitEmpty(q)
	r.wantExit(r.operate("events", "list"), 0, "rejected-", " dead")
	r.wantEffects()
}

func TestKafkaRewind(t *testing.T) {
	r, q := kafkaFixture(t)
	r.store += fmt.Sprintf("\nnamespace: %s\nstore: %s", q.name, servers.Redis(t).URL)
	record := kgo.Record{Value: []byte(event("a").body), Timestamp: time.Now()}
	readAll := func(settings ...string) {
		r.queues = ""
		r.add("enrol", q, settings...).consume()
		r.awaitEmpty(q)
		r.gate.Stop(t)
		q.rewind()
	}
	q.produce(new(record))
	readAll()
	readAll()
	r.wantEffects("a")
	readAll("generation: 2")
	r.wantEffects("a", "a")

	// After the topic is recreated, an identical record at the same offset is a new event
	// and must run.
	q.delete()
	q.create(1)
	q.produce(new(record))
	readAll()
	r.wantEffects("a", "a", "a")
}

// A topic is deleted and recreated while the consumer is still working on its old records.
// Kafka 3.9 identifies topics by name in commits, so it applies the old offsets to the new
// topic. oncegate must not skip any new records as a result.
func TestKafkaTopicIsRecreatedUnderABacklog(t *testing.T) {
	t.Parallel()
	r, q := newConsumeFixture(t), newFakeKafka(t, kfake.MaxVersions(kversion.V3_9_0())).newTopic(t, 1)
	publish := func(prefix string, n int) {
		var messages []message
		for i := range n {
			messages = append(messages, event(fmt.Sprint(prefix, i)))
		}
		q.publish(messages...)
	}
	awaitPause, resume := r.pauseAt("old0")
	publish("old", 600)
	r.add("enrol", q, "app_limit: 10m, concurrency: 1").consume()
	awaitPause()
	q.delete()
	q.create(1)
	publish("new", 700)
	resume()
	testenv.EventuallyWithin(t, limit, "the last record has run", func() bool { return slices.Contains(r.effects(), "new699") })
	r.awaitEmpty(q)
	if n := strings.Count(strings.Join(r.effects(), " "), "new"); n != 700 {
		t.Errorf("%d of the new topic's 700 records ran", n)
	}

	// After a restart, the consumer must resume from the offsets that it committed for the
	// new topic.
	r.gate.Stop(t)
	r.gate.Start(t)
	publish("later", 1)
	r.awaitEmpty(q)
	if n := r.gate.Metric(t, "oncegate_queue_messages_total", "outcome=duplicate"); n != 0 {
		t.Errorf("%v records were read again after a restart", n)
	}
}

// checkBrokers runs check --brokers on one queue.
func (r *consumeFixture) checkBrokers(q queue, status int, texts ...string) {
	r.t.Helper()
	r.write("oncegate.yaml", "upstream: http://app\nstate_dir: .\nqueues:\n  enrol: {path: /enrol, "+byID+", "+q.source()+"}")
	r.wantExit(r.start(binary.Path(r.t), "check", "--brokers", "--config", "oncegate.yaml"), status, texts...)
}

func TestKafkaKeepsRecordsLongerThanClaims(t *testing.T) {
	r, q := kafkaFixture(t)
	r.checkBrokers(q, 0, q.name+".DLT was not found")
	for _, config := range []string{"retention.ms=-1", "retention.ms=4000000000", "cleanup.policy=compact", "segment.ms=2500000000"} {
		q = q.newTopic(t, 1, config)
		r.checkBrokers(q, 1, "raise retention")
	}
	q.publish(event("a"))
	awaitOutput(t, r.add("enrol", q).consume().Process, "raise retention")
	r.wantEffects()
}

func TestKafkaWithoutTopicIDs(t *testing.T) {
	t.Parallel()
	const warning = "no topic ID"
	for versions, warned := range map[*kversion.Versions]bool{kversion.V3_0_0(): true, kversion.V3_1_0(): false} {
		r, q := newConsumeFixture(t), newFakeKafka(t, kfake.MaxVersions(versions)).newTopic(t, 1)
		q.publish(event("a"))
		r.add("enrol", q).consume()
		r.awaitEffects(1)
		place := r.request("a").Get("Oncegate-Message")
		if strings.Contains(place, "/AAAAAAAAAAAAAAAAAAAAAA/") != warned || len(r.gate.Log(warning)) > 0 != warned {
			t.Errorf("%s: Oncegate-Message is %s, and the warnings are %q", versions.VersionGuess(), place, r.gate.Log(warning))
		}
	}
}

func TestKafkaRedeliversDeadLetterBehindUnfinishedRecord(t *testing.T) {
	r, q := kafkaFixture(t)
	var fixed atomic.Bool
	r.around = func(id string, effect func()) int {
		if id != "a-2" && !fixed.Load() {
			if id == "waits" {
				<-t.Context().Done()
			}
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusOK
	}
	q.publish(event("waits"), event("a-1"), event("a-2"))
	r.store += "\ndrain_timeout: 1s"
	g := r.add("enrol", q, "tries: 1, app_limit: 0s").consume()
	r.awaitOutcome("done", 1)
	g.Stop(t)
	fixed.Store(true)
	g.Start(t)
	r.awaitEmpty(q)
	r.wantEffects("a-2", "a-1", "waits")
}

func TestKafkaDeadLetterTopicIsRecreated(t *testing.T) {
	r, q := kafkaFixture(t)
	r.breakApp()
	r.add("enrol", q, "tries: 1").consume()
	for round, prepare := range []func(){
		func() {},
		func() { q.deadLetterTopic().delete(); q.deadLetterTopic().create(1) },
		func() { q.deadLetterTopic().delete() },
	} {
		prepare()
		q.publish(event("a"), event("b"), event("c"))
		r.awaitEmpty(q)
		if dead := q.deadLetters(); len(dead) != 3 {
			t.Fatalf("round %d: the dead letters are %q", round, dead)
		}
	}
}

// produceZeros writes highly compressible batches to a partition. Each batch has one record,
// whose value is size bytes long and contains only zeros.
func (q *topic) produceZeros(partition int32, batches, size int) {
	client := q.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(80<<20))
	defer client.Close()
	zeros := make([]byte, size)
	for range batches {
		check(q.t, client.ProduceSync(q.t.Context(), &kgo.Record{Partition: partition, Key: []byte("zeros"), Value: zeros}).FirstErr())
	}
}

func TestKafkaFetchThatUnpacksTo600MiB(t *testing.T) {
	t.Parallel()
	r, q := newConsumeFixture(t), newFakeKafka(t).newTopic(t, 2)
	q.produceZeros(0, 75, 4<<20)
	q.produceZeros(1, 75, 4<<20)
	r.add("enrol", q).consume()
	r.awaitEffects(150)
	r.wantLittleMemory()
}

// Memory use must stay bounded for records that have many headers but no key or value. Such
// records use memory without referring to their batch's buffer.
func TestKafkaFetchOfEmptyRecords(t *testing.T) {
	t.Parallel()
	const partitions = 60
	r, q := newConsumeFixture(t), newFakeKafka(t).newTopic(t, partitions)
	client := q.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(80<<20))
	defer client.Close()
	headers := make([]kgo.RecordHeader, 100_000)
	for partition := range int32(partitions) {
		for range 4 {
			check(t, client.ProduceSync(t.Context(), &kgo.Record{Partition: partition, Headers: headers}).FirstErr())
		}
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Partition: partition, Value: []byte("last")}).FirstErr())
	}
	r.add("enrol", q).consume()
	r.awaitEffects(1) // the first fetch is unpacked
	r.wantLittleMemory()
}

func (r *consumeFixture) wantLittleMemory() {
	if peak := peakMemory(r.t, r.gate.Process); peak > 400<<20 {
		r.t.Errorf("peak memory is %d MiB, want at most 400", peak>>20)
	}
}

// peakMemory returns the most bytes that a process has had in memory.
func peakMemory(t *testing.T, p *testenv.Process) int {
	_, peak, _ := strings.Cut(readFile(t, fmt.Sprintf("/proc/%d/status", p.Pid())), "VmHWM:")
	var kilobytes int
	_, err := fmt.Sscan(peak, &kilobytes)
	check(t, err)
	return kilobytes << 10
}

func TestKafkaPartitionThatStopsIsReported(t *testing.T) {
	t.Parallel()
	r, q := newConsumeFixture(t), newFakeKafka(t).newTopic(t, 2)
	q.produceZeros(0, 1, 65<<20)
	r.add("enrol", q).consume()
	awaitOutput(t, r.gate.Process, "partition 0")
	q.produceZeros(1, 1, 1)
	r.awaitEffects(1)
	testenv.EventuallyWithin(t, limit, "the queue is reported as disconnected", func() bool { return r.gate.Metric(t, "oncegate_queue_state", "state=disconnected") == 1 })
}

// An oversized batch stalls a partition. oncegate must report that even while the queue is
// paused and does not poll for records. The Kafka client returns the error from only one
// poll, and a rebalance could discard it before then.
func TestKafkaReportsStuckPartitionWhilePaused(t *testing.T) {
	r, q := kafkaFixture(t)
	r.store += "\nstore: sqlite:" + r.dir + "/claims.db"
	r.add("enrol", q).consume()
	r.wantExit(r.operate("inbox", "pause", "enrol", "--reason", "test"), 0)
	r.gate.Stop(t)
	q.produceZeros(0, 1, 65<<20)
	r.consume()
	awaitOutput(t, r.gate.Process, "partition 0 is stalled")
}

func (q *topic) rewind() {
	testenv.EventuallyWithin(q.t, limit, "the group is gone", func() bool { _, err := q.admin.DeleteGroup(q.t.Context(), q.name); return err == nil })
}
