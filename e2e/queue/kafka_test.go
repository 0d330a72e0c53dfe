package queue

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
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
	f, tp := kafkaFixture(t)
	awaitPause, resume := f.pauseAt("slow")
	tp.settings = ", instance_id: pod-0"
	tp.publish(event("first"), event("slow"), event("third"), event("fourth"))
	f.add("enrol", tp, "app_limit: 10m").consume()
	awaitPause()
	f.awaitOutcome("done", 3)
	testenv.EventuallyWithin(t, limit, "only the first record is committed", func() bool { return tp.unfinished() == 3 })
	testenv.EventuallyWithin(t, limit, "the lag is reported", func() bool { return f.gate.Metric(t, "oncegate_queue_lag") >= 3 })
	resume()
	f.awaitEmpty(tp)
	groups, err := tp.admin.DescribeGroups(t.Context(), tp.name)
	check(t, err)
	if id := groups[tp.name].Members[0].InstanceID; id == nil || *id != "pod-0" {
		t.Error("the consumer is not a static group member")
	}
}

func TestKafkaRebalanceDoesNotWaitForHandlers(t *testing.T) {
	f, tp := kafkaFixture(t)
	awaitPause, resume := f.pauseAt("a-1")
	tp.settings = ", session_timeout: 2s"
	tp.publish(event("a-1"), event("a-2"), event("b-1"))
	f.store += fmt.Sprintf("\nlease: 5m\napp_limit: 10m\nnamespace: %s\nstore: %s", tp.name, servers.Redis(t).URL)
	old := f.add("enrol", tp, "tries: 1").consume()
	awaitPause()
	f.awaitOutcome("done", 1)
	old.Pause(t)
	f.consume()
	testenv.EventuallyWithin(t, limit, "the partition's new owner finds the claim busy", func() bool { return f.gate.Metric(t, "oncegate_deliveries_total", "result=busy") > 0 })
	old.Resume(t)
	resume()
	f.awaitEmpty(tp)
	if got := strings.Join(f.effects(), " "); got != "b-1 a-1 a-2" || len(tp.deadLetters()) > 0 {
		t.Errorf("got effects %q and dead letters %v, want b-1 a-1 a-2 and none", got, tp.deadLetters())
	}
}

func TestKafkaSkipsAbortedTransactions(t *testing.T) {
	f, tp := kafkaFixture(t)
	producer := tp.client(kgo.TransactionalID("shop"))
	defer producer.Close()
	for _, id := range []string{"aborted", "committed", "aborted-last"} {
		check(t, producer.BeginTransaction())
		check(t, producer.ProduceSync(t.Context(), kgo.StringRecord(event(id).body)).FirstErr())
		check(t, producer.EndTransaction(t.Context(), id == "committed"))
	}
	f.add("enrol", tp).consume()
	f.awaitEmpty(tp)
	f.wantEffects("committed")
}

const framed = "\x00\x00\x00\x01\x02\xff\xfe"

func TestKafkaValues(t *testing.T) {
	f, tp := kafkaFixture(t)
	tp.settings = ", tombstones: deliver"
	tp.produce(&kgo.Record{Key: []byte("gone")}, &kgo.Record{Key: []byte("empty"), Value: []byte{}},
		&kgo.Record{Key: []byte("avro"), Value: []byte(framed), Headers: []kgo.RecordHeader{{Key: "ce_type", Value: []byte("paid")}}})
	f.add("enrol", tp).consume()
	f.awaitEffects(3)
	if gone, empty := f.request("gone"), f.request("empty"); gone.Get("Oncegate-Tombstone") != "true" || empty.Get("Oncegate-Tombstone") != "" {
		t.Errorf("got headers %v and %v, want Oncegate-Tombstone only in the first", gone, empty)
	}
	if got := f.request("avro"); got.body != framed || got.Get("Oncegate-Schema-Id") != "258" || got.Get("Ce-Type") != "paid" {
		t.Error(got)
	}
}

