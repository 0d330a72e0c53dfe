package kafkasource

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"testing"
	"weak"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/twmb/franz-go/pkg/kmsg"
	"oncegate/config"

	"oncegate/internal/testenv"
)

func TestUnpackerLimitsOnlyHighlyCompressedBatches(t *testing.T) {
	u := &unpacker{Decompressor: kgo.DefaultDecompressor()}
	zstd, err := kgo.DefaultCompressor(kgo.ZstdCompression())
	if err != nil {
		t.Fatal(err)
	}
	zeros, codec := zstd.Compress(new(bytes.Buffer), make([]byte, maxBatch/2))
	usual, _ := zstd.Compress(new(bytes.Buffer), bytes.Repeat([]byte(`{"id":"a"}`), 20))
	var kept [][]byte
	for i, c := range []struct {
		packed []byte
		want   error
	}{{zeros, nil}, {zeros, nil}, {zeros, errMemoryLimit}, {usual, nil}} {
		batch, err := u.Decompress(c.packed, codec)
		kept = append(kept, batch)
		if !errors.Is(err, c.want) {
			t.Fatalf("batch %d: got %v, want %v", i, err, c.want)
		}
	}
	runtime.KeepAlive(kept)
	testenv.Eventually(t, "the memory is released", func() bool { _, err := u.Decompress(zeros, codec); return err == nil })
}

// packed returns a compressed batch of identical records with no key and empty headers.
func packed(t *testing.T, records, headers int, value []byte) []byte {
	record := (&kmsg.Record{Value: value, Headers: make([]kmsg.Header, headers)}).AppendTo(nil)[1:] // without its length
	zstd, err := kgo.DefaultCompressor(kgo.ZstdCompression())
	if err != nil {
		t.Fatal(err)
	}
	batch, _ := zstd.Compress(new(bytes.Buffer), bytes.Repeat(kbin.AppendVarintBytes(nil, record), records))
	return batch
}

func TestUnpackerCountsRecordsAndHeaders(t *testing.T) {
	for name, c := range map[string]struct {
		records, headers, size int
		want, again            error
	}{
		"largest librdkafka batch":       {10_000, 20, 100, nil, nil},
		"ten times the librdkafka limit": {100_000, 20, 100, nil, errMemoryLimit},
		"maximum decompressed size":      {maxBatch / 1024, 10, 990, nil, errMemoryLimit},
		"too many records":               {1 << 20, 0, 0, kgo.ErrMaxDecompress, kgo.ErrMaxDecompress},
		"too many headers":               {1 << 16, 64, 0, kgo.ErrMaxDecompress, kgo.ErrMaxDecompress},
		"too many headers in one record": {1, 2 << 20, 0, kgo.ErrMaxDecompress, kgo.ErrMaxDecompress},
	} {
		u, batch := &unpacker{Decompressor: kgo.DefaultDecompressor()}, packed(t, c.records, c.headers, make([]byte, c.size))
		first, err := u.Decompress(batch, kgo.CodecZstd)
		if _, again := u.Decompress(batch, kgo.CodecZstd); !errors.Is(err, c.want) || !errors.Is(again, c.again) {
			t.Errorf("%s: got %v, and then %v", name, err, again)
		}
		runtime.KeepAlive(first)
	}
}

func TestWaitingRecordDoesNotRetainBatch(t *testing.T) {
	batch := make([]byte, 1<<20)
	held := weak.Make(&batch[0])
	s := &source{Kafka: new(config.Kafka), session: t.Context(), partitions: map[int32]*partition{}}
	r := s.track(&kgo.Record{Key: batch[:1], Value: batch[1:2], Headers: []kgo.RecordHeader{{Key: "a", Value: batch[2:3]}},
		Context: context.WithValue(t.Context(), s, batch)})
	runtime.GC()
	if held.Value() != nil {
		t.Error("the record keeps its batch in memory")
	}
	runtime.KeepAlive(r)
}
