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
		r := &clusterFixture{consumeFixture: newConsumeFixture(t), apacheKafka: k}
		r.store += fmt.Sprintf("\nnamespace: %s\nstore: %s", queueName(), servers.Redis(t).URL)
		test(r)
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

func (r *clusterFixture) start(q queue, settings ...string) {
	r.add("enrol", q, settings...)
	r.replicas = []*harness.Gate{r.consume(), r.consume()}
}

func (r *clusterFixture) awaitTotal(outcome string, want float64) {
	r.t.Helper()
	testenv.EventuallyWithin(r.t, limit, fmt.Sprint(want, " messages are ", outcome), func() bool {
		var total float64
		for _, g := range r.replicas {
			total += g.Metric(r.t, "oncegate_queue_messages_total", "outcome="+outcome)
		}
		return total == want
	})
}

func (r *clusterFixture) wantNoneReportedDeleted() {
	for _, g := range r.replicas {
		if lines := g.Log("deleted messages"); lines != nil {
			r.t.Errorf("false alarm: %s", lines)
		}
	}
}

func (r *clusterFixture) revive(ids ...int32) {
	for _, id := range ids {
		r.nodes[id].Start(r.t)
	}
	r.awaitInSync(r.t)
}

func (q *topic) partition(id int32) kadm.PartitionDetail {
	topics, err := q.admin.ListTopics(q.t.Context(), q.name)
	check(q.t, err)
	return topics[q.name].Partitions[id]
}

func idsOf(messages []message) (ids []string) {
	for _, m := range messages {
		ids = append(ids, strings.Split(m.body, `"`)[3])
	}
	return ids
}

// disruptSlowWork calls disrupt while the app works on one event for the whole time, and slowly on
// others. Every event must take effect once, and in the order of its key.
func (r *clusterFixture) disruptSlowWork(disrupt func(q *topic, publish func())) {
	q := r.newTopic(r.t, 6)
	awaitPause, resume := r.pauseAt("k0-000")
	pause := r.around
	r.around = func(id string, effect func()) int {
		time.Sleep(500 * time.Millisecond)
		return pause(id, effect)
	}
	var published []message
	publish := func() {
		var batch []message
		for i := range 120 {
			batch = append(batch, event(fmt.Sprintf("k%d-%03d", i%12, len(published)+i)))
		}
		q.publish(batch...)
		published = append(published, batch...)
	}
	r.start(q, byID, "app_limit: 20m, concurrency: 2")
	publish()
	awaitPause()
	disrupt(q, publish)
	publish()
	resume()
	r.awaitEmpty(q)
	r.wantEffects(idsOf(published)...)
	last := map[string]string{}
	for _, id := range r.effects() {
		key := event(id).key
		if id < last[key] {
			r.t.Errorf("%s ran after %s", id, last[key])
		}
		last[key] = id
	}
	r.wantDeadLetters(q, 0)
	r.wantNoneReportedDeleted()
}

func testRollingRestart(r *clusterFixture) {
	r.disruptSlowWork(func(_ *topic, publish func()) {
		for id, node := range r.nodes {
			node.shutDown(r.t)
			publish()
			r.revive(int32(id))
		}
	})
}

// lose kills a node, and brings it back only after events that were published later have run.
func (r *clusterFixture) lose(id int32, publish func()) {
	r.nodes[id].Kill(r.t)
	publish()
	r.awaitEffects(150)
	r.revive(id)
}

func testLostLeader(r *clusterFixture) {
	r.disruptSlowWork(func(q *topic, publish func()) { r.lose(q.partition(0).Leader, publish) })
}

func testLostCoordinator(r *clusterFixture) {
	r.disruptSlowWork(func(q *topic, publish func()) {
		coordinator := q.admin.FindGroupCoordinators(r.t.Context(), q.name)[q.name]
		check(r.t, coordinator.Err)
		r.lose(coordinator.NodeID, publish)
	})
}

