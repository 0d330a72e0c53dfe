package redislock

import (
	"encoding/base64"
	"encoding/hex"
	"strings"

	"oncegate/lock"
)

// A record lies under <prefix>{7f}:<namespace>:<scope>:<digest>. What is in
// braces, the digest's first byte, says which slot of a cluster holds it: one
// of 256, so that there can be indexes beside the records of each slot, which one
// script changes together with them.

// A shard is the records that share their indexes.
type shard struct {
	namespace string
	slot      int // the first byte of their digests, or anySlot
}

// anySlot is that of all records where there is no cluster. Listings read the indexes of
// every slot and of this one, so records may move from one kind of server to the other; but
// not those of an inbox, whose indexes are read only as this kind of server writes them.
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

// runningKey is that of the set of the keys of what is running.
func (s *Store) runningKey(at shard) string {
	return string(s.appendShard(make([]byte, 0, 128), at)) + ":running"
}

// waitingKey is that of the sorted set of the keys of what is unknown or released. A score
// says when the key expires, in milliseconds since 1970; it is infinite for never.
func (s *Store) waitingKey(at shard) string {
	return string(s.appendShard(make([]byte, 0, 128), at)) + ":waiting"
}

// absentKey is never written. A cluster runs no script that names it beside other keys while
// their slot moves. One that touches keys which it has not named must: they may be on the other
// node, and it would take them for missing, or fail half way.
func (s *Store) absentKey(at shard) string {
	return string(s.appendShard(make([]byte, 0, 128), at)) + ":absent"
}

// parseKey is the inverse of key; it fails for what is none.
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

// pattern matches the keys of a namespace's records, and no others but by way
// of letters that a pattern can't name.
func (s *Store) pattern(namespace string) string {
	return literal(s.options.Prefix) + "{??}:" + literal(escaped(namespace)) + ":*:*"
}

// literal quotes what a pattern would read as a sign.
func literal(text string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`, `^`, `\^`).Replace(text)
}

func escaped(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "%", "%25"), ":", "%3A")
}

func unescaped(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "%3A", ":"), "%25", "%")
}
