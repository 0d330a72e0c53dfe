package redisstore

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

// A record is stored as one string with three sections:
//
//	stamp  lock.Format (1 byte), first seen, last seen, written (8 each); set by apply.lua
//	head   version (16), state (1), acknowledged (1), retention (8); read by apply.lua
//	rest   the other fields, as encoded by lock.Record.Encode
//
// Timestamps and the retention are float64 microseconds, which are exact until the year
// 2255. Numbers are little-endian. Durations are relative to the time of the write.
const (
	format         = lock.Format
	timeSize       = 8
	stampSize      = 1 + 3*timeSize
	atState        = stampSize + len(lock.Version{})
	atAcknowledged = atState + 1
	atRetain       = atAcknowledged + 1
	atRest         = atRetain + timeSize
)

// encodeChange returns the value and the ages that apply.lua expects for c.
func encodeChange(c *lock.Change) (value, ages []byte) {
	if !c.KeepAges {
		return appendValue(nil, &c.Next), nil
	}
	r := c.Next
	for _, age := range []time.Duration{r.FirstSeen, r.LastSeen, r.Written} {
		ages = binary.LittleEndian.AppendUint64(ages, math.Float64bits(float64(age.Microseconds())))
	}
	r.Elapse(-r.Written) // the stored durations start at the time of the original write
	return appendValue(nil, &r), ages
}

// appendValue appends the Redis value for r to b. It omits the leading format byte and
// timestamps, which apply.lua adds using the server's clock.
func appendValue(b []byte, r *lock.Record) []byte {
	var retain int64
	if r.Expires() {
		retain = max(r.Retain.Microseconds(), 1)
	}
	var acknowledged byte
	if r.Acknowledged() {
		acknowledged = 1
	}
	b = append(b, r.Version[:]...)
	b = append(b, byte(r.State), acknowledged)
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(retain)))

	// Encode only the fields that are not in the Redis key or the head.
	rest := *r
	rest.Key = lock.Key{}
	rest.Version = lock.None
	rest.State = 0
	rest.Retain = 0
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
func parseStamp(s string) storekit.Moments {
	return storekit.Moments{First: parseMicros(s[1:]), Last: parseMicros(s[1+timeSize:]), Written: parseMicros(s[1+2*timeSize:])}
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
		Key:     *k,
		Version: lock.Version(b[stampSize:]),
		State:   lock.State(b[atState]),
		Retain:  time.Duration(parseMicros(value[atRetain:])) * time.Microsecond,
	}
	if err := r.Decode(b[atRest:]); err != nil {
		return lock.Record{}, false, err
	}
	written := parseStamp(value)
	at := storekit.MomentsOf(&lock.Change{Expect: r.Version, Next: r}, written, written.Written)
	at.Publish(&r, now)
	r.Clock = time.Duration(now) * time.Microsecond
	return r, at.Expired(now), nil
}