// The Java consumer is killed, so the group still lists it as a member when oncegate joins.
func testTakeoverFromNewProtocol(r *clusterFixture) {
	q := r.newTopic(r.t, 4)
	q.publish(events("old", 30)...)
	old := testenv.Run(r.t, java(r.t, "kafka", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", q.addr,
		"--topic", q.name, "--group", q.name, "--from-beginning", "--command-property", "group.protocol=consumer"))
	testenv.EventuallyWithin(r.t, limit, "the Java consumer has committed", func() bool { return q.unfinished() == 0 })
	old.Kill(r.t)
	later := events("new", 30)
	q.publish(later...)
	r.start(q)
	r.awaitEmpty(q)
	r.wantEffects(idsOf(later)...)
}

func testJavaProducer(r *clusterFixture) {
	q := r.newTopic(r.t, 2)
	r.start(q, byID)
	runJava(r.t, "testdata/Produce.java", q.addr, q.name)
	r.awaitEmpty(q)
	var want []string
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		want = append(want, idsOf(events("committed_"+codec, 10))...)
	}
	r.wantEffects(want...)
	r.wantNoneReportedDeleted()
}

// Compaction removes the record at the committed offset while the consumers are stopped.
func testCompaction(r *clusterFixture) {
	q := r.newTopic(r.t, 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
	r.env = append(r.env, "ONCEGATE_STORE_ACCEPT_RISKS=retention")
	q.publish(event("a-1"))
	r.start(q)
	r.awaitEmpty(q)
	for _, g := range r.replicas {
		g.Stop(r.t)
	}
	for _, id := range []string{"a-2", "a-3", "a-4", "last"} {
		time.Sleep(time.Second) // starts a new segment
		q.publish(event(id))
	}
	testenv.EventuallyWithin(r.t, limit, "the topic is compacted", func() bool {
		client := q.client(kgo.ConsumeTopics(q.name))
		defer client.Close()
		records := client.PollFetches(r.t.Context()).Records()
		return len(records) > 0 && records[0].Offset == 3
	})
	for _, g := range r.replicas {
		g.Start(r.t)
	}
	r.awaitEmpty(q)
	r.wantEffects("a-1", "a-4", "last")
	r.wantNoneReportedDeleted()
}

func testRecreatedTopic(r *clusterFixture) {
	q := r.newTopic(r.t, 2)
	awaitPause, resume := r.pauseAt("old0")
	q.publish(events("old", 600)...)
	r.start(q, "app_limit: 10m, concurrency: 1")
	awaitPause()
	q.delete()
	q.create(2)
	later := events("new", 700)
	q.publish(later...)
	resume()
	testenv.EventuallyWithin(r.t, limit, "the new records have run", func() bool { return strings.Count(strings.Join(r.effects(), ""), "new") >= len(later) })
	r.awaitEmpty(q)
	if effects := slices.Sorted(slices.Values(r.effects())); len(slices.Compact(effects)) != len(effects) {
		r.t.Error("a record ran twice")
	}
}

// A replica that lacks the latest records becomes the leader, and gives their offsets to new ones.
// The queue has no key rule, so only their positions tell the records apart.
func testUncleanElection(r *clusterFixture) {
	q := &topic{kafka: r.kafka, t: r.t, name: queueName()}
	_, err := q.admin.CreateTopic(r.t.Context(), 1, 2, map[string]*string{"min.insync.replicas": new("1"), "unclean.leader.election.enable": new("true")}, q.name)
	check(r.t, err)
	first, lost, reused := events("first", 5), events("lost", 10), events("reused", 20)
	q.publish(first...)
	r.start(q)
	r.awaitEmpty(q)

	p := q.partition(0)
	follower := p.Replicas[0] + p.Replicas[1] - p.Leader
	r.nodes[follower].shutDown(r.t)
	q.publish(lost...)
	r.awaitEmpty(q)
	for _, g := range r.replicas {
		g.Pause(r.t) // so that the new log has grown past the old offset when they next look
	}
	r.nodes[p.Leader].Kill(r.t)
	r.nodes[follower].Start(r.t)
	q.publish(reused...)
	for _, g := range r.replicas {
		g.Resume(r.t)
	}
	r.revive(p.Leader)
	r.awaitEffects(35)
	r.awaitEmpty(q)
	r.wantEffects(idsOf(slices.Concat(first, lost, reused))...)
}

// rejectPoison makes the app reject the events whose ID starts with "poison".
func (r *consumeFixture) rejectPoison() {
	r.around = func(id string, effect func()) int {
		if strings.HasPrefix(id, "poison") {
			return http.StatusUnprocessableEntity
		}
		effect()
		return http.StatusOK
	}
}

// wantParkedAsDead publishes a bad message whose dead letter the broker will not accept. The
// message must become a dead letter in the inbox, and not block its key.
func (r *clusterFixture) wantParkedAsDead(q *topic) {
	r.t.Helper()
	q.publish(message{"a", `{"id":"poison","note":"` + randomText(5000) + `"}`}, event("a-1"))
	r.awaitTotal("parked", 1)
	r.awaitEmpty(q)
	r.wantEffects("a-1")
	r.wantExit(r.operate("events", "list", "--status", "dead"), 0, "poison")
}

func randomText(length int) (text string) {
	for len(text) < length {
		text += queueName()
	}
	return text
}

// The user has only the permissions that the guide lists, so it cannot create the dead-letter topic.
func testACLsOfTheGuide(r *clusterFixture) {
	q, ctx := r.newTopic(r.t, 2), r.t.Context()
	_, err := r.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "shop", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "right"}})
	check(r.t, err)
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(q.name).Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		kadm.NewACLs().Groups(q.name).Operations(kadm.OpRead),
		kadm.NewACLs().Topics(q.deadLetterTopic().name).Operations(kadm.OpWrite),
	} {
		_, err := r.admin.CreateACLs(ctx, acl.Allow("User:shop").ResourcePatternType(kmsg.ACLResourcePatternTypeLiteral))
		check(r.t, err)
	}
	login := func(password string) queue {
		q.settings = fmt.Sprintf(`, tls: {ca: "file:%s"}, sasl: {mechanism: SCRAM-SHA-512, user: shop, password: %s}`, r.cert, password)
		return describedQueue{q, strings.Replace(q.source(), q.addr, r.nodes[0].secure, 1)}
	}
	r.rejectPoison()
	r.start(login("right"), byID, "tries: 1")
	r.wantParkedAsDead(q)
	r.checkBrokers(login("right"), 0, ".DLT was not found")
	r.checkBrokers(login("wrong"), 1, loginRejected)

	q.deadLetterTopic().create(1)
	q.publish(event("poison2"))
	r.awaitTotal("dead", 1)
	r.wantDeadLetters(q, 1)
	for _, g := range r.replicas {
		if lines := slices.Concat(g.Log("retention"), g.Log("consumer lag"), g.Log("offsets", "AUTHORIZATION")); lines != nil {
			r.t.Errorf("a permission is missing: %s", lines)
		}
	}
}

func testOversizedDeadLetter(r *clusterFixture) {
	q := r.newTopic(r.t, 1)
	q.deadLetterTopic().create(1, "max.message.bytes=2000")
	r.rejectPoison()
	r.start(q, byID, "tries: 1")
	r.wantParkedAsDead(q)
	q.publish(event("poison2"))
	r.awaitTotal("dead", 1)
	r.wantDeadLetters(q, 1)
}

func testTooFewInSyncReplicas(r *clusterFixture) {
	q := r.newTopic(r.t, 1)
	q.deadLetterTopic().create(1, "min.insync.replicas=3")
	r.rejectPoison()
	r.start(q, byID, "tries: 1")
	r.nodes[2].shutDown(r.t)
	r.wantParkedAsDead(q)
	r.revive(2)
	q.publish(event("poison2"))
	r.awaitTotal("dead", 1)
	if dead := q.deadLetters(); !slices.Contains(idsOf(dead), "poison2") {
		r.t.Errorf("the dead letters are %.200q", dead)
	}
}