func TestKafkaSchemaFramedValueFailsJSONKeyRule(t *testing.T) {
	f, tp := kafkaFixture(t)
	tp.publish(message{"avro", framed})
	f.add("enrol", tp, byID).consume()
	f.awaitEmpty(tp)
	f.wantExit(f.operate("events", "list"), 0, "rejected-", " dead")
	f.wantEffects()
}

func TestKafkaRewind(t *testing.T) {
	f, tp := kafkaFixture(t)
	f.store += fmt.Sprintf("\nnamespace: %s\nstore: %s", tp.name, servers.Redis(t).URL)
	record := kgo.Record{Value: []byte(event("a").body), Timestamp: time.Now()}
	readAll := func(settings ...string) {
		f.queues = ""
		f.add("enrol", tp, settings...).consume()
		f.awaitEmpty(tp)
		f.gate.Stop(t)
		tp.rewind()
	}
	tp.produce(new(record))
	readAll()
	readAll()
	f.wantEffects("a")
	readAll("generation: 2")
	f.wantEffects("a", "a")

	// After the topic is recreated, an identical record at the same offset is a new event
	// and must run.
	tp.delete()
	tp.create(1)
	tp.produce(new(record))
	readAll()
	f.wantEffects("a", "a", "a")
}

// A topic is deleted and recreated while the consumer is still working on its old records.
// Kafka 3.9 identifies topics by name in commits, so it applies the old offsets to the new
// topic. oncegate must not skip any new records as a result.
func TestKafkaTopicIsRecreatedUnderABacklog(t *testing.T) {
	t.Parallel()
	f, tp := newConsumeFixture(t), newFakeKafka(t, kfake.MaxVersions(kversion.V3_9_0())).newTopic(t, 1)
	publish := func(prefix string, n int) {
		var messages []message
		for i := range n {
			messages = append(messages, event(fmt.Sprint(prefix, i)))
		}
		tp.publish(messages...)
	}
	awaitPause, resume := f.pauseAt("old0")
	publish("old", 600)
	f.add("enrol", tp, "app_limit: 10m, concurrency: 1").consume()
	awaitPause()
	tp.delete()
	tp.create(1)
	publish("new", 700)
	resume()
	testenv.EventuallyWithin(t, limit, "the last record has run", func() bool { return slices.Contains(f.effects(), "new699") })
	f.awaitEmpty(tp)
	if n := strings.Count(strings.Join(f.effects(), " "), "new"); n != 700 {
		t.Errorf("%d of the new topic's 700 records ran", n)
	}

	// After a restart, the consumer must resume from the offsets that it committed for the
	// new topic.
	f.gate.Stop(t)
	f.gate.Start(t)
	publish("later", 1)
	f.awaitEmpty(tp)
	if n := f.gate.Metric(t, "oncegate_queue_messages_total", "outcome=duplicate"); n != 0 {
		t.Errorf("%v records were read again after a restart", n)
	}
}

// checkBrokers runs check --brokers on one queue.
func (f *consumeFixture) checkBrokers(q queue, status int, texts ...string) {
	f.t.Helper()
	f.write("oncegate.yaml", "upstream: http://app\nstate_dir: .\nqueues:\n  enrol: {path: /enrol, "+byID+", "+q.source()+"}")
	f.wantExit(f.start(binary.Path(f.t), "check", "--brokers", "--config", "oncegate.yaml"), status, texts...)
}

