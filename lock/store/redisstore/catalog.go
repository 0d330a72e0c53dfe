package redisstore

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"sync"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

const (
	// perRead is how many records are read at a time.
	perRead = 64
	// perScan is the COUNT argument for SCAN.
	perScan = 1000
	// maxKeys is the maximum number of candidate keys that List reads from one scan, which
	// bounds its memory use. If List needs more keys, it scans again.
	maxKeys = 20000
)

// List implements lock.Catalog. Filters for running, waiting and inbox events and for
// expired leases use indexes. Other filters scan every key in the database, so they suit
// operators' queries but not background loops. The records omit Response.Body and the contents
// of Request.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	var records []lock.Record
	for f.Newest || len(records) < limit {
		keys, all, err := s.keys(ctx, &f, after)
		if err != nil {
			return nil, err
		}
		for chunk := range slices.Chunk(keys, perRead) {
			found, err := s.Read(ctx, chunk)
			if err != nil {
				return nil, err
			}
			for i := range found {
				hasRoom := f.Newest || len(records) < limit
				if found[i].Exists() && f.Matches(&found[i]) && hasRoom {
					records = append(records, withoutBodies(found[i]))
				}
			}
			switch {
			case f.Newest && len(records) > 2*limit:
				records = storekit.Newest(records, limit)
			case !f.Newest && len(records) == limit:
				return records, nil
			}
		}
		if all {
			break
		}
		last := keys[len(keys)-1]
		after = lock.Cursor{Scope: last.Scope, Digest: last.Digest}
	}
	if f.Newest {
		records = storekit.Newest(records, limit)
	}
	return records, nil
}

// withoutBodies returns r as it is listed. It copies the remaining slices, because they share
// their memory with the bodies.
func withoutBodies(r lock.Record) lock.Record {
	r.Request = bytes.Clone(r.Request[:min(len(r.Request), 1)])
	r.Response.Body = nil
	r.Response.Header = bytes.Clone(r.Response.Header)
	r.Detail.Private = bytes.Clone(r.Detail.Private)
	r.Value = bytes.Clone(r.Value)
	return r
}

// keys returns up to maxKeys sorted keys after the cursor that may match f. all reports
// whether the list is complete.
func (s *Store) keys(ctx context.Context, f *lock.Filter, after lock.Cursor) (keys []lock.Key, all bool, err error) {
	start := lock.Key{Namespace: f.Namespace, Scope: after.Scope, Digest: after.Digest}
	all = true
	take := func(text string) {
		k, ok := s.parseKey(text)
		if !ok || k.Namespace != f.Namespace {
			return
		}
		otherScope := f.Scope != "" && k.Scope != f.Scope
		alreadyListed := after != (lock.Cursor{}) && storekit.CompareKeys(k, start) <= 0
		if otherScope || alreadyListed {
			return
		}
		keys = append(keys, k)
		if len(keys) >= 2*maxKeys {
			keys, all = firstKeys(keys), false
		}
	}
	switch {
	case f.State == lock.StateAccepted, f.State == lock.StateDead:
		err = s.inboxKeys(ctx, f, take)
	case f.LeaseExpired, f.State == lock.StateRunning, f.State.Waiting():
		err = s.indexed(ctx, f, take)
	default:
		err = s.scan(ctx, f.Namespace, f.State, take)
	}
	if err != nil {
		return nil, false, err
	}
	slices.SortFunc(keys, storekit.CompareKeys)
	keys = slices.Compact(keys)
	if len(keys) > maxKeys {
		keys, all = keys[:maxKeys], false
	}
	return keys, all, nil
}

// firstKeys sorts and deduplicates keys, and returns at most maxKeys of them.
func firstKeys(keys []lock.Key) []lock.Key {
	slices.SortFunc(keys, storekit.CompareKeys)
	keys = slices.Compact(keys)
	return keys[:min(len(keys), maxKeys)]
}

// indexed passes the Redis keys of the claims that may match f to the callback each. It
// reads them from the index of unknown and released claims if f selects one of those states,
// and from the index of running claims otherwise.
func (s *Store) indexed(ctx context.Context, f *lock.Filter, each func(string)) error {
	sets, err := inShards(ctx, s, "list", f.Namespace, func(p redis.Pipeliner, at shard) *redis.StringSliceCmd {
		switch f.State {
		case lock.StateUnknown:
			return p.ZRangeByScore(ctx, s.waitingKey(at), &redis.ZRangeBy{Min: "+inf", Max: "+inf"})
		case lock.StateReleased:
			return p.ZRange(ctx, s.waitingKey(at), 0, -1)
		default:
			return p.SMembers(ctx, s.runningKey(at))
		}
	})
	for _, set := range sets {
		for _, k := range set.Val() {
			each(k)
		}
	}
	return err
}

// scan calls each for every key in the namespace whose record has the given state. StateNone
// matches all states. Keys may be repeated.
func (s *Store) scan(ctx context.Context, namespace string, state lock.State, each func(string)) error {
	return s.reading(ctx, "list", func(client redis.UniversalClient) error {
		var mu sync.Mutex // serializes calls to each, because cluster nodes are scanned concurrently
		node := func(ctx context.Context, c *redis.Client) error {
			for cursor := uint64(0); ; {
				keys, next, err := c.Scan(ctx, cursor, s.pattern(namespace), perScan).Result()
				if err == nil && state != lock.StateNone {
					keys, err = inState(ctx, client, keys, state)
				}
				if err != nil {
					return err
				}
				mu.Lock()
				for _, k := range keys {
					each(k)
				}
				mu.Unlock()
				cursor = next
				if cursor == 0 {
					return nil
				}
			}
		}
		return eachPrimary(ctx, client, node)
	})
}

// inState returns the keys whose records have the given state.
func inState(ctx context.Context, client redis.UniversalClient, keys []string, state lock.State) (those []string, err error) {
	states, err := readStates(ctx, client, keys)
	for i := range states {
		if states[i] == int(state) {
			those = append(those, keys[i])
		}
	}
	return those, err
}

// Purge implements lock.Catalog. Redis deletes expired records itself, so Purge only removes
// their keys from the sorted sets that index released claims (see waitingKey).
func (s *Store) Purge(ctx context.Context, namespace string, _ int) (lock.PurgeResult, error) {
	now, err := s.Now(ctx)
	if err != nil {
		return lock.PurgeResult{}, err
	}
	_, err = inShards(ctx, s, "purge", namespace, func(p redis.Pipeliner, at shard) *redis.IntCmd {
		return p.ZRemRangeByScore(ctx, s.waitingKey(at), "-inf", strconv.FormatInt(now.UnixMilli(), 10))
	})
	return lock.PurgeResult{}, err
}
