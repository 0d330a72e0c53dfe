package redislock

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
	"oncegate/lock/internal/timestamps"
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
			r, err := s.applyCall(at, batch, indexes)
			if err != nil {
				return nil, err
			}
			r.onReply = func(reply string) error { return parseApplyReply(reply, batch, indexes, results) }
			calls = append(calls, r)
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
	var absent []any
	if at.slot != anySlot {
		absent = []any{s.absentKey(at)}
	}
	r := newCall(2+len(indexes)+len(absent), 5+3*len(indexes))
	r.add(s.runningKey(at), s.waitingKey(at))
	size := 0
	for _, i := range indexes {
		r.add(s.key(&batch[i].Next.Key))
		size += batch[i].Size()
	}
	r.add(absent...)
	r.add(s.options.Replicas > 0, int(lock.LastRole), int(lock.LastState), int(lock.KnownMarks), drainFlags(batch, indexes))
	values := make([]byte, 0, size/2) // Size overestimates
	for _, i := range indexes {
		c := &batch[i]
		expect, lifetime := any(""), any("")
		switch {
		case c.Expect == lock.None:
		case c.Seen:
			expect = append(c.Expect[:], 1)
		default:
			expect = c.Expect[:]
		}
		if c.Next.Acknowledged() {
			lifetime = c.Next.Due.Microseconds()
		} else if c.Next.Expires() {
			lifetime = ttl(&c.Next)
		}
		value := appendValue(values, &c.Next)
		// Redis would close the connection on an oversized value, which looks like an
		// outage.
		if limit := s.bulk.Load(); limit > 0 && int64(stampSize+len(value)) > limit {
			return scriptCall{}, fmt.Errorf("redis: apply: the record has %d bytes, but proto-max-bulk-len is %d: %w", len(value), limit, lock.ErrTooLarge)
		}
		r.add(expect, value, lifetime)
		values = value[len(value):]
	}
	return r, nil
}

// drainFlags encodes Change.Drains for apply.lua, as one byte per change without trailing
// zeros.
func drainFlags(batch []lock.Change, indexes []int) (flags []byte) {
	for n, i := range indexes {
		if batch[i].Drains {
			flags = append(append(flags, make([]byte, n-len(flags))...), 1)
		}
	}
	return flags
}

// parseApplyReply decodes the reply of apply.lua into results.
func parseApplyReply(reply string, batch []lock.Change, indexes []int, results []lock.Result) (err error) {
	now, reply := parseMicros(reply), reply[timeSize:]
	for _, i := range indexes {
		c, r := &batch[i], &results[i].Current
		results[i] = lock.Result{} // clear the result of an earlier try
		switch {
		case len(reply) > 0 && reply[0] == 'F':
			results[i].Err, reply = errFull, reply[1:]
		case len(reply) > 0 && reply[0] == 'B':
			*r, reply = timestamps.Moments{}.Applied(c), reply[1:]
		case len(reply) > stampSize && reply[0] == 'C':
			*r, reply = parseStamp(reply[1:]).Applied(c), reply[1+stampSize:]
		case len(reply) > 4 && reply[0] == 'R':
			value, rest, ok := cutSized(reply[1:])
			if !ok {
				return errBadReply
			}
			if *r, _, err = decode(&c.Next.Key, value, now); err != nil {
				return err
			}
			reply = rest
		default:
			return errBadReply
		}
	}
	return nil
}

// cutSized splits a length-prefixed string from the start of s.
func cutSized(s string) (sized, rest string, ok bool) {
	if len(s) < 4 {
		return "", "", false
	}
	n := binary.LittleEndian.Uint32([]byte(s[:4]))
	s = s[4:]
	if uint64(n) > uint64(len(s)) {
		return "", "", false
	}
	return s[:n], s[n:], true
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	records := make([]lock.Record, len(keys))
	calls := make([]scriptCall, len(keys))
	for i := range keys {
		calls[i] = newCall(1, 0)
		calls[i].add(s.key(&keys[i]))
		calls[i].onReply = func(reply string) (err error) {
			var expired bool
			records[i], expired, err = decode(&keys[i], reply[timeSize:], parseMicros(reply))
			if expired {
				records[i] = lock.Record{}
			}
			return err
		}
	}
	if err := s.read(ctx, "read", s.readScript, calls); err != nil {
		return nil, err
	}
	return records, nil
}
