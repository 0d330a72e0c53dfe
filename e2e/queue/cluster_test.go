package queue

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var cluster = flag.Bool("cluster", false, "run TestKafkaCluster")

// A clusterFixture is a consumeFixture with two replicas, which share a store.
type clusterFixture struct {
	*consumeFixture
	*apacheKafka
	replicas []*harness.Gate
}

// TestKafkaCluster runs two replicas of oncegate on three nodes of Apache Kafka.
func TestKafkaCluster(t *testing.T) {
	if !*cluster {
		t.Skip(`"make long SUITE=kafka" runs this test`)
	}
	k := newApacheKafka(t, 3)
	run := func(t *testing.T, test func(*clusterFixture)) {
		f := &clusterFixture{consumeFixture: newConsumeFixture(t), apacheKafka: k}
		f.store += fmt.Sprintf("\nnamespace: %s\nstore: %s", queueName(), servers.Redis(t).URL)
		test(f)
	}
	t.Run("healthy", func(t *testing.T) {
		for name, test := range map[string]func(*clusterFixture){
			"KIP-848":               testTakeoverFromNewProtocol,
			"Java producer":         testJavaProducer,
			"compaction":            testCompaction,
			"recreated topic":       testRecreatedTopic,
			"ACLs":                  testACLsOfTheGuide,
			"oversized dead letter": testOversizedDeadLetter,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				run(t, test)
			})
		}
	})
	for name, test := range map[string]func(*clusterFixture){
		"rolling restart":  testRollingRestart,
		"lost leader":      testLostLeader,
		"lost coordinator": testLostCoordinator,
		"unclean election": testUncleanElection,
		"too few replicas": testTooFewInSyncReplicas,
	} {
		t.Run(name, func(t *testing.T) { run(t, test) })
		for _, node := range k.nodes {
			if node.Pid() == 0 { // the test has failed
				killer(node.Process)(t)
			}
		}
		k.awaitInSync(t)
	}
}

func (f *clusterFixture) start(q queue, settings ...string) {
	f.add("enrol", q, settings...)
	f.replicas = []*harness.Gate{f.consume(), f.consume()}
}

func (f *clusterFixture) awaitTotal(outcome string, want float64) {
	f.t.Helper()
	testenv.EventuallyWithin(f.t, limit, fmt.Sprint(want, " messages are ", outcome), func() bool {
		var total float64
		for _, g := range f.replicas {
			total += g.Metric(f.t, "oncegate_queue_messages_total", "outcome="+outcome)
		}
		return total == want
	})
}

func (f *clusterFixture) wantNoneReportedDeleted() {
	for _, g := range f.replicas {
		if lines := g.Log("deleted messages"); lines != nil {
			f.t.Errorf("false alarm: %s", lines)
		}
	}
}

func (f *clusterFixture) revive(ids ...int32) {
	for _, id := range ids {
		f.nodes[id].Start(f.t)
	}
	f.awaitInSync(f.t)
}

func (tp *topic) partition(id int32) kadm.PartitionDetail {
	topics, err := tp.admin.ListTopics(tp.t.Context(), tp.name)
	check(tp.t, err)
	return topics[tp.name].Partitions[id]
}

func idsOf(messages []message) (ids []string) {
	for _, m := range messages {
		ids = append(ids, strings.Split(m.body, `"`)[3])
	}
	return ids
}

// disruptSlowWork calls disrupt while the app works on one event for the whole time, and slowly on
// others. Every event must take effect once, and in the order of its key.
func (f *clusterFixture) disruptSlowWork(disrupt func(tp *topic, publish func())) {
	tp := f.newTopic(f.t, 6)
	awaitPause, resume := f.pauseAt("k0-000")
	pause := f.around
	f.around = func(id string, effect func()) int {
		time.Sleep(500 * time.Millisecond)
		return pause(id, effect)
	}
	var published []message
	publish := func() {
		var batch []message
		for i := range 120 {
			batch = append(batch, event(fmt.Sprintf("k%d-%03d", i%12, len(published)+i)))
		}
		tp.publish(batch...)
		published = append(published, batch...)
	}
	f.start(tp, byID, "app_limit: 20m, concurrency: 2")
	publish()
	awaitPause()
	disrupt(tp, publish)
	publish()
	resume()
	f.awaitEmpty(tp)
	f.wantEffects(idsOf(published)...)
	last := map[string]string{}
	for _, id := range f.effects() {
		key := event(id).key
		if id < last[key] {
			f.t.Errorf("%s ran after %s", id, last[key])
		}
		last[key] = id
	}
	f.wantDeadLetters(tp, 0)
	f.wantNoneReportedDeleted()
}

