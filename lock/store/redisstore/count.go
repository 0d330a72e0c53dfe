package redisstore

import (
	"context"
	"errors"
	"sync"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
)

// maxSeen limits how many keys Count remembers in order to recognize a key that SCAN returns
// twice.
const maxSeen = 1 << 16

// Count implements lock.Catalog by scanning all keys in the database. SCAN can repeat keys
// while Redis resizes its hash table, so counts above 65,536 may be slightly too high.
// Counts.Expired is always zero, because Redis deletes expired records itself.
func (s *Store) Count(ctx context.Context, namespace string) (lock.Counts, error) {
	counts := lock.Counts{Claims: map[lock.ScopeState]int{}}
	seen := map[lock.Key]bool{}
	err := s.pages(ctx, namespace, func(page []string) error {
		var keys []lock.Key
		for _, text := range page {
			k, ok := s.parseKey(text)
			if !ok || k.Namespace != namespace || seen[k] {
				continue
			}
			if len(seen) < maxSeen {
				seen[k] = true
			}
			keys = append(keys, k)
		}
		return s.countStates(ctx, keys, &counts)
	})
	if err != nil {
		return lock.Counts{}, err
	}
	return counts, nil
}

// pages calls each for every page of keys in the namespace. Unlike scan, it lets other reads
// run between pages.
func (s *Store) pages(ctx context.Context, namespace string, each func([]string) error) error {
	var mu sync.Mutex // serializes calls to each, because cluster nodes are scanned concurrently
	node := func(ctx context.Context, c *redis.Client) error {
		for cursor := uint64(0); ; {
			var page []string
			err := s.reading(ctx, "count", func(redis.UniversalClient) (err error) {
				page, cursor, err = c.Scan(ctx, cursor, s.pattern(namespace), perScan).Result()
				return err
			})
			if err != nil {
				return err
			}
			mu.Lock()
			err = each(page)
			mu.Unlock()
			if err != nil || cursor == 0 {
				return err
			}
		}
	}
	// A cursor is valid only on its server, so every page comes from the same client.
	err := s.withClient(func(client redis.UniversalClient) error { return eachPrimary(ctx, client, node) })
	if err == nil || errors.Is(err, lock.ErrUnavailable) || errors.Is(err, lock.ErrUnusable) {
		return err
	}
	return wrapError("count", err) // the cluster's nodes could not be listed
}

// countStates adds the records with the given keys to counts.
func (s *Store) countStates(ctx context.Context, keys []lock.Key, counts *lock.Counts) error {
	texts := make([]string, len(keys))
	for i := range keys {
		texts[i] = s.key(&keys[i])
	}
	var states []int
	err := s.reading(ctx, "count", func(client redis.UniversalClient) (err error) {
		states, err = readStates(ctx, client, texts)
		return err
	})
	if err != nil {
		return err
	}
	for i, state := range states {
		if state != stateMissing {
			counts.Add(lock.ScopeState{Scope: keys[i].Scope, State: lock.State(state)}, 1, 0)
		}
	}
	return nil
}

// stateMissing means that a record no longer exists.
const stateMissing = -1

// readStates returns the state of the record at each Redis key. A value in an unknown format is
// reported as StateNewer.
func readStates(ctx context.Context, client redis.UniversalClient, keys []string) ([]int, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	p := client.Pipeline()
	requested := make([]*redis.StringCmd, len(keys))
	for i, k := range keys {
		requested[i] = p.GetRange(ctx, k, 0, int64(atState))
	}
	if _, err := p.Exec(ctx); err != nil {
		return nil, err
	}
	states := make([]int, len(keys))
	for i, one := range requested {
		switch head := one.Val(); {
		case head == "":
			states[i] = stateMissing
		case head[0] != format || len(head) <= atState:
			states[i] = int(lock.StateNewer)
		default:
			states[i] = int(head[atState])
		}
	}
	return states, nil
}
