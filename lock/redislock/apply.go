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

// perRun bounds the changes of one run, during which the server serves nobody else.
const perRun = 256

var (
	errAnswer = fmt.Errorf("the server's answer has another form than the script's: %w", lock.ErrUnfit)
	errFull   = fmt.Errorf("redis: apply: %w: it uses more than its maxmemory", lock.ErrUnavailable)
)

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	results := make([]lock.Result, len(batch))
	slotted := s.slotted.Load()
	var runs []run
	for at, places := range byShard(batch, slotted) {
		for places := range slices.Chunk(places, perRun) {
			r, err := s.changes(at, batch, places)
			if err != nil {
				return nil, err
			}
			r.replied = func(reply string) error { return changed(reply, batch, places, results) }
			runs = append(runs, r)
		}
	}
	err := s.write(ctx, "apply", s.applyScript, runs)
	if err == nil {
		return results, nil
	}
	if !slotted && redis.HasErrorPrefix(err, codeCrossSlot) { // a cluster behind one address
		s.slotted.Store(true)
		return s.Apply(ctx, batch)
	}
	return nil, err
}

// byShard returns the places of a batch that may share a run.
func byShard(batch []lock.Change, slotted bool) map[shard][]int {
	places := map[shard][]int{}
	for i := range batch {
		at := shard{batch[i].Next.Namespace, anySlot}
		if slotted {
			at.slot = int(batch[i].Next.Digest[0])
		}
		places[at] = append(places[at], i)
	}
	return places
}

// changes is the run of apply.lua for some places of a batch.
func (s *Store) changes(at shard, batch []lock.Change, places []int) (run, error) {
	var absent []any
	if at.slot != anySlot {
		absent = []any{s.absentKey(at)}
	}
	r := newRun(2+len(places)+len(absent), 5+3*len(places))
	r.add(s.runningKey(at), s.waitingKey(at))
	size := 0
	for _, i := range places {
		r.add(s.key(&batch[i].Next.Key))
		size += batch[i].Size()
	}
	r.add(absent...)
	r.add(s.options.Replicas > 0, int(lock.LastRole), int(lock.LastState), int(lock.KnownMarks), draining(batch, places))
	values := make([]byte, 0, size/2) // Size is generous
	for _, i := range places {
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
		// A server that is sent more ends the connection before it is read to its end.
		if most := s.bulk.Load(); most > 0 && int64(stampSize+len(value)) > most {
			return run{}, fmt.Errorf("redis: apply: %d bytes, and proto-max-bulk-len is %d: %w", len(value), most, lock.ErrTooLarge)
		}
		r.add(expect, value, lifetime)
		values = value[len(value):]
	}
	return r, nil
}

// draining tells apply.lua which changes drain the inbox.
func draining(batch []lock.Change, places []int) (flags []byte) {
	for n, i := range places {
		if batch[i].Drains {
			flags = append(append(flags, make([]byte, n-len(flags))...), 1)
		}
	}
	return flags
}

// changed reads what apply.lua returned.
func changed(reply string, batch []lock.Change, places []int, results []lock.Result) (err error) {
	now, reply := moment(reply), reply[momentSize:]
	for _, i := range places {
		c, r := &batch[i], &results[i].Standing
		results[i] = (lock.Result{})
		switch { // the run may have been made before
		case len(reply) > 0 && reply[0] == 'F':
			results[i].Err, reply = errFull, reply[1:]
		case len(reply) > 0 && reply[0] == 'B':
			*r, reply = timestamps.Moments{}.Applied(c), reply[1:]
		case len(reply) > stampSize && reply[0] == 'C':
			*r, reply = stamp(reply[1:]).Applied(c), reply[1+stampSize:]
		case len(reply) > 4 && reply[0] == 'R':
			value, rest, ok := cutSized(reply[1:])
			if !ok {
				return errAnswer
			}
			if *r, _, err = decode(&c.Next.Key, value, now); err != nil {
				return err
			}
			reply = rest
		default:
			return errAnswer
		}
	}
	return nil
}

// cutSized cuts off a string that has its length in front.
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
	runs := make([]run, len(keys))
	for i := range keys {
		runs[i] = newRun(1, 0)
		runs[i].add(s.key(&keys[i]))
		runs[i].replied = func(reply string) (err error) {
			var over bool
			records[i], over, err = decode(&keys[i], reply[momentSize:], moment(reply))
			if over {
				records[i] = lock.Record{}
			}
			return err
		}
	}
	if err := s.read(ctx, "read", s.readScript, runs); err != nil {
		return nil, err
	}
	return records, nil
}