func testRollingRestart(f *clusterFixture) {
	f.disruptSlowWork(func(_ *topic, publish func()) {
		for id, node := range f.nodes {
			node.shutDown(f.t)
			publish()
			f.revive(int32(id))
		}
	})
}

// lose kills a node, and brings it back only after events that were published later have run.
func (f *clusterFixture) lose(id int32, publish func()) {
	f.nodes[id].Kill(f.t)
	publish()
	f.awaitEffects(150)
	f.revive(id)
}

func testLostLeader(f *clusterFixture) {
	f.disruptSlowWork(func(tp *topic, publish func()) { f.lose(tp.partition(0).Leader, publish) })
}

func testLostCoordinator(f *clusterFixture) {
	f.disruptSlowWork(func(tp *topic, publish func()) {
		coordinator := tp.admin.FindGroupCoordinators(f.t.Context(), tp.name)[tp.name]
		check(f.t, coordinator.Err)
		f.lose(coordinator.NodeID, publish)
	})
}

// The Java consumer is killed, so the group still lists it as a member when oncegate joins.
func testTakeoverFromNewProtocol(f *clusterFixture) {
	tp := f.newTopic(f.t, 4)
	tp.publish(events("old", 30)...)
	old := testenv.Run(f.t, java(f.t, "kafka", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", tp.addr,
		"--topic", tp.name, "--group", tp.name, "--from-beginning", "--command-property", "group.protocol=consumer"))
	testenv.EventuallyWithin(f.t, limit, "the Java consumer has committed", func() bool { return tp.unfinished() == 0 })
	old.Kill(f.t)
	later := events("new", 30)
	tp.publish(later...)
	f.start(tp)
	f.awaitEmpty(tp)
	f.wantEffects(idsOf(later)...)
}

func testJavaProducer(f *clusterFixture) {
	tp := f.newTopic(f.t, 2)
	f.start(tp, byID)
	runJava(f.t, "testdata/Produce.java", tp.addr, tp.name)
	f.awaitEmpty(tp)
	var want []string
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		want = append(want, idsOf(events("committed_"+codec, 10))...)
	}
	f.wantEffects(want...)
	f.wantNoneReportedDeleted()
}

