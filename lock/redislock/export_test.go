package redislock

import "oncegate/lock"

// KeyOf is where a record lies.
func (s *Store) KeyOf(k lock.Key) string { return s.key(&k) }
