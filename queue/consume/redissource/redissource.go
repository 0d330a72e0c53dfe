// Package redissource consumes a Redis stream as a member of a consumer group. It requires
// Redis 7.
//
// An entry stays pending until it is acknowledged. Its consumer regularly resets its idle
// time. If it is idle for longer than the lease, another consumer takes it over.
package redissource

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/config"
	"oncegate/lock/redislock"
	"oncegate/queue/consume"
)

// Driver returns the Redis Streams driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: open} }

// block is the timeout of a blocking read. It is short because the read cannot be canceled
// during a drain.
const block = 500 * time.Millisecond

type source struct {
	*config.RedisStream
	settings *config.Consumer
	client   redis.UniversalClient
	name     string // our consumer name in the group
	keeper   *consume.Keeper
	report   func(error)

	// The position of the search for abandoned entries, and when it last finished. Only
	// Receive uses them.
	cursor   string
	searched time.Time
}

const firstID = "0-0"

func connect(r *config.RedisStream) (redis.UniversalClient, error) {
	tls, err := r.TLS.Client()
	if err != nil {
		return nil, err
	}
	return redislock.NewClient(&redislock.Options{URL: r.URL, TLS: tls})
}

func check(ctx context.Context, c *config.Consumer) (warnings []string, err error) {
	client, err := connect(c.Redis)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	r := c.Redis
	old, err := outlivesClaims(ctx, client, c)
	if err != nil {
		return nil, err
	}
	if old {
		warnings = append(warnings, "the stream has entries older than the claim retention, which would run twice if "+
			"they were read again; trim the stream or raise retention")
	}
	// Ignore errors: the user may lack permission for these commands, and only clusters have
	// slots.
	if kind := client.Type(ctx, r.DeadLetter).Val(); kind != "" && kind != "none" && kind != "stream" {
		warnings = append(warnings, fmt.Sprintf("key %s is not a stream, so it cannot store dead letters; set dead_letter to another key", r.DeadLetter))
	}
	if client.ClusterKeySlot(ctx, r.Stream).Val() != client.ClusterKeySlot(ctx, r.DeadLetter).Val() {
		warnings = append(warnings, fmt.Sprintf(`the dead-letter stream is in a different cluster slot, so a failover can lose a dead letter; give dead_letter the stream's hash tag, as in "{%s}:dead"`, hashTag(r.Stream)))
	}
	return warnings, nil
}

// hashTag returns the part of a key that determines its cluster slot.
func hashTag(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, ok := strings.Cut(rest, "}"); ok && tag != "" {
		return tag
	}
	return key
}

// outlivesClaims reports whether the oldest entry is older than the claim retention. Streams
// have no retention setting, so it uses the timestamp in the entry's ID.
func outlivesClaims(ctx context.Context, client redis.UniversalClient, c *config.Consumer) (bool, error) {
	oldest, err := client.XRangeN(ctx, c.Redis.Stream, "-", "+", 1).Result()
	if len(oldest) == 0 {
		return false, err
	}
	digits, _, _ := strings.Cut(oldest[0].ID, "-")
	ms, err := strconv.ParseInt(digits, 10, 64)
	return err == nil && c.MaxBrokerRetention > 0 && time.Since(time.UnixMilli(ms)) > c.MaxBrokerRetention, nil
}

// pruneMembers removes idle consumers left by earlier processes. It is a script so that it
// is atomic: deleting a consumer that has just received an entry would lose that entry.
const pruneMembers = `
for _, fields in ipairs(redis.call('XINFO', 'CONSUMERS', KEYS[1], ARGV[1])) do
  local member = {}
  for i = 1, #fields, 2 do member[fields[i]] = fields[i + 1] end
  if member.pending == 0 and member.idle > 3600000 and member.name:find('^oncegate%-') then
    redis.call('XGROUP', 'DELCONSUMER', KEYS[1], ARGV[1], member.name)
  end
end
return 0`

func open(ctx context.Context, c *config.Consumer, report func(error)) (consume.Source, error) {
	client, err := connect(c.Redis)
	if err != nil {
		return nil, err
	}
	s := &source{RedisStream: c.Redis, settings: c, client: client, name: "oncegate-" + strings.ToLower(rand.Text()[:10]), report: report, cursor: firstID}
	if err := s.ensureGroup(ctx); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	report(client.Eval(ctx, pruneMembers, []string{s.Stream}, s.Group).Err())
	s.keeper = consume.NewKeeper(ctx, consume.KeeperOptions{
		Visibility: c.Visibility, Batch: 512, Senders: 1, Report: report,
		Ack: func(ctx context.Context, ids []string) error {
			return client.XAck(ctx, s.Stream, s.Group, ids...).Err()
		},
		Renew:   func(ctx context.Context, ids []string) error { return s.setIdle(ctx, ids, 0) },
		Release: func(ctx context.Context, ids []string) error { return s.setIdle(ctx, ids, time.Hour) },
	})
	return s, nil
}

