package redisstore

import (
	"encoding/base64"
	"encoding/hex"
	"strings"

	"oncegate/lock"
)

// Record keys have the form <prefix>{7f}:<namespace>:<scope>:<digest>. The hash tag in
// braces is the first byte of the digest, which spreads the records over 256 cluster slots.
// Each slot has its own indexes, so that one script can update a record and its indexes
// atomically.

// A shard is a group of records that share indexes.
type shard struct {
	namespace string
	slot      int // the first byte of their digests, or anySlot
}

// anySlot is the slot number for a server that is not a cluster. Such a server has one set
// of indexes per namespace, whereas a cluster has one for each of the slots 0 to 255.
const anySlot = 256

func (s *Store) appendShard(b []byte, at shard) []byte {
	b = append(append(b, s.options.Prefix...), '{')
	if at.slot == anySlot {
		b = append(b, "any"...)
	} else {
		b = hex.AppendEncode(b, []byte{byte(at.slot)})
	}
	return append(append(b, "}:"...), escaped(at.namespace)...)
}

func (s *Store) key(k *lock.Key) string {
	b := s.appendShard(make([]byte, 0, 128), shard{k.Namespace, int(k.Digest[0])})
	b = append(append(append(b, ':'), escaped(k.Scope)...), ':')
	return string(base64.RawURLEncoding.AppendEncode(b, k.Digest[:]))
}

// runningKey returns the key of the set that indexes running claims.
func (s *Store) runningKey(at shard) string {
	return string(s.appendShard(make([]byte, 0, 128), at)) + ":running"
}

// waitingKey returns the key of the sorted set that indexes unknown and released claims.
// Scores are expiry times in Unix milliseconds, or +inf for no expiry.
func (s *Store) waitingKey(at shard) string {
	return string(s.appendShard(make([]byte, 0, 128), at)) + ":waiting"
}

// absentKey returns a key that never exists. Scripts declare it so that they cannot run
// while Redis Cluster is moving their slot to another node: during a move, Redis rejects a
// multi-key script if a declared key is missing. Running then would be unsafe, because the
// scripts also access undeclared keys, which might already have moved.
func (s *Store) absentKey(at shard) string {
	return string(s.appendShard(make([]byte, 0, 128), at)) + ":absent"
}

// parseKey is the inverse of key. It returns false if text is not a record key.
func (s *Store) parseKey(text string) (k lock.Key, ok bool) {
	text, ok = strings.CutPrefix(text, s.options.Prefix)
	parts := strings.Split(text, ":")
	if !ok || len(parts) != 4 {
		return lock.Key{}, false
	}
	digest, err := base64.RawURLEncoding.DecodeString(parts[3])
	if err != nil || len(digest) != len(k.Digest) {
		return lock.Key{}, false
	}
	return lock.Key{Namespace: unescaped(parts[1]), Scope: unescaped(parts[2]), Digest: lock.Digest(digest)}, true
}

// pattern returns a SCAN pattern for the records in a namespace. It may match other keys
// too, so callers check the results with parseKey.
func (s *Store) pattern(namespace string) string {
	return escapeGlob(s.options.Prefix) + "{??}:" + escapeGlob(escaped(namespace)) + ":*:*"
}

// escapeGlob escapes the characters that are special in a SCAN pattern.
func escapeGlob(text string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`, `^`, `\^`).Replace(text)
}

func escaped(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "%", "%25"), ":", "%3A")
}

func unescaped(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "%3A", ":"), "%25", "%")
}
