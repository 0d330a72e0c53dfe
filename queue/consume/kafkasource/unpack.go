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

// usualRatio is the highest compression ratio at which fetchBytes alone is a sufficient
// memory limit.
const usualRatio = 32

const (
	// Fixed memory costs in bytes: per record and per header in the client, and for our
	// copies of a header.
	recordSize, headerSize, headerCopies = 168, 40, 72
	// Header copies are counted only beyond manyHeaders per record, because few records are
	// copied at a time.
	manyHeaders = 1 << 10
	// maxOverhead limits the fixed costs of a batch, in addition to maxBatch. It allows
	// 130,000 records with 20 headers each, which is more than fit into Kafka's default 1
	// MiB batch.
	maxOverhead = 128 << 20
)

var errMemoryLimit = errors.New("not enough memory to decompress the batch now")

// An unpacker limits the memory used by highly compressed batches, because the client
// decompresses a whole fetch at once. If a batch is rejected, the client keeps the earlier
// batches and fetches that one again.
type unpacker struct {
	kgo.Decompressor // limits the size of one batch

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
	// Only the garbage collector knows when all records of a batch are unreachable.
	if u.held.Add(size)-size >= maxBatch {
		u.held.Add(-size)
		runtime.GC()
		return nil, errMemoryLimit
	}
	runtime.AddCleanup(&batch[0], func(size int64) { u.held.Add(-size) }, size)
	return batch, nil
}

// GetDecompressBytes and PutDecompressBytes implement a pool that does nothing. When a pool
// is set, each record's Context references its batch. This keeps the batch counted even if
// its records have no key or value.
func (*unpacker) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return nil }
func (*unpacker) PutDecompressBytes([]byte)                                  {}

// overheadOf estimates the memory that a batch's records need in addition to its bytes. It
// does not parse message formats before Kafka 0.11.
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

// detach copies a record, so that a waiting message does not keep its whole batch in memory.
func detach(record *kgo.Record) *kgo.Record {
	own := *record
	own.Context = nil
	own.Key, own.Value, own.Headers = bytes.Clone(record.Key), bytes.Clone(record.Value), make([]kgo.RecordHeader, len(record.Headers))
	for i, h := range record.Headers {
		own.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return &own
}
