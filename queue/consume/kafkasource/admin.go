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
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"oncegate/config"
	"oncegate/queue/consume"
)

// defaultSegment is Kafka's segment.ms.
const defaultSegment = 7 * 24 * time.Hour

func check(ctx context.Context, c *config.Consumer) (warnings []string, err error) {
	k := c.Kafka
	client, err := connect(ctx, k)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return nil, fmt.Errorf("no broker lets oncegate in; see to brokers, tls and sasl: %w", err)
	}
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx, k.Topic)
	if err = cmp.Or(err, topics.Error()); err != nil {
		return nil, fmt.Errorf("topic %s: %w", k.Topic, err)
	}
	if topics, err := admin.ListTopics(ctx, k.DeadLetter); cmp.Or(err, topics.Error()) != nil {
		warnings = append(warnings, fmt.Sprintf("there is no topic %s to be seen: it is made for the first dead letter, and if that is not allowed they are parked", k.DeadLetter))
	}
	if c.KeyedByPlace && (topics[k.Topic].ID == kadm.TopicID{} || fetchesByName(ctx, client)) {
		warnings = append(warnings, "the broker gives records no topic ID, as before Kafka 3.1: once it is upgraded they have other places, and what is read again runs again; give the queue a key")
	}
	kept, err := retention(ctx, admin, k.Topic)
	if err != nil { // not every user may ask, and not every service says
		return append(warnings, fmt.Sprintf("the topic's retention is not known (%v): see that claims are kept longer", err)), nil
	}
	if err := consume.CheckRetention(c, kept); err != nil {
		return warnings, fmt.Errorf("by the topic's cleanup.policy, retention.ms and segment.ms, %w", err)
	}
	return warnings, nil
}

// fetchesByName reports whether a broker is known to be too old for fetches with topic IDs.
func fetchesByName(ctx context.Context, client *kgo.Client) bool {
	const firstWithIDs = 13
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	return err == nil && slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.Fetch.Int16() && k.MaxVersion < firstWithIDs
	})
}

// retention returns how long a topic keeps a record; negative: for ever.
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
	return keptFor(settings)
}

// keptFor adds segment.ms: only whole segments are deleted, by the age of their last record.
func keptFor(settings map[string]string) (time.Duration, error) {
	const longest = math.MaxInt64 / int64(time.Millisecond)
	ms, err := strconv.ParseInt(settings["retention.ms"], 10, 64)
	segment, unsaid := strconv.ParseInt(settings["segment.ms"], 10, 64)
	if unsaid != nil {
		segment = defaultSegment.Milliseconds()
	}
	switch {
	case !strings.Contains(settings["cleanup.policy"], "delete"):
		return -1, nil
	case err != nil:
		return 0, errors.New("the broker does not say retention.ms")
	case ms < 0, segment < 0, ms > longest-segment:
		return -1, nil
	}
	return time.Duration(ms+segment) * time.Millisecond, nil
}

func (s *source) Lag(ctx context.Context) (lag int64, err error) {
	if err := s.client.Ping(ctx); err != nil {
		s.unreachable.Store(&err)
		return 0, err
	}
	s.unreachable.Store(nil)
	admin := kadm.NewClient(s.client)
	commits, err := admin.FetchOffsets(ctx, s.Group)
	if errors.Is(err, kerr.GroupIDNotFound) { // before its first member has joined
		err = nil
	}
	starts, startsErr := admin.ListStartOffsets(ctx, s.Topic)
	ends, endsErr := admin.ListCommittedOffsets(ctx, s.Topic)
	if err = cmp.Or(err, startsErr, endsErr, starts.Error(), ends.Error()); err != nil {
		return 0, fmt.Errorf("asking for the lag: %w", err)
	}
	for id, end := range ends[s.Topic] {
		lag += max(0, end.Offset-max(starts[s.Topic][id].Offset, commits[s.Topic][id].At))
	}
	return lag, nil
}
