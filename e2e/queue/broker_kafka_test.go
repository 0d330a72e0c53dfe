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
	tp := &topic{kafka: k, t: t, name: queueName()}
	tp.create(partitions, configs...)
	return tp
}

func (tp *topic) create(partitions int32, configs ...string) {
	byName := map[string]*string{}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		byName[name] = &value
	}
	_, err := tp.admin.CreateTopic(tp.t.Context(), partitions, -1, byName, tp.name)
	check(tp.t, err)
	testenv.EventuallyWithin(tp.t, limit, "the topic has leaders", func() bool {
		ends, err := tp.admin.ListEndOffsets(tp.t.Context(), tp.name)
		return cmp.Or(err, ends.Error()) == nil && len(ends[tp.name]) == int(partitions)
	})
}

func (tp *topic) delete() {
	_, err := tp.admin.DeleteTopic(tp.t.Context(), tp.name)
	check(tp.t, err)
}

func (tp *topic) deadLetterTopic() *topic {
	return &topic{kafka: tp.kafka, t: tp.t, name: tp.name + ".DLT"}
}

func (tp *topic) source() string {
	return fmt.Sprintf("kafka: {brokers: %q, topic: %s, group: %[2]s%s}", tp.addr, tp.name, tp.settings)
}

func (tp *topic) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(kafkaOptions(tp.addr, append(options, kgo.DefaultProduceTopic(tp.name))...)...)
	check(tp.t, err)
	return client
}

func (tp *topic) publish(messages ...message) {
	var records []*kgo.Record
	for _, m := range messages {
		records = append(records, kgo.KeyStringRecord(m.key, m.body))
	}
	tp.produce(records...)
}

func (tp *topic) produce(records ...*kgo.Record) {
	client := tp.client()
	defer client.Close()
	check(tp.t, client.ProduceSync(tp.t.Context(), records...).FirstErr())
}

// unfinished returns 0 if the topic does not exist. It waits while a broker is unavailable.
func (tp *topic) unfinished() (n int) {
	testenv.EventuallyWithin(tp.t, limit, "the offsets can be read", func() bool {
		n = 0
		ends, err := tp.admin.ListEndOffsets(tp.t.Context(), tp.name)
		if err = cmp.Or(err, ends.Error()); err != nil {
			return errors.Is(err, kerr.UnknownTopicOrPartition)
		}
		commits, err := tp.admin.FetchOffsets(tp.t.Context(), tp.name)
		for id, end := range ends[tp.name] {
			n += int(end.Offset - commits[tp.name][id].At)
		}
		return err == nil || errors.Is(err, kerr.GroupIDNotFound)
	})
	return n
}

func (tp *topic) deadLetters() (dead []message) {
	letters := tp.deadLetterTopic()
	n, client := letters.unfinished(), tp.client(kgo.ConsumeTopics(letters.name))
	defer client.Close()
	for len(dead) < n {
		for _, record := range client.PollFetches(tp.t.Context()).Records() {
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

func (tp *topic) plainConsumer() plainConsumer {
	return plainConsumer{Broker: "kafka", Address: tp.addr, Queue: tp.name}
}