func TestKafkaKeepsRecordsLongerThanClaims(t *testing.T) {
	f, tp := kafkaFixture(t)
	f.checkBrokers(tp, 0, tp.name+".DLT was not found")
	for _, config := range []string{"retention.ms=-1", "retention.ms=4000000000", "cleanup.policy=compact", "segment.ms=2500000000"} {
		tp = tp.newTopic(t, 1, config)
		f.checkBrokers(tp, 0, "raise retention")
	}
	tp.produce(&kgo.Record{Value: []byte(event("old").body), Timestamp: time.Now().AddDate(0, 0, -36)})
	tp.publish(event("a"))
	f.checkBrokers(tp, 1, "raise retention")
	g := f.add("enrol", tp).consume()
	awaitOutput(t, g.Process, "neither restores expired claims")
	f.wantEffects()

	g.Stop(t)
	var pastOldRecord kadm.Offsets
	pastOldRecord.AddOffset(tp.name, 0, 1, -1)
	check(t, tp.admin.CommitAllOffsets(t.Context(), tp.name, pastOldRecord))
	g.Start(t)
	f.awaitEmpty(tp)
	f.wantEffects("a")
}

func TestQueueWaitsIfADeployErasesTheStore(t *testing.T) {
	f, tp := kafkaFixture(t)
	tp.publish(event("a"))
	f.env = append(f.env, "DYNO=web.1", "ONCEGATE_STORE_ACCEPT_RISKS=retention")
	f.add("enrol", tp, byID).consume()
	f.awaitStatus("for a trial, set `store.accept_risks: [acknowledged, ephemeral, retention]`")
	f.gate.Stop(t)
	if got := tp.unfinished(); got != 1 {
		t.Errorf("the broker has %d unfinished records, want 1", got)
	}
	f.wantEffects()

	f.env = append(f.env, "ONCEGATE_STORE_ACCEPT_RISKS=acknowledged,ephemeral,retention")
	f.consume()
	f.awaitEffects(1)
}

func TestKafkaWithoutTopicIDs(t *testing.T) {
	t.Parallel()
	const warning = "no topic ID"
	for versions, warned := range map[*kversion.Versions]bool{kversion.V3_0_0(): true, kversion.V3_1_0(): false} {
		f, tp := newConsumeFixture(t), newFakeKafka(t, kfake.MaxVersions(versions)).newTopic(t, 1)
		tp.publish(event("a"))
		f.add("enrol", tp).consume()
		f.awaitEffects(1)
		place := f.request("a").Get("Oncegate-Message")
		if strings.Contains(place, "/AAAAAAAAAAAAAAAAAAAAAA/") != warned || len(f.gate.Log(warning)) > 0 != warned {
			t.Errorf("%s: Oncegate-Message is %s, and the warnings are %q", versions.VersionGuess(), place, f.gate.Log(warning))
		}
	}
}

func TestKafkaRedeliversDeadLetterBehindUnfinishedRecord(t *testing.T) {
	f, tp := kafkaFixture(t)
	var fixed atomic.Bool
	f.around = func(id string, effect func()) int {
		if id != "a-2" && !fixed.Load() {
			if id == "waits" {
				<-t.Context().Done()
			}
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusOK
	}
	tp.publish(event("waits"), event("a-1"), event("a-2"))
	f.store += "\ndrain_timeout: 1s"
	g := f.add("enrol", tp, "tries: 1, app_limit: 0s").consume()
	f.awaitOutcome("done", 1)
	g.Stop(t)
	fixed.Store(true)
	g.Start(t)
	f.awaitEmpty(tp)
	f.wantEffects("a-2", "a-1", "waits")
}

func TestKafkaDeadLettersTogetherExceedTheBatchLimit(t *testing.T) {
	const count = 50
	f, tp := kafkaFixture(t)
	tp.deadLetterTopic().create(1, "max.message.bytes=2000")
	f.add("enrol", tp, byID).consume()
	tp.publish(event("valid")) // until the key rule has matched, invalid messages are slowed down
	f.awaitEffects(1)
	var invalid []message
	for i := range count {
		invalid = append(invalid, message{fmt.Sprint(i), "{}"})
	}
	tp.publish(invalid...)
	f.awaitEmpty(tp)
	if got := len(tp.deadLetters()); got != count {
		t.Errorf("got %d dead letters in the topic, want %d", got, count)
	}
}

func TestKafkaDeadLetterTopicIsRecreated(t *testing.T) {
	f, tp := kafkaFixture(t)
	f.breakApp()
	f.add("enrol", tp, "tries: 1").consume()
	for round, prepare := range []func(){
		func() {},
		func() { tp.deadLetterTopic().delete(); tp.deadLetterTopic().create(1) },
		func() { tp.deadLetterTopic().delete() },
	} {
		prepare()
		tp.publish(event("a"), event("b"), event("c"))
		f.awaitEmpty(tp)
		if dead := tp.deadLetters(); len(dead) != 3 {
			t.Fatalf("round %d: the dead letters are %q", round, dead)
		}
	}
}

// produceZeros writes highly compressible batches to a partition. Each batch has one record,
// whose value is size bytes long and contains only zeros.
func (tp *topic) produceZeros(partition int32, batches, size int) {
	client := tp.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(80<<20))
	defer client.Close()
	zeros := make([]byte, size)
	for range batches {
		check(tp.t, client.ProduceSync(tp.t.Context(), &kgo.Record{Partition: partition, Key: []byte("zeros"), Value: zeros}).FirstErr())
	}
}

