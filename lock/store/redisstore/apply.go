package redisstore

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
)

// changesPerCall limits the size of one script call, because a script blocks all other
// clients.
const changesPerCall = 256

var (
	errBadReply = fmt.Errorf("unexpected reply from the server: %w", lock.ErrUnusable)
	errFull     = fmt.Errorf("redis: apply: %w: the server has reached its maxmemory limit", lock.ErrUnavailable)
)

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	results := make([]lock.Result, len(batch))
	slotted := s.slotted.Load()
	var calls []scriptCall
	for at, indexes := range byShard(batch, slotted) {
		for indexes := range slices.Chunk(indexes, changesPerCall) {
			c, err := s.applyCall(at, batch, indexes)
			if err != nil {
				return nil, err
			}
			c.onReply = func(now int64, reply []string) error { return parseApplyReply(now, reply, batch, indexes, results) }
			calls = append(calls, c)
		}
	}
	err := s.write(ctx, "apply", s.applyScript, calls)
	if err == nil {
		return results, nil
	}
	if !slotted && redis.HasErrorPrefix(err, codeCrossSlot) { // a cluster behind one address
		s.slotted.Store(true)
		return s.Apply(ctx, batch)
	}
	return nil, err
}

// byShard splits a batch into groups of changes that can share one script call, and returns
// their positions in the batch. It groups by namespace and, if slotted is true, also by
// Redis Cluster slot.
func byShard(batch []lock.Change, slotted bool) map[shard][]int {
	indexes := map[shard][]int{}
	for i := range batch {
		at := shard{batch[i].Next.Namespace, anySlot}
		if slotted {
			at.slot = int(batch[i].Next.Digest[0])
		}
		indexes[at] = append(indexes[at], i)
	}
	return indexes
}

// applyCall builds the call of apply.lua for the changes at the given indexes.
func (s *Store) applyCall(at shard, batch []lock.Change, indexes []int) (scriptCall, error) {
	call := scriptCall{
		keys: []any{s.runningKey(at), s.waitingKey(at)},
		args: []any{s.options.Replicas > 0, lock.Format},
	}
	for _, i := range indexes {
		c := &batch[i]
		value, ages := encodeChange(c)
		// Redis would close the connection on an oversized value, which looks like an
		// outage.
		if limit := s.bulk.Load(); limit > 0 && int64(stampSize+len(value)) > limit {
			return scriptCall{}, fmt.Errorf("redis: apply: the record has %d bytes, but proto-max-bulk-len is %d: %w", len(value), limit, lock.ErrTooLarge)
		}
		var expect, lifetime, due string
		if c.Expect != lock.None {
			expect = string(c.Expect[:])
		}
		if c.Next.Acknowledged() { // inbox events never expire
			due = strconv.FormatInt(c.Next.Schedule.Due.Microseconds(), 10)
		} else if c.Next.Expires() {
			lifetime = strconv.FormatInt(ttl(&c.Next), 10)
		}
		call.keys = append(call.keys, s.key(&c.Next.Key))
		call.args = append(call.args, expect, value, c.Seen, c.Drains, lifetime, due, ages)
	}
	if at.slot != anySlot {
		call.keys = append(call.keys, s.absentKey(at))
	}
	return call, nil
}

// parseApplyReply decodes the reply of apply.lua into results.
func parseApplyReply(now int64, reply []string, batch []lock.Change, indexes []int, results []lock.Result) error {
	if len(reply) != 2*len(indexes) {
		return errBadReply
	}
	for n, i := range indexes {
		switch outcome, data := reply[2*n], reply[2*n+1]; {
		case outcome == "applied" && len(data) == stampSize:
			results[i] = lock.Result{Current: parseStamp(data).Applied(&batch[i])}
		case outcome == "rejected":
			current, _, err := decode(&batch[i].Next.Key, data, now)
			if err != nil {
				return err
			}
			results[i] = lock.Result{Current: current}
		case outcome == "full":
			results[i] = lock.Result{Err: errFull}
		default:
			return errBadReply
		}
	}
	return nil
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	records, _, err := s.readUpTo(ctx, keys, 0)
	return records, err
}

// readUpTo is like Read, but omits the records that have more than maxSize bytes, unless that is 0.
// Both results have one element per key.
func (s *Store) readUpTo(ctx context.Context, keys []lock.Key, maxSize int) (records []lock.Record, omitted []bool, _ error) {
	if len(keys) == 0 {
		return nil, nil, nil
	}
	records = make([]lock.Record, len(keys))
	omitted = make([]bool, len(keys))
	calls := make([]scriptCall, len(keys))
	for i := range keys {
		calls[i].keys = []any{s.key(&keys[i])}
		if maxSize > 0 {
			calls[i].args = []any{maxSize}
		}
		calls[i].onReply = func(now int64, reply []string) (err error) {
			omitted[i] = maxSize > 0 && len(reply) == 0
			if omitted[i] {
				return nil
			}
			if len(reply) != 1 {
				return errBadReply
			}
			var expired bool
			records[i], expired, err = decode(&keys[i], reply[0], now)
			if expired {
				records[i] = lock.Record{}
			}
			return err
		}
	}
	if err := s.read(ctx, "read", s.readScript, calls); err != nil {
		return nil, nil, err
	}
	return records, omitted, nil
}
