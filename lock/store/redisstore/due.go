package redisstore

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

// dueKey returns the key of the sorted set that indexes a scope's inbox events. Scores are
// due times in Unix microseconds. apply.lua builds the same key.
func (s *Store) dueKey(at shard, scope string) string {
	return s.waitingKey(at) + "/due/" + escaped(scope)
}

// backlogKey returns the key of the hash that counts inbox events. The field
// "<state>:<scope>" is a number of events, and "0:<scope>" is their total size in bytes.
func (s *Store) backlogKey(at shard) string { return s.waitingKey(at) + "/backlog" }

// shards returns the groups into which a namespace's indexes are split. A cluster has 256,
// one for each hash tag in the keys. A single server has one.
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

// probe sets s.slotted if the server is really a cluster behind a single address. Apply also
// detects such a cluster, but this process may not have written anything yet.
//
// probe runs a script with keys from two slots and looks for a CROSSSLOT error. It cannot
// use a plain command, because some hosted clusters allow those to span slots.
func (s *Store) probe(ctx context.Context, namespace string) error {
	if s.slotted.Load() || s.probed.Load() {
		return nil
	}
	c := scriptCall{
		keys:    []any{s.absentKey(shard{namespace, anySlot}), s.absentKey(shard{namespace, 0})},
		onReply: func(int64, []string) error { return nil },
	}
	err := s.read(ctx, "probe", s.readScript, []scriptCall{c})
	if redis.HasErrorPrefix(err, codeCrossSlot) {
		s.slotted.Store(true)
		return nil
	}
	s.probed.Store(err == nil)
	return err
}

// inShards sends one command per shard in a pipeline and returns the completed commands.
func inShards[C any](ctx context.Context, s *Store, op, namespace string, send func(redis.Pipeliner, shard) C) (commands []C, err error) {
	shards, err := s.shards(ctx, namespace)
	if err != nil {
		return nil, err
	}
	err = s.reading(ctx, op, func(client redis.UniversalClient) error {
		p := client.Pipeline()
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
	if len(shards) > 1 { // digests are evenly distributed, so a few events from each slot are enough
		each, longest = min(limit, 8), 0
	}
	calls, found := make([]scriptCall, len(shards)), make([][]lock.Record, len(shards))
	for i, at := range shards {
		calls[i].keys = []any{s.dueKey(at, scope), s.backlogKey(at), s.absentKey(at)}
		calls[i].args = []any{escaped(scope), each, longest, lock.Format}
		calls[i].onReply = func(now int64, reply []string) (err error) {
			found[i], err = s.parseDueReply(now, reply)
			return err
		}
	}
	if err := s.read(ctx, "due", s.dueScript, calls); err != nil {
		return nil, err
	}
	due := slices.Concat(found...)
	slices.SortStableFunc(due, func(a, b lock.Record) int { return cmp.Compare(a.Clock+a.Schedule.Due, b.Clock+b.Schedule.Due) })
	return due[:min(len(due), limit)], nil
}

// parseDueReply decodes the reply of due.lua.
func (s *Store) parseDueReply(now int64, reply []string) (due []lock.Record, err error) {
	if len(reply)%3 != 0 {
		return nil, errBadReply
	}
	for event := range slices.Chunk(reply, 3) {
		dueAt, err := strconv.ParseFloat(event[0], 64)
		k, ok := s.parseKey(event[1])
		if err != nil || !ok {
			return nil, errBadReply
		}
		r, _, err := decode(&k, event[2], now)
		// If the record is corrupt, or the reply omits its stored request, return only its
		// key and due time. The caller then reads the full record, which reports any
		// decoding error.
		if err != nil || r.Request == nil {
			r = lock.Record{Key: k}
			r.Schedule.Due = time.Duration(int64(dueAt)-now) * time.Microsecond
			r.Clock = time.Duration(now) * time.Microsecond
		}
		due = append(due, r)
	}
	return due, nil
}

// Backlogs implements lock.Catalog. It uses counters instead of scanning the records.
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
				return nil, wrapError("backlog", errBadReply)
			case state == 0:
				backlogs.Add(unescaped(scope), lock.StateNone, 0, n, 0)
			default:
				backlogs.Add(unescaped(scope), lock.State(state), n, 0, 0)
			}
		}
	}
	for scope, b := range backlogs {
		if b.Dead > 0 && b.Events == b.Dead {
			continue // dead letters are never due, and Due runs a script in each of a cluster's shards
		}
		due, err := s.Due(ctx, namespace, scope, 1)
		if err != nil {
			return nil, err
		}
		if len(due) > 0 {
			backlogs.Add(scope, lock.StateNone, 0, 0, -due[0].Schedule.Due)
		}
	}
	return backlogs, nil
}

// inboxKeys calls each for the keys that may match f.State, which is accepted or dead. Dead
// letters are recognized by a due time in the far future.
func (s *Store) inboxKeys(ctx context.Context, f *lock.Filter, each func(string)) error {
	backlogs, err := s.Backlogs(ctx, f.Namespace)
	if err != nil {
		return err
	}
	far := strconv.FormatInt(time.Now().Add(lock.Never/2).UnixMicro(), 10)
	for scope := range backlogs {
		by := &redis.ZRangeBy{Min: "-inf", Max: far, Count: perScan}
		if f.State == lock.StateDead {
			by.Min = far
			by.Max = "+inf"
		}
		for more := f.Scope == "" || f.Scope == scope; more; by.Offset += perScan {
			sets, err := inShards(ctx, s, "list", f.Namespace, func(p redis.Pipeliner, at shard) *redis.StringSliceCmd {
				return p.ZRevRangeByScore(ctx, s.dueKey(at, scope), by) // in reverse, so that workers removing events do not shift the offsets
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
