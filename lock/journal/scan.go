package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"oncegate/lock"
)

// scan reads a file's records. Size is then up to where it is sound.
func (j *Journal) scan(data []byte) error {
	if len(data) < len(magic) {
		j.Found.Torn = int64(len(data))
		return nil
	}
	if string(data[:len(magic)]) != magic {
		return errors.New("is no settle journal of this version; move it away")
	}
	writes := map[uint64]lock.SavedWrite{}
	j.size = int64(len(magic))
	for at := len(magic); at < len(data); {
		payload := unframe(data[at:])
		if payload == nil {
			at++ // its length may be what is wrong
			continue
		}
		s := span{int64(at), int64(headSize + len(payload))}
		if s.at > j.size { // what is sound behind it shows that the bad was no torn end
			j.Found.Damaged++
		}
		if !j.record(payload, s, writes) {
			j.Found.Damaged++
		}
		at += int(s.size)
		j.size = int64(at)
	}
	j.Found.Torn = int64(len(data)) - j.size
	j.Found.Pending = len(writes)
	for n := range j.live {
		j.found = append(j.found, writes[n])
		j.bytes += j.live[n].size
	}
	slices.SortFunc(j.found, func(a, b lock.SavedWrite) int { return cmp.Compare(a.Number, b.Number) })
	return nil
}

// record takes one payload in, and reports whether it could be read.
func (j *Journal) record(payload []byte, s span, writes map[uint64]lock.SavedWrite) bool {
	number, size := binary.Uvarint(payload[1:])
	if size <= 0 || number == 0 {
		return false
	}
	j.last = max(j.last, number)
	text := payload[1+size:]
	switch {
	case payload[0] == payloadStrike && len(text) == 0:
		delete(writes, number)
		delete(j.live, number)
	case payload[0] == payloadWrite && lock.CanRead(text):
		writes[number], j.live[number] = lock.SavedWrite{Number: number, Text: text}, s
	default:
		return false
	}
	return true
}

// unframe returns the payload of the record that b begins with; nil where there is no
// sound one.
//
// Behind damage it is tried at each byte. No sender can have put a record into a text: that
// is JSON, which has no byte as small as a payload's first, or a length's last. And so
// little else looks like a payload that next to no checksum is computed in vain.
func unframe(b []byte) []byte {
	if len(b) < headSize {
		return nil
	}
	n := binary.LittleEndian.Uint32(b)
	if n == 0 || uint64(n) > uint64(len(b)-headSize) {
		return nil
	}
	payload := b[headSize : headSize+int(n)]
	strike := payload[0] == payloadStrike && n <= 1+binary.MaxVarintLen64
	write := payload[0] == payloadWrite && bytes.Contains(payload[:min(n, 3+binary.MaxVarintLen64)], []byte(`{"`)) && payload[n-1] == '}'
	if !strike && !write {
		return nil
	}
	if crc32.Checksum(payload, castagnoli) != binary.LittleEndian.Uint32(b[4:]) {
		return nil
	}
	return payload
}
