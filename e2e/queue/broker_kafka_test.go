package queue

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/internal/testenv"
)

// kafka is the test's own access to a cluster, which is either Apache Kafka or kfake.
type kafka struct {
	addr  string // the brokers, separated by commas
	admin *kadm.Client
}

func newKafkaClient(t *testing.T, addr string) *kafka {
	client, err := kgo.NewClient(kafkaOptions(addr)...)
	check(t, err)
	t.Cleanup(client.Close)
	return &kafka{addr, kadm.NewClient(client)}
}

func kafkaOptions(addr string, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(strings.Split(addr, ",")...), kgo.DisableClientMetrics(), kgo.MetadataMinAge(100*time.Millisecond))
}

// fakeKafka is kfake, franz-go's in-process broker. It starts at once, and can imitate older
// versions and other logins.
type fakeKafka struct {
	*kafka
	*kfake.Cluster
}

func newFakeKafka(t *testing.T, options ...kfake.Opt) fakeKafka {
	cluster, err := kfake.NewCluster(append(options, kfake.Ports(testenv.Port(t)), kfake.GroupMinSessionTimeout(time.Second))...)
	check(t, err)
	t.Cleanup(cluster.Close)
	return fakeKafka{newKafkaClient(t, cluster.ListenAddrs()[0]), cluster}
}

// A topic is a Kafka topic with a consumer group of the same name.
type topic struct {
	*kafka
	t        *testing.T
	name     string
	settings string // extra YAML settings, each preceded by a comma
}

// newTopic creates a topic. Each config has the form name=value.
func (k *kafka) newTopic(t *testing.T, partitions int32, configs ...string) *topic {
	q := &topic{kafka: k, t: t, name: queueName()}
	q.create(partitions, configs...)
	return q
}

func (q *topic) create(partitions int32, configs ...string) {
	byName := map[string]*string{}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		byName[name] = &value
	}
	_, err := q.admin.CreateTopic(q.t.Context(), partitions, -1, byName, q.name)
	check(q.t, err)
	testenv.EventuallyWithin(q.t, limit, "the topic has leaders", func() bool {
		ends, err := q.admin.ListEndOffsets(q.t.Context(), q.name)
		return cmp.Or(err, ends.Error()) == nil && len(ends[q.name]) == int(partitions)
	})
}

func (q *topic) delete() {
	_, err := q.admin.DeleteTopic(q.t.Context(), q.name)
	check(q.t, err)
}

func (q *topic) deadLetterTopic() *topic {
	return &topic{kafka: q.kafka, t: q.t, name: q.name + ".DLT"}
}

func (q *topic) source() string {
	return fmt.Sprintf("kafka: {brokers: %q, topic: %s, group: %[2]s%s}", q.addr, q.name, q.settings)
}

func (q *topic) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(kafkaOptions(q.addr, append(options, kgo.DefaultProduceTopic(q.name))...)...)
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

// unfinished returns 0 if the topic does not exist. It waits while a broker is unavailable.
func (q *topic) unfinished() (n int) {
	testenv.EventuallyWithin(q.t, limit, "the offsets can be read", func() bool {
		n = 0
		ends, err := q.admin.ListEndOffsets(q.t.Context(), q.name)
		if err = cmp.Or(err, ends.Error()); err != nil {
			return errors.Is(err, kerr.UnknownTopicOrPartition)
		}
		commits, err := q.admin.FetchOffsets(q.t.Context(), q.name)
		for id, end := range ends[q.name] {
			n += int(end.Offset - commits[q.name][id].At)
		}
		return err == nil || errors.Is(err, kerr.GroupIDNotFound)
	})
	return n
}

func (q *topic) deadLetters() (dead []message) {
	letters := q.deadLetterTopic()
	n, client := letters.unfinished(), q.client(kgo.ConsumeTopics(letters.name))
	defer client.Close()
	for len(dead) < n {
		for _, record := range client.PollFetches(q.t.Context()).Records() {
			letter := message{body: string(record.Value)}
			for _, h := range record.Headers {
				if h.Key == "kafka_dlt-exception-message" {
					letter.key = string(h.Value)
				}
			}
			dead = append(dead, letter)
		}
	}
	return dead
}

func (q *topic) plainConsumer() plainConsumer {
	return plainConsumer{Broker: "kafka", Address: q.addr, Queue: q.name}
}