// Compaction removes the record at the committed offset while the consumers are stopped.
func testCompaction(f *clusterFixture) {
	tp := f.newTopic(f.t, 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
	f.env = append(f.env, "ONCEGATE_STORE_ACCEPT_RISKS=retention")
	tp.publish(event("a-1"))
	f.start(tp)
	f.awaitEmpty(tp)
	for _, g := range f.replicas {
		g.Stop(f.t)
	}
	for _, id := range []string{"a-2", "a-3", "a-4", "last"} {
		time.Sleep(time.Second) // starts a new segment
		tp.publish(event(id))
	}
	testenv.EventuallyWithin(f.t, limit, "the topic is compacted", func() bool {
		client := tp.client(kgo.ConsumeTopics(tp.name))
		defer client.Close()
		records := client.PollFetches(f.t.Context()).Records()
		return len(records) > 0 && records[0].Offset == 3
	})
	for _, g := range f.replicas {
		g.Start(f.t)
	}
	f.awaitEmpty(tp)
	f.wantEffects("a-1", "a-4", "last")
	f.wantNoneReportedDeleted()
}

func testRecreatedTopic(f *clusterFixture) {
	tp := f.newTopic(f.t, 2)
	awaitPause, resume := f.pauseAt("old0")
	tp.publish(events("old", 600)...)
	f.start(tp, "app_limit: 10m, concurrency: 1")
	awaitPause()
	tp.delete()
	tp.create(2)
	later := events("new", 700)
	tp.publish(later...)
	resume()
	testenv.EventuallyWithin(f.t, limit, "the new records have run", func() bool { return strings.Count(strings.Join(f.effects(), ""), "new") >= len(later) })
	f.awaitEmpty(tp)
	if effects := slices.Sorted(slices.Values(f.effects())); len(slices.Compact(effects)) != len(effects) {
		f.t.Error("a record ran twice")
	}
}

// A replica that lacks the latest records becomes the leader, and gives their offsets to new ones.
// The queue has no key rule, so only their positions tell the records apart.
func testUncleanElection(f *clusterFixture) {
	tp := &topic{kafka: f.kafka, t: f.t, name: queueName()}
	_, err := tp.admin.CreateTopic(f.t.Context(), 1, 2, map[string]*string{"min.insync.replicas": new("1"), "unclean.leader.election.enable": new("true")}, tp.name)
	check(f.t, err)
	first, lost, reused := events("first", 5), events("lost", 10), events("reused", 20)
	tp.publish(first...)
	f.start(tp)
	f.awaitEmpty(tp)

	p := tp.partition(0)
	follower := p.Replicas[0] + p.Replicas[1] - p.Leader
	f.nodes[follower].shutDown(f.t)
	tp.publish(lost...)
	f.awaitEmpty(tp)
	for _, g := range f.replicas {
		g.Pause(f.t) // so that the new log has grown past the old offset when they next look
	}
	f.nodes[p.Leader].Kill(f.t)
	f.nodes[follower].Start(f.t)
	tp.publish(reused...)
	for _, g := range f.replicas {
		g.Resume(f.t)
	}
	f.revive(p.Leader)
	f.awaitEffects(35)
	f.awaitEmpty(tp)
	f.wantEffects(idsOf(slices.Concat(first, lost, reused))...)
}

// rejectPoison makes the app reject the events whose ID starts with "poison".
func (f *consumeFixture) rejectPoison() {
	f.around = func(id string, effect func()) int {
		if strings.HasPrefix(id, "poison") {
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusOK
	}
}

// wantParkedAsDead publishes a bad message whose dead letter the broker will not accept. The
// message must become a dead letter in the inbox, and not block its key.
func (f *clusterFixture) wantParkedAsDead(tp *topic) {
	f.t.Helper()
	tp.publish(message{"a", `{"id":"poison","note":"` + randomText(5000) + `"}`}, event("a-1"))
	f.awaitTotal("parked", 1)
	f.awaitEmpty(tp)
	f.wantEffects("a-1")
	f.wantExit(f.operate("events", "list", "--status", "dead"), 0, "poison")
}

func randomText(length int) (text string) {
	for len(text) < length {
		text += queueName()
	}
	return text
}

// The user has only the permissions that the guide lists, so it cannot create the dead-letter topic.
func testACLsOfTheGuide(f *clusterFixture) {
	tp, ctx := f.newTopic(f.t, 2), f.t.Context()
	_, err := f.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "shop", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "right"}})
	check(f.t, err)
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(tp.name).Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		kadm.NewACLs().Groups(tp.name).Operations(kadm.OpRead),
		kadm.NewACLs().Topics(tp.deadLetterTopic().name).Operations(kadm.OpWrite),
	} {
		_, err := f.admin.CreateACLs(ctx, acl.Allow("User:shop").ResourcePatternType(kmsg.ACLResourcePatternTypeLiteral))
		check(f.t, err)
	}
	login := func(password string) queue {
		tp.settings = fmt.Sprintf(`, tls: {ca: "file:%s"}, sasl: {mechanism: SCRAM-SHA-512, user: shop, password: %s}`, f.cert, password)
		return describedQueue{tp, strings.Replace(tp.source(), tp.addr, f.nodes[0].secure, 1)}
	}
	f.rejectPoison()
	f.start(login("right"), byID, "tries: 1")
	f.wantParkedAsDead(tp)
	f.checkBrokers(login("right"), 0, ".DLT was not found")
	f.checkBrokers(login("wrong"), 1, loginRejected)

	tp.deadLetterTopic().create(1)
	tp.publish(event("poison2"))
	f.awaitTotal("dead", 1)
	f.wantDeadLetters(tp, 1)
	for _, g := range f.replicas {
		if lines := slices.Concat(g.Log("retention"), g.Log("consumer lag"), g.Log("offsets", "AUTHORIZATION")); lines != nil {
			f.t.Errorf("a permission is missing: %s", lines)
		}
	}
}

func testOversizedDeadLetter(f *clusterFixture) {
	tp := f.newTopic(f.t, 1)
	tp.deadLetterTopic().create(1, "max.message.bytes=2000")
	f.rejectPoison()
	f.start(tp, byID, "tries: 1")
	f.wantParkedAsDead(tp)
	tp.publish(event("poison2"))
	f.awaitTotal("dead", 1)
	f.wantDeadLetters(tp, 1)
}

func testTooFewInSyncReplicas(f *clusterFixture) {
	tp := f.newTopic(f.t, 1)
	tp.deadLetterTopic().create(1, "min.insync.replicas=3")
	f.rejectPoison()
	f.start(tp, byID, "tries: 1")
	f.nodes[2].shutDown(f.t)
	f.wantParkedAsDead(tp)
	f.revive(2)
	tp.publish(event("poison2"))
	f.awaitTotal("dead", 1)
	if dead := tp.deadLetters(); !slices.Contains(idsOf(dead), "poison2") {
		f.t.Errorf("the dead letters are %.200q", dead)
	}
}
