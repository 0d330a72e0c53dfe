package redislock

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/timestamps"
)

// A record is stored as one string with three sections:
//
//	stamp  format (1 byte), first seen, last seen, written (8 each); set by apply.lua
//	head   version (16), state (1), role (1), mark (4), retention (8); read by apply.lua
//	rest   the other fields, as encoded by lock.Record.Encode
//
// Timestamps and the retention are float64 microseconds, which are exact until the year
// 2255. Numbers are little-endian. Durations are relative to the time of the write.
const (
	format    = 1
	timeSize  = 8
	stampSize = 1 + 3*timeSize
	atState   = stampSize + len(lock.Version{})
	atRole    = atState + 1
	atMark    = atRole + 1
	atRetain  = atMark + 4
	atRest    = atRetain + timeSize
)

// appendValue appends the Redis value for r to b. It omits the leading format byte and
// timestamps, which apply.lua adds using the server's clock.
func appendValue(b []byte, r *lock.Record) []byte {
	var retain int64
	if r.Expires() {
		retain = max(r.Retain.Microseconds(), 1)
	}
	b = append(append(b, r.Version[:]...), byte(r.State), byte(r.Role))
	b = binary.LittleEndian.AppendUint32(b, uint32(r.Mark))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(retain)))
	rest := *r
	rest.Key, rest.Version, rest.State, rest.Role, rest.Mark, rest.Retain = lock.Key{}, lock.None, 0, 0, 0, 0
	return rest.Encode(b)
}

// ttl returns the Redis TTL for a record: its retention period, plus one second, plus a
// random extra of up to 1/64 of the period. The extra spreads out deletions, because Redis
// stalls when many keys expire at once. Readers still treat the record as expired as soon as
// its retention period ends.
func ttl(r *lock.Record) (milliseconds int64) {
	retain := r.Retain.Milliseconds()
	return retain + retain/64*int64(binary.BigEndian.Uint16(r.Version[14:]))/math.MaxUint16 + 1000
}

// parseMicros decodes the float64 microseconds at the start of s.
func parseMicros(s string) int64 {
	return int64(math.Float64frombits(binary.LittleEndian.Uint64([]byte(s[:timeSize]))))
}

// parseStamp decodes the first seen, last seen and written times, which follow the format
// byte at the start of the stored value s.
func parseStamp(s string) timestamps.Moments {
	return timestamps.Moments{First: parseMicros(s[1:]), Last: parseMicros(s[1+timeSize:]), Written: parseMicros(s[1+2*timeSize:])}
}

// decode parses a stored value and reports whether the record has expired at server time
// now. An empty value yields the zero Record. Errors wrap lock.ErrUnusable.
func decode(k *lock.Key, value string, now int64) (r lock.Record, expired bool, err error) {
	switch {
	case value == "":
		return r, false, nil
	case value[0] > format && value[0] < ' ':
		// A newer release wrote this value. Use its hash as the version, so that the version
		// changes whenever the value does.
		sum := sha256.Sum256([]byte(value))
		return lock.Record{Key: *k, State: lock.StateNewer, Version: lock.Version(sum[:])}, false, nil
	case value[0] != format || len(value) < atRest:
		return r, false, fmt.Errorf("a key contains data from another program; remove the keys with oncegate's prefix, or use another database: %w", lock.ErrUnusable)
	}
	b := []byte(value)
	r = lock.Record{
		Key: *k, Version: lock.Version(b[stampSize:]), State: lock.State(b[atState]), Role: lock.Role(b[atRole]),
		Mark: lock.Mark(binary.LittleEndian.Uint32(b[atMark:])), Retain: time.Duration(parseMicros(value[atRetain:])) * time.Microsecond,
	}
	known := !r.Newer() // use only the head section, as apply.lua does
	if err := r.Decode(b[atRest:]); err != nil {
		return lock.Record{}, false, err
	}
	written := parseStamp(value)
	at := timestamps.Of(&lock.Change{Expect: r.Version, Next: r}, written, written.Written)
	at.Publish(&r, now)
	r.Clock = time.Duration(now) * time.Microsecond
	return r, known && at.Expired(now), nil
}