// ensureGroup creates the group if it is missing. It checks first, because XGROUP CREATE
// fails at maxmemory even if the group exists.
func (s *source) ensureGroup(ctx context.Context) error {
	for _, group := range s.client.XInfoGroups(ctx, s.Stream).Val() {
		if group.Name == s.Group {
			return nil
		}
	}
	if err := s.client.XGroupCreateMkStream(ctx, s.Stream, s.Group, firstID).Err(); !redis.HasErrorPrefix(err, "BUSYGROUP") {
		return err
	}
	return nil
}

// handleMissingGroup returns the error for a consumer group that no longer exists. Normally
// this is ErrSessionOver, so that the consumer reconnects and recreates the group at the
// oldest entry. If some entries are older than the claim retention, that could run them
// twice, so the error asks the operator to act instead.
func (s *source) handleMissingGroup(ctx context.Context, cause error) error {
	switch old, err := outlivesClaims(ctx, s.client, s.settings); {
	case err != nil:
		return err
	case old:
		return fmt.Errorf("consumer group %s no longer exists, and recreating it would rerun entries whose claims have expired; "+
			"run XGROUP CREATE with the ID of the last processed entry, or trim the stream", s.Group)
	}
	return fmt.Errorf("%w: %w", consume.ErrSessionOver, cause)
}

func (s *source) Limits() consume.Limits {
	return consume.Limits{Window: 64 + consume.Stages*s.settings.Concurrency, Batch: 32, Receivers: 1}
}

func (s *source) Receive(ctx context.Context, n int) (messages []*consume.Message, err error) {
	read, deliveries := s.readNew, 1
	if time.Since(s.searched) >= time.Second {
		read, deliveries = s.readAbandoned, 2
	}
	entries, err := read(ctx, int64(n))
	if redis.HasErrorPrefix(err, "NOGROUP") {
		err = s.handleMissingGroup(ctx, err)
	}
	for _, entry := range entries {
		if s.keeper.Hold(entry.ID) {
			messages = append(messages, s.message(entry, deliveries))
		}
	}
	return messages, err
}

func (s *source) readNew(ctx context.Context, n int64) ([]redis.XMessage, error) {
	streams, err := s.client.XReadGroup(ctx, &redis.XReadGroupArgs{
		Group: s.Group, Consumer: s.name, Streams: []string{s.Stream, ">"}, Count: n, Block: block,
	}).Result()
	switch {
	case errors.Is(err, redis.Nil):
		return nil, nil
	case err != nil || len(streams) == 0:
		return nil, err
	}
	return streams[0].Messages, nil
}

func (s *source) readAbandoned(ctx context.Context, n int64) ([]redis.XMessage, error) {
	entries, cursor, deleted, err := s.client.XAutoClaimWithDeleted(ctx, &redis.XAutoClaimArgs{
		Stream: s.Stream, Group: s.Group, Consumer: s.name, MinIdle: s.settings.Visibility, Start: s.cursor, Count: n,
	}).Result()
	if err != nil {
		s.searched = time.Now() // do not let this error block new entries
		return nil, err
	}
	s.cursor = cursor
	if cursor == firstID {
		s.searched = time.Now()
	}
	if len(deleted) > 0 {
		s.report(fmt.Errorf("%d entries, starting at %s, were trimmed from the stream before they were acknowledged, and may never have run", len(deleted), deleted[0]))
	}
	return entries, nil
}

// setIdle sets the idle time of entries. JUSTID prevents this from counting as a delivery.
func (s *source) setIdle(ctx context.Context, ids []string, idle time.Duration) error {
	command := []any{"xclaim", s.Stream, s.Group, s.name, 0}
	for _, id := range ids {
		command = append(command, id)
	}
	return s.client.Do(ctx, append(command, "idle", idle.Milliseconds(), "justid")...).Err()
}

func (s *source) Lag(ctx context.Context) (int64, error) {
	groups, err := s.client.XInfoGroups(ctx, s.Stream).Result()
	for _, group := range groups {
		if group.Name == s.Group && group.Lag >= 0 {
			return group.Lag + group.Pending, nil
		}
	}
	return -1, err
}

func (s *source) Close(ctx context.Context) error {
	return errors.Join(s.keeper.Close(ctx), s.client.Close())
}