func TestKafkaFetchThatUnpacksTo600MiB(t *testing.T) {
	t.Parallel()
	f, tp := newConsumeFixture(t), newFakeKafka(t).newTopic(t, 2)
	tp.produceZeros(0, 75, 4<<20)
	tp.produceZeros(1, 75, 4<<20)
	f.add("enrol", tp).consume()
	f.awaitEffects(150)
	f.wantLittleMemory()
}

// Memory use must stay bounded for records that have many headers but no key or value. Such
// records use memory without referring to their batch's buffer.
func TestKafkaFetchOfEmptyRecords(t *testing.T) {
	t.Parallel()
	const partitions = 60
	f, tp := newConsumeFixture(t), newFakeKafka(t).newTopic(t, partitions)
	client := tp.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(80<<20))
	defer client.Close()
	headers := make([]kgo.RecordHeader, 100_000)
	for partition := range int32(partitions) {
		for range 4 {
			check(t, client.ProduceSync(t.Context(), &kgo.Record{Partition: partition, Headers: headers}).FirstErr())
		}
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Partition: partition, Value: []byte("last")}).FirstErr())
	}
	f.add("enrol", tp).consume()
	f.awaitEffects(1) // the first fetch is unpacked
	f.wantLittleMemory()
}

func (f *consumeFixture) wantLittleMemory() {
	if peak := peakMemory(f.t, f.gate.Process); peak > 400<<20 {
		f.t.Errorf("peak memory is %d MiB, want at most 400", peak>>20)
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
	f, tp := newConsumeFixture(t), newFakeKafka(t).newTopic(t, 2)
	tp.produceZeros(0, 1, 65<<20)
	f.add("enrol", tp).consume()
	awaitOutput(t, f.gate.Process, "partition 0")
	tp.produceZeros(1, 1, 1)
	f.awaitEffects(1)
	testenv.EventuallyWithin(t, limit, "the queue is reported as disconnected", func() bool { return f.gate.Metric(t, "oncegate_queue_state", "state=disconnected") == 1 })
}

// An oversized batch stalls a partition. oncegate must report that even while the queue is
// paused and does not poll for records. The Kafka client returns the error from only one
// poll, and a rebalance could discard it before then.
func TestKafkaReportsStuckPartitionWhilePaused(t *testing.T) {
	f, tp := kafkaFixture(t)
	f.store += "\nstore: sqlite:" + f.dir + "/claims.db"
	f.add("enrol", tp).consume()
	f.wantExit(f.operate("inbox", "pause", "enrol", "--reason", "test"), 0)
	f.gate.Stop(t)
	tp.produceZeros(0, 1, 65<<20)
	f.consume()
	awaitOutput(t, f.gate.Process, "partition 0 is stalled")
}

func (tp *topic) rewind() {
	testenv.EventuallyWithin(tp.t, limit, "the group is gone", func() bool { _, err := tp.admin.DeleteGroup(tp.t.Context(), tp.name); return err == nil })
}
