package kafkasource

import (
	"bytes"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// usualRatio is how many times its size a batch may unpack to and be bounded by fetchBytes alone.
const usualRatio = 32

var errNoRoom = errors.New("no room to unpack a batch")

// An unpacker bounds the memory of batches that unpack to more, since the client unpacks all of
// a fetch at once. The client keeps what precedes a batch that is refused, and fetches that again.
type unpacker struct {
	kgo.Decompressor // which bounds one batch

	held atomic.Int64 // bytes
}

func (u *unpacker) Decompress(packed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	batch, err := u.Decompressor.Decompress(packed, codec)
	if err != nil || len(batch) <= usualRatio*len(packed) {
		return batch, err
	}
	// Only the collector knows when the last of a batch's records is let go, wherever that is.
	size := int64(len(batch))
	if u.held.Add(size)-size >= maxBatch {
		u.held.Add(-size)
		runtime.GC()
		return nil, errNoRoom
	}
	runtime.AddCleanup(&batch[0], func(size int64) { u.held.Add(-size) }, size)
	return batch, nil
}

// detach copies a record out of its batch, which it would keep in memory for as long as it waits.
func detach(record *kgo.Record) *kgo.Record {
	own := *record
	own.Key, own.Value, own.Headers = bytes.Clone(record.Key), bytes.Clone(record.Value), make([]kgo.RecordHeader, len(record.Headers))
	for i, h := range record.Headers {
		own.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return &own
}
