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

// scan loads the records in data and sets j.size to the end of the last valid one.
func (j *Journal) scan(data []byte) error {
	if len(data) < len(magic) {
		j.Found.Torn = int64(len(data))
		return nil
	}
	if string(data[:len(magic)]) != magic {
		return errors.New("not a journal file that this version can read; move it out of the directory")
	}
	writes := map[uint64]lock.SavedWrite{}
	j.size = int64(len(magic))
	for at := len(magic); at < len(data); {
		payload := unframe(data[at:])
		if payload == nil {
			at++ // the length may be corrupt, so search byte by byte
			continue
		}
		s := span{int64(at), int64(headerSize + len(payload))}
		// A valid record follows the skipped bytes, so they were corrupt and not a partial
		// last write.
		if s.at > j.size {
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

// record applies one payload to writes and reports whether it was valid.
func (j *Journal) record(payload []byte, s span, writes map[uint64]lock.SavedWrite) bool {
	number, size := binary.Uvarint(payload[1:])
	if size <= 0 || number == 0 {
		return false
	}
	j.last = max(j.last, number)
	text := payload[1+size:]
	switch {
	case payload[0] == payloadRemove && len(text) == 0:
		delete(writes, number)
		delete(j.live, number)
	case payload[0] == payloadWrite && lock.CanRead(text):
		writes[number], j.live[number] = lock.SavedWrite{Number: number, Text: text}, s
	default:
		return false
	}
	return true
}

// unframe returns the payload of the record at the start of b, or nil if there is no valid
// record.
//
// After corrupt data, scan calls it at every offset. A sender cannot embed a fake record in
// a write, because JSON text cannot contain the control bytes that a record needs. The cheap
// format checks avoid computing a checksum at most offsets.
func unframe(b []byte) []byte {
	if len(b) < headerSize {
		return nil
	}
	n := binary.LittleEndian.Uint32(b)
	if n == 0 || uint64(n) > uint64(len(b)-headerSize) {
		return nil
	}
	payload := b[headerSize : headerSize+int(n)]
	remove := payload[0] == payloadRemove && n <= 1+binary.MaxVarintLen64
	write := payload[0] == payloadWrite && bytes.Contains(payload[:min(n, 3+binary.MaxVarintLen64)], []byte(`{"`)) && payload[n-1] == '}'
	if !remove && !write {
		return nil
	}
	if crc32.Checksum(payload, castagnoli) != binary.LittleEndian.Uint32(b[4:]) {
		return nil
	}
	return payload
}
