//go:build integration

package redisstore

import "oncegate/lock"

// KeyOf returns the Redis key of a record.
func (s *Store) KeyOf(k lock.Key) string { return s.key(&k) }
