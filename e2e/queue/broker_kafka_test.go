package queue

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"oncegate/internal/testenv"
)

// kafka wraps kfake, franz-go's in-process Kafka broker.
type kafka struct {
	*kfake.Cluster
	addr, dir string
	options   []kfake.Opt
}

func newKafka(t *testing.T, options ...kfake.Opt) *kafka {
	port := testenv.Port(t)
	k := &kafka{addr: fmt.Sprint("127.0.0.1:", port), dir: t.TempDir()}
	k.options = append(options, kfake.Ports(port), kfake.DataDir(k.dir), kfake.GroupMinSessionTimeout(time.Second))
	k.start(t)
	t.Cleanup(func() { k.Close() })
	return k
}

func (k *kafka) start(t *testing.T) {
	listen := kfake.ListenFn(func(_, address string) (net.Listener, error) {
		return lingeringListener{testenv.Listen(t, address)}, nil
	})
	cluster, err := kfake.NewCluster(append(k.options, listen)...)
	check(t, err)
	k.Cluster = cluster
}

// restart keeps records and offsets but makes all group members rejoin. Otherwise kfake
// would not reassign the partitions of a member whose session expired during the restart.
func (k *kafka) restart(t *testing.T) {
	k.Close()
	check(t, os.RemoveAll(filepath.Join(k.dir, "session_state.json")))
	k.start(t)
}

// A lingeringListener hides a client's disconnection from kfake until kfake writes to it.
// Unlike Kafka, kfake starts no session timer for a member that dies while joining, so that
// member would keep its partitions forever.
type lingeringListener struct{ net.Listener }

func (l lingeringListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &lingeringConn{Conn: conn, closed: make(chan struct{})}, nil
}

type lingeringConn struct {
	net.Conn
	once   sync.Once
	closed chan struct{}
}

func (c *lingeringConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		<-c.closed
	}
	return n, err
}

func (c *lingeringConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// A topic is a Kafka topic with a consumer group of the same name.
type topic struct {
	*kafka
	t        *testing.T
	name     string
	settings string // extra YAML settings, each preceded by a comma
}

func (k *kafka) newQueue(t *testing.T, _ int) brokerQueue { return k.newTopic(t, 6) }

func (k *kafka) newTopic(t *testing.T, partitions int32) *topic {
	q := &topic{kafka: k, t: t, name: queueName()}
	check(t, k.CreateTopic(q.name, partitions, nil))
	return q
}

func (q *topic) source() string {
	return fmt.Sprintf("kafka: {brokers: %q, topic: %s, group: %[2]s%s}", q.addr, q.name, q.settings)
}

func (q *topic) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(q.addr), kgo.DefaultProduceTopic(q.name), kgo.DisableClientMetrics())...)
	check(q.t, err)
	return client
}

func (q *topic) publish(messages ...message) {
	var records []*kgo.Record
	for _, m := range messages {
		records = append(records, kgo.KeyStringRecord(m.key, m.body))
	}
	q.produce(records...)
}

func (q *topic) produce(records ...*kgo.Record) {
	client := q.client()
	defer client.Close()
	check(q.t, client.ProduceSync(q.t.Context(), records...).FirstErr())
}

func (q *topic) unfinished() (n int) {
	group := q.GroupInfo(q.name)
	for _, p := range q.PartitionInfos(q.name) {
		n += int(p.HighWatermark)
		if group != nil {
			n -= int(group.Commits[q.name][p.Partition].Offset)
		}
	}
	return n
}

func (q *topic) deadLetters() (dead []message) {
	letters := &topic{kafka: q.kafka, name: q.name + ".DLT"}
	n, client := letters.unfinished(), q.client(kgo.ConsumeTopics(letters.name))
	defer client.Close()
	for len(dead) < n {
		for _, record := range client.PollFetches(q.t.Context()).Records() {
			for _, h := range record.Headers {
				if h.Key == "kafka_dlt-exception-message" {
					dead = append(dead, message{string(h.Value), string(record.Value)})
				}
			}
		}
	}
	return dead
}

func (q *topic) consumePlainly(ctx context.Context, workers int, handle func([]byte)) {
	client := q.client(kgo.ConsumerGroup(q.name), kgo.ConsumeTopics(q.name)) // autocommits each poll after the next one
	defer client.Close()
	for ctx.Err() == nil {
		var handlers errgroup.Group
		handlers.SetLimit(workers)
		client.PollRecords(ctx, 1000).EachRecord(func(record *kgo.Record) {
			handlers.Go(func() error { handle(record.Value); return nil })
		})
		handlers.Wait()
	}
}
