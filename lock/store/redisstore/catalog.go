package redisstore

import (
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
	// maxListedSize is the size in bytes of the largest record that is read in a group of perRead.
	maxListedSize = 64 << 10
	// perScan is the COUNT argument for SCAN.
	perScan = 1000
)

// List implements lock.Catalog. Filters for running, waiting and inbox events and for
// expired leases use indexes. Other filters scan every key in the database, so they suit
// operators' queries but not background loops. The pages of one [lock.Filter.Listing] share a
// scan. The records omit Response.Body and the contents of Request.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	var records []lock.Record
	for f.Newest || len(records) < limit {
		c, err := s.candidates(ctx, &f, after)
		if err != nil {
			return nil, err
		}
		for chunk := range slices.Chunk(c.keys, perRead) {
			keys := make([]lock.Key, len(chunk))
			for i, at := range chunk {
				keys[i] = lock.Key{Namespace: f.Namespace, Scope: at.Scope, Digest: at.Digest}
			}
			found, err := s.readWithoutBodies(ctx, keys)
			if err != nil {
				return nil, err
			}
			for i := range found {
				hasRoom := f.Newest || len(records) < limit
				if found[i].Exists() && f.Matches(&found[i]) && hasRoom {
					records = append(records, found[i])
				}
			}
			switch {
			case f.Newest && len(records) > 2*limit:
				records = storekit.Newest(records, limit)
			case !f.Newest && len(records) == limit:
				return records, nil
			}
		}
		if !c.more {
			break
		}
		after = c.keys[len(c.keys)-1]
	}
	if f.Newest {
		records = storekit.Newest(records, limit)
	}
	return records, nil
}

// readWithoutBodies is like [lock.ReadWithoutBodies], but reads all small records in one round trip.
func (s *Store) readWithoutBodies(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	records, omitted, err := s.readUpTo(ctx, keys, maxListedSize)
	if err != nil {
		return nil, err
	}
	var largeKeys []lock.Key
	for i := range keys {
		if omitted[i] {
			largeKeys = append(largeKeys, keys[i])
		}
	}
	large, err := lock.ReadWithoutBodies(ctx, s, largeKeys)
	if err != nil {
		return nil, err
	}
	for i := range records {
		if omitted[i] {
			records[i], large = large[0], large[1:]
		} else {
			records[i] = records[i].WithoutBodies()
		}
		if records[i].Request != nil {
			records[i].Request = []byte{0} // as lock.Catalog specifies
		}
	}
	return records, nil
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

// scan calls each for every key in the namespace. Keys may be repeated.
func (s *Store) scan(ctx context.Context, namespace string, each func(string)) error {
	return s.reading(ctx, "list", func(client redis.UniversalClient) error {
		var mu sync.Mutex // serializes calls to each, because cluster nodes are scanned concurrently
		node := func(ctx context.Context, c *redis.Client) error {
			for cursor := uint64(0); ; {
				keys, next, err := c.Scan(ctx, cursor, s.pattern(namespace), perScan).Result()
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
