package redislock

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
)

// dueKey is that of the sorted set of the keys of what is acknowledged in a scope. A score is
// the due time, in microseconds since 1970. apply.lua makes the same name.
func (s *Store) dueKey(at shard, scope string) string {
	return s.waitingKey(at) + "/due/" + escaped(scope)
}

// backlogKey is that of the hash that counts them, in fields "<state>:<scope>", and their
// bytes, as if these were in state 0.
func (s *Store) backlogKey(at shard) string { return s.waitingKey(at) + "/backlog" }

// shards are those whose indexes are written on this kind of server.
func (s *Store) shards(ctx context.Context, namespace string) ([]shard, error) {
	if err := s.probe(ctx, namespace); err != nil {
		return nil, err
	}
	if !s.slotted.Load() {
		return []shard{{namespace, anySlot}}, nil
	}
	all := make([]shard, anySlot)
	for slot := range all {
		all[slot] = shard{namespace, slot}
	}
	return all, nil
}

// probe finds a cluster behind one address, as Apply does, for a process that has not written.
// It asks by a script, since some such hosts let a plain command span slots.
func (s *Store) probe(ctx context.Context, namespace string) error {
	if s.slotted.Load() || s.probed.Load() {
		return nil
	}
	r := newRun(2, 0)
	r.add(s.absentKey(shard{namespace, anySlot}), s.absentKey(shard{namespace, 0}))
	r.replied = func(string) error { return nil }
	err := s.read(ctx, "probe", s.readScript, []run{r})
	if redis.HasErrorPrefix(err, codeCrossSlot) {
		s.slotted.Store(true)
		return nil
	}
	s.probed.Store(err == nil)
	return err
}

// inShards sends a command for each shard, in one pipeline, and returns them answered.
func inShards[C any](ctx context.Context, s *Store, doing, namespace string, send func(redis.Pipeliner, shard) C) (commands []C, err error) {
	shards, err := s.shards(ctx, namespace)
	if err != nil {
		return nil, err
	}
	err = s.reading(ctx, doing, func() error {
		p := s.client.Pipeline()
		commands = nil
		for _, at := range shards {
			commands = append(commands, send(p, at))
		}
		_, err := p.Exec(ctx)
		return err
	})
	return commands, err
}

// Due implements lock.Catalog.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	shards, err := s.shards(ctx, namespace)
	if err != nil {
		return nil, err
	}
	each, longest := limit, lock.MaxDueRequest
	if len(shards) > 1 { // digests spread evenly, so no slot has many of the first
		each, longest = min(limit, 8), 0
	}
	runs, found := make([]run, len(shards)), make([][]lock.Record, len(shards))
	for i, at := range shards {
		runs[i] = newRun(3, 3)
		runs[i].add(s.dueKey(at, scope), s.backlogKey(at), s.absentKey(at), escaped(scope), each, longest)
		runs[i].replied = func(reply string) (err error) {
			found[i], err = s.due(reply)
			return err
		}
	}
	if err := s.read(ctx, "due", s.dueScript, runs); err != nil {
		return nil, err
	}
	due := slices.Concat(found...)
	slices.SortStableFunc(due, func(a, b lock.Record) int { return cmp.Compare(a.Clock+a.Due, b.Clock+b.Due) })
	return due[:min(len(due), limit)], nil
}

// due reads what due.lua returned.
func (s *Store) due(reply string) (due []lock.Record, err error) {
	now, reply := moment(reply), reply[momentSize:]
	for len(reply) > momentSize {
		text, rest, _ := cutSized(reply[momentSize:])
		value, rest, whole := cutSized(rest)
		k, ok := s.parseKey(text)
		if !whole || !ok {
			return nil, errAnswer
		}
		r, _, err := decode(&k, value, now)
		if err != nil || r.Request == nil { // who reads it by its key hears what is wrong with it
			r = lock.Record{Key: k, Due: time.Duration(moment(reply)-now) * time.Microsecond, Clock: time.Duration(now) * time.Microsecond}
		}
		due, reply = append(due, r), rest
	}
	return due, nil
}

// Backlogs implements lock.Catalog. It reads counters, and no record.
func (s *Store) Backlogs(ctx context.Context, namespace string) (lock.Backlogs, error) {
	hashes, err := inShards(ctx, s, "backlog", namespace, func(p redis.Pipeliner, at shard) *redis.MapStringStringCmd {
		return p.HGetAll(ctx, s.backlogKey(at))
	})
	if err != nil {
		return nil, err
	}
	backlogs := lock.Backlogs{}
	for _, hash := range hashes {
		for field, value := range hash.Val() {
			number, scope, _ := strings.Cut(field, ":")
			state, noState := strconv.ParseInt(number, 10, 64)
			switch n, noCount := strconv.ParseInt(value, 10, 64); {
			case noState != nil, noCount != nil:
				return nil, failed("backlog", errAnswer)
			case state == 0:
				backlogs.Add(unescaped(scope), lock.StateNone, 0, n, 0)
			default:
				backlogs.Add(unescaped(scope), lock.StateOf(state), n, 0, 0)
			}
		}
	}
	for scope := range backlogs {
		due, err := s.Due(ctx, namespace, scope, 1)
		if err != nil {
			return nil, err
		}
		if len(due) > 0 {
			backlogs.Add(scope, lock.StateNone, 0, 0, -due[0].Due)
		}
	}
	return backlogs, nil
}

// acknowledged calls each with the keys of what may be in f's state, accepted or dead: of what
// is due at some time, or never.
func (s *Store) acknowledged(ctx context.Context, f *lock.Filter, each func(string)) error {
	backlogs, err := s.Backlogs(ctx, f.Namespace)
	if err != nil {
		return err
	}
	far := strconv.FormatInt(time.Now().Add(lock.Never/2).UnixMicro(), 10)
	for scope := range backlogs {
		by := &redis.ZRangeBy{Min: "-inf", Max: far, Count: perScan}
		if f.State == lock.StateDead {
			by.Min, by.Max = far, "+inf"
		}
		for more := f.Scope == "" || f.Scope == scope; more; by.Offset += perScan {
			sets, err := inShards(ctx, s, "list", f.Namespace, func(p redis.Pipeliner, at shard) *redis.StringSliceCmd {
				return p.ZRevRangeByScore(ctx, s.dueKey(at, scope), by) // workers take from the other end
			})
			if err != nil {
				return err
			}
			more = false
			for _, set := range sets {
				for _, k := range set.Val() {
					each(k)
				}
				more = more || len(set.Val()) == perScan
			}
		}
	}
	return nil
}
