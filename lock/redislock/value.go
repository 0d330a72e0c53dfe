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

// A record is one string:
//
//	stamp  format (1 byte), first seen, last seen, written (8 each): the script writes it
//	head   version (16), state (1), role (1), mark (4), retention (8): the script reads it
//	rest   the other fields, in package lock's encoding
//
// Moments and the retention are microseconds, as doubles, which are exact until the year
// 2255. Numbers are little-endian. All durations count from when the record was written.
const (
	format     = 1
	momentSize = 8
	stampSize  = 1 + 3*momentSize
	atState    = stampSize + len(lock.Version{})
	atRole     = atState + 1
	atMark     = atRole + 1
	atRetain   = atMark + 4
	atRest     = atRetain + momentSize
)

// appendValue appends head and rest.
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

// ttl is how long the server keeps a record that expires. That is longer than it is there,
// for its value decides; by up to a 64th, at random: what was claimed in one rush is not to
// leave in one, for which Redis holds up all others.
func ttl(r *lock.Record) (milliseconds int64) {
	retain := r.Retain.Milliseconds()
	return retain + retain/64*int64(binary.BigEndian.Uint16(r.Version[14:]))/math.MaxUint16 + 1000
}

// moment reads the one that s begins with.
func moment(s string) int64 {
	return int64(math.Float64frombits(binary.LittleEndian.Uint64([]byte(s[:momentSize]))))
}

// stamp reads the one that s begins with.
func stamp(s string) timestamps.Moments {
	return timestamps.Moments{First: moment(s[1:]), Last: moment(s[1+momentSize:]), Written: moment(s[1+2*momentSize:])}
}

// decode returns the record in a value at the server's time, and whether it is past its
// retention. No value is no record. An error is an ErrUnfit.
func decode(k *lock.Key, value string, now int64) (r lock.Record, over bool, err error) {
	switch {
	case value == "":
		return r, false, nil
	case value[0] > format && value[0] < ' ':
		// A newer release's. Its version is made of what is there, so that it is another
		// when that is.
		sum := sha256.Sum256([]byte(value))
		return lock.Record{Key: *k, State: lock.StateNewer, Version: lock.Version(sum[:])}, false, nil
	case value[0] != format || len(value) < atRest:
		return r, false, fmt.Errorf("a key holds what another program has written: "+
			"remove the keys with oncegate's prefix, or take another database: %w", lock.ErrUnfit)
	}
	b := []byte(value)
	r = lock.Record{
		Key: *k, Version: lock.Version(b[stampSize:]), State: lock.State(b[atState]), Role: lock.Role(b[atRole]),
		Mark: lock.Mark(binary.LittleEndian.Uint32(b[atMark:])), Retain: time.Duration(moment(value[atRetain:])) * time.Microsecond,
	}
	known := !r.Newer() // by the head alone, as the script judges it
	if err := r.Decode(b[atRest:]); err != nil {
		return lock.Record{}, false, err
	}
	written := stamp(value)
	at := timestamps.Of(&lock.Change{Expect: r.Version, Next: r}, written, written.Written)
	at.Publish(&r, now)
	r.Clock = time.Duration(now) * time.Microsecond
	return r, known && at.Over(now), nil
}
