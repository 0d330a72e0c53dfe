package queue

import (
	"bytes"
	"context"
	endian "encoding/binary"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"oncegate/internal/testenv"
)

// apacheKafka is a cluster of Apache Kafka. Each node is both a broker and a KRaft controller.
type apacheKafka struct {
	*kafka
	nodes []*kafkaNode // by their IDs
	certificate
	// taps contains a func() bool for each group whose commits a test intercepts.
	taps sync.Map
}

// A kafkaNode has three listeners for clients.
type kafkaNode struct {
	*testenv.Process
	plain  string // may do everything
	secure string // requires TLS, SCRAM and ACLs
	tapped string // is a proxy that calls apacheKafka.taps
}

// The short delays let tests see a new group, retention and compaction within seconds. The long
// ones let a cluster form on a busy machine.
const kafkaProperties = `process.roles=broker,controller
node.id=%[1]d
log.dirs=%[2]s/data
controller.quorum.voters=%[3]s
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAIN
listeners=CONTROLLER://%[4]s,PLAIN://%[5]s,SECURE://%[6]s,TAPPED://%[7]s
advertised.listeners=PLAIN://%[5]s,SECURE://%[6]s,TAPPED://%[8]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAIN:PLAINTEXT,SECURE:SASL_SSL,TAPPED:PLAINTEXT
listener.name.secure.sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.secure.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
ssl.keystore.type=PEM
ssl.keystore.location=%[2]s/keystore.pem
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
auto.create.topics.enable=false
default.replication.factor=%[9]d
offsets.topic.replication.factor=%[9]d
transaction.state.log.replication.factor=%[9]d
min.insync.replicas=%[10]d
transaction.state.log.min.isr=%[10]d
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=1
initial.broker.registration.timeout.ms=600000
controller.quorum.fetch.timeout.ms=5000
num.network.threads=1
num.io.threads=2
log.index.size.max.bytes=65536
log.cleaner.dedupe.buffer.size=4194304
group.min.session.timeout.ms=1000
group.initial.rebalance.delay.ms=0
log.initial.task.delay.ms=1000
log.retention.check.interval.ms=1000
log.cleaner.backoff.ms=1000
`

func newApacheKafka(t *testing.T, size int) *apacheKafka {
	newAddr := func() string { return fmt.Sprint("127.0.0.1:", testenv.Port(t)) }
	k := &apacheKafka{certificate: newCertificate(t)}
	var controllers, voters, seeds []string
	var commands []testenv.Command
	for id := range size {
		controllers = append(controllers, newAddr())
		voters = append(voters, fmt.Sprint(id, "@", controllers[id]))
	}
	for id := range size {
		h, behindTap := newHost(t), newAddr()
		node := &kafkaNode{plain: newAddr(), secure: newAddr(), tapped: tap(t, behindTap, k.dropsCommit)}
		h.write("keystore.pem", readFile(t, k.key)+readFile(t, k.cert))
		h.write("server.properties", fmt.Sprintf(kafkaProperties, id, h.dir, strings.Join(voters, ","),
			controllers[id], node.plain, node.secure, behindTap, node.tapped, size, size/2+1))
		properties := h.dir + "/server.properties"
		runJava(t, "kafka.tools.StorageTool", "format", "--cluster-id", "b25jZWdhdGUtdGVzdGluZw", "--config", properties)
		commands = append(commands, java(t, "kafka", "kafka.Kafka", properties))
		k.nodes = append(k.nodes, node)
		seeds = append(seeds, node.plain)
	}
	for id, node := range k.nodes {
		node.Process = testenv.Run(t, commands[id])
	}
	k.kafka = newKafkaClient(t, strings.Join(seeds, ","))
	k.awaitInSync(t)
	return k
}

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	check(t, err)
	return string(text)
}

// awaitInSync waits until every node serves clients and has caught up on every partition.
func (k *apacheKafka) awaitInSync(t *testing.T) {
	t.Helper()
	for id, node := range k.nodes {
		client := newKafkaClient(t, node.plain).admin
		testenv.EventuallyWithin(t, limit, fmt.Sprint("node ", id, " is in sync"), func() bool {
			time.Sleep(200 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			cluster, err := client.Metadata(ctx)
			inSync := err == nil && len(cluster.Brokers) == len(k.nodes)
			for _, topic := range cluster.Topics {
				for _, p := range topic.Partitions {
					inSync = inSync && p.Leader >= 0 && len(p.ISR) == len(p.Replicas)
				}
			}
			return inSync
		})
		client.Close()
	}
}

// shutDown stops a node as an operator would, so that it first hands over its partitions.
func (n *kafkaNode) shutDown(t *testing.T) {
	n.Signal(t, syscall.SIGTERM)
	n.Wait(t, limit)
	n.Stop(t)
}

// restart restarts the nodes one at a time.
func (k *apacheKafka) restart(t *testing.T) {
	for _, node := range k.nodes {
		node.shutDown(t)
		node.Start(t)
		k.awaitInSync(t)
	}
}

func (k *apacheKafka) newQueue(t *testing.T, _ int) brokerQueue {
	return apacheTopic{k.newTopic(t, 6), k}
}

// An apacheTopic is a topic whose commits can be intercepted.
type apacheTopic struct {
	*topic
	cluster *apacheKafka
}

// tapAcks uses a listener that advertises the proxy, because a Kafka client would otherwise
// discover the broker's real address and bypass it.
func (at apacheTopic) tapAcks(_ *testing.T, drop func() bool) string {
	at.cluster.taps.Store(at.name, drop)
	at.settings = ", instance_id: pod-0" // so that a killed consumer gets its partitions back as soon as it restarts
	return strings.Replace(at.source(), at.addr, at.cluster.nodes[0].tapped, 1)
}

func (k *apacheKafka) dropsCommit(sent []byte) (drops bool) {
	// A request starts with its size and its type.
	if len(sent) < 6 || kmsg.Key(endian.BigEndian.Uint16(sent[4:])) != kmsg.OffsetCommit {
		return false
	}
	k.taps.Range(func(group, drop any) bool {
		drops = bytes.Contains(sent, []byte(group.(string))) && drop.(func() bool)()
		return !drops
	})
	return drops
}
