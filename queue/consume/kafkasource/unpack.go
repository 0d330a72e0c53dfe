package kafkasource

import (
	"bytes"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
)

// usualRatio is how many times its size a batch may unpack to and be bounded by fetchBytes alone.
const usualRatio = 32

const (
	// What the client allocates for each, however empty, and a message for its copies of a header.
	recordSize, headerSize, headerCopies = 168, 40, 72
	// The copies count beyond manyHeaders in a record: few records are copied at a time.
	manyHeaders = 1 << 10
	// maxOverhead is what 130,000 records with 20 headers each take, more than fit the 1 MiB that
	// brokers allow a packed batch by default. It is apart from maxBatch, which they may fill too.
	maxOverhead = 128 << 20
)

var errNoRoom = errors.New("no room to unpack a batch")

// An unpacker bounds the memory of batches that unpack to more, since the client unpacks all of
// a fetch at once. The client keeps what precedes a batch that is refused, and fetches that again.
type unpacker struct {
	kgo.Decompressor // which bounds one batch

	held atomic.Int64 // bytes
}

func (u *unpacker) Decompress(packed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	batch, err := u.Decompressor.Decompress(packed, codec)
	if err != nil {
		return nil, err
	}
	overhead := overheadOf(batch)
	if overhead > maxOverhead {
		return nil, kgo.ErrMaxDecompress
	}
	size := int64(len(batch)) + overhead
	if size <= usualRatio*int64(len(packed)) {
		return batch, nil
	}
	// Only the collector knows when the last of a batch's records is let go, wherever that is.
	if u.held.Add(size)-size >= maxBatch {
		u.held.Add(-size)
		runtime.GC()
		return nil, errNoRoom
	}
	runtime.AddCleanup(&batch[0], func(size int64) { u.held.Add(-size) }, size)
	return batch, nil
}

// An unpacker is a pool that keeps nothing: with one, the client has each record's Context hold on
// to its batch, which a record without key and value would not.
func (*unpacker) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return nil }
func (*unpacker) PutDecompressBytes([]byte)                                  {}

// overheadOf returns the memory that a batch's records take beside its bytes. It reads as far as
// the client will, and so nothing of the formats before Kafka 0.11.
func overheadOf(batch []byte) (size int64) {
	for records := (kbin.Reader{Src: batch}); ; {
		r := kbin.Reader{Src: records.VarintBytes()}
		r.Int8()        // attributes
		r.Varlong()     // time
		r.Varint()      // offset
		r.VarintBytes() // key
		r.VarintBytes() // value
		headers := int64(max(0, r.VarintArrayLen()))
		if !r.Ok() {
			return size
		}
		size += recordSize + headers*headerSize + max(0, headers-manyHeaders)*headerCopies
	}
}

// detach copies a record out of its batch, which it would keep in memory for as long as it waits.
func detach(record *kgo.Record) *kgo.Record {
	own := *record
	own.Context = nil
	own.Key, own.Value, own.Headers = bytes.Clone(record.Key), bytes.Clone(record.Value), make([]kgo.RecordHeader, len(record.Headers))
	for i, h := range record.Headers {
		own.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return &own
}
