// Package redissource consumes a Redis stream as a member of a group. It needs Redis 7.
//
// An entry stays pending until it is acknowledged. Its holder keeps its idle time short, and
// whoever finds one idle for longer than the lease takes it over.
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

// Driver returns the driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: open} }

// block is how long a read waits, and so a drain: the client does not end one with its context.
const block = 500 * time.Millisecond

type source struct {
	*config.RedisStream
	settings *config.Consumer
	client   redis.UniversalClient
	name     string // in the group
	keeper   *consume.Keeper
	report   func(error)

	// Receive's: where the search for abandoned entries stands, and when it last ended.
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
		warnings = append(warnings, "the stream has entries that are older than claims are kept: read again, they would run again; trim it, or raise retention")
	}
	// Not every user may ask these, and only a cluster has slots.
	if kind := client.Type(ctx, r.DeadLetter).Val(); kind != "" && kind != "none" && kind != "stream" {
		warnings = append(warnings, fmt.Sprintf("the key %s is no stream, and takes no dead letter: name another as dead_letter", r.DeadLetter))
	}
	if client.ClusterKeySlot(ctx, r.Stream).Val() != client.ClusterKeySlot(ctx, r.DeadLetter).Val() {
		warnings = append(warnings, fmt.Sprintf(`the dead letters are in another slot than the stream, so a failover may lose one whose entry is acknowledged: give dead_letter the stream's hash tag, as in "{%s}:dead"`, hashTag(r.Stream)))
	}
	return warnings, nil
}

// hashTag returns the part of a key that says its slot.
func hashTag(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, ok := strings.Cut(rest, "}"); ok && tag != "" {
		return tag
	}
	return key
}

// outlivesClaims reports whether the stream has an entry whose claim may be gone. A stream has
// no retention to ask for; an ID begins with its entry's time, unless the publisher chose it.
func outlivesClaims(ctx context.Context, client redis.UniversalClient, c *config.Consumer) (bool, error) {
	oldest, err := client.XRangeN(ctx, c.Redis.Stream, "-", "+", 1).Result()
	if len(oldest) == 0 {
		return false, err
	}
	digits, _, _ := strings.Cut(oldest[0].ID, "-")
	ms, err := strconv.ParseInt(digits, 10, 64)
	return err == nil && c.MaxBrokerRetention > 0 && time.Since(time.UnixMilli(ms)) > c.MaxBrokerRetention, nil
}

// pruneMembers removes the names that earlier processes left in the group. It is a script
// because removing one that has been handed an entry meanwhile would lose that entry.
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

// ensureGroup asks first: a Redis that is full refuses to make even a group that exists.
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

// groupIsGone ends the session, so that the next makes the group at the oldest entry, unless
// that would run entries again.
func (s *source) groupIsGone(ctx context.Context, cause error) error {
	switch old, err := outlivesClaims(ctx, s.client, s.settings); {
	case err != nil:
		return err
	case old:
		return fmt.Errorf("the group %s is gone, and a new one would run entries again that are older than claims are kept: make it with XGROUP CREATE and the ID after which it is to go on, or trim the stream", s.Group)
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
		err = s.groupIsGone(ctx, err)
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
		s.searched = time.Now() // new entries are read all the same
		return nil, err
	}
	s.cursor = cursor
	if cursor == firstID {
		s.searched = time.Now()
	}
	if len(deleted) > 0 {
		s.report(fmt.Errorf("%d entries, from %s on, were trimmed from the stream before they were acknowledged, and may never have run", len(deleted), deleted[0]))
	}
	return entries, nil
}

// setIdle counts as no delivery, for its JUSTID.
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
