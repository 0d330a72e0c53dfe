package kafkasource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"oncegate/config"
	"oncegate/queue/consume"
)

// defaultSegment is Kafka's default segment.ms.
const defaultSegment = 7 * 24 * time.Hour

func check(ctx context.Context, c *config.Consumer) (warnings []string, err error) {
	k := c.Kafka
	client, err := connect(ctx, k)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return nil, fmt.Errorf("cannot connect to any broker; check the brokers, tls and sasl settings: %w", err)
	}
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx, k.Topic)
	if err = cmp.Or(err, topics.Error()); err != nil {
		return nil, fmt.Errorf("topic %s: %w", k.Topic, err)
	}
	if topics, err := admin.ListTopics(ctx, k.DeadLetter); cmp.Or(err, topics.Error()) != nil {
		warnings = append(warnings, fmt.Sprintf("dead-letter topic %s was not found; oncegate will create it when needed, or park dead letters in the inbox if it cannot", k.DeadLetter))
	}
	lacksTopicID := func() bool { return topics[k.Topic].ID == kadm.TopicID{} || fetchesByName(ctx, client) }
	if c.KeyedByMessageID && lacksTopicID() {
		warnings = append(warnings, "the broker provides no topic ID (Kafka before 3.1), so upgrading it will change the event keys, and "+
			"records that are read again will run twice; set a key rule for this queue")
	}
	kept, err := retention(ctx, admin, k.Topic)
	if err != nil { // this needs a permission, and some services do not support it
		return append(warnings, fmt.Sprintf("could not read the topic's retention (%v); make sure that claims are kept longer than records", err)), nil
	}
	if err := consume.CheckRetention(c, kept); err != nil {
		err = fmt.Errorf("according to the topic's cleanup.policy, retention.ms and segment.ms, %w", err)
		if !readsOnlyRecentRecords(ctx, admin, c) {
			return warnings, fmt.Errorf("%w; neither restores expired claims, so if this queue has already run the "+
				"old records, move the group's offsets past them instead", err)
		}
		warnings = append(warnings, "the queue will stop if its group is reset to records that are older than the claims: "+err.Error())
	}
	return warnings, nil
}

// readsOnlyRecentRecords reports whether the group is known to be past all records whose claims may
// have expired. Offsets are reset or expire only while a group has no members, so this stays true
// during a session, unless all replicas lose their connections.
func readsOnlyRecentRecords(ctx context.Context, admin *kadm.Client, c *config.Consumer) bool {
	topic := c.Kafka.Topic
	commits, commitsErr := commitsOf(ctx, admin, c.Kafka)
	oldest, oldestErr := admin.ListOffsetsAfterMilli(ctx, 0, topic) // unlike the start offsets, these follow compaction
	recent, recentErr := admin.ListOffsetsAfterMilli(ctx, time.Now().Add(-c.MaxBrokerRetention).UnixMilli(), topic)
	if cmp.Or(commitsErr, oldestErr, recentErr, oldest.Error(), recent.Error()) != nil {
		return false
	}
	for id, firstRecent := range recent[topic] {
		if next := max(commits[id].At, oldest[topic][id].Offset); next < firstRecent.Offset {
			return false
		}
	}
	return true
}

// fetchesByName reports whether a broker is known to be too old for fetches with topic IDs.
func fetchesByName(ctx context.Context, client *kgo.Client) bool {
	const firstWithIDs = 13
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	return err == nil && slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.Fetch.Int16() && k.MaxVersion < firstWithIDs
	})
}

// retention returns how long a topic can keep a record. A negative value means forever.
func retention(ctx context.Context, admin *kadm.Client, topic string) (time.Duration, error) {
	described, err := admin.DescribeTopicConfigs(ctx, topic)
	settings := map[string]string{"cleanup.policy": "delete"}
	for _, resource := range described {
		err = cmp.Or(err, resource.Err)
		for _, setting := range resource.Configs {
			settings[setting.Key] = setting.MaybeValue()
		}
	}
	if err != nil {
		return 0, err
	}
	return effectiveRetention(settings)
}

// effectiveRetention returns retention.ms plus segment.ms, because Kafka deletes a segment
// only when its last record has expired.
func effectiveRetention(settings map[string]string) (time.Duration, error) {
	const longest = math.MaxInt64 / int64(time.Millisecond)
	ms, err := strconv.ParseInt(settings["retention.ms"], 10, 64)
	segment, segmentErr := strconv.ParseInt(settings["segment.ms"], 10, 64)
	if segmentErr != nil {
		segment = defaultSegment.Milliseconds()
	}
	switch {
	case !strings.Contains(settings["cleanup.policy"], "delete"):
		return -1, nil
	case err != nil:
		return 0, errors.New("the broker does not report retention.ms")
	case ms < 0, segment < 0, ms > longest-segment:
		return -1, nil
	}
	return time.Duration(ms+segment) * time.Millisecond, nil
}
