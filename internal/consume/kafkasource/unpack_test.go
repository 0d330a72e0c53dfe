package kafkasource

import (
	"bytes"
	"errors"
	"runtime"
	"testing"
	"weak"

	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/internal/testenv"
)

func TestUnpackerHasRoomForUsualBatchesAlways(t *testing.T) {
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
	}{{zeros, nil}, {zeros, nil}, {zeros, errNoRoom}, {usual, nil}} {
		batch, err := u.Decompress(c.packed, codec)
		if kept = append(kept, batch); !errors.Is(err, c.want) {
			t.Fatalf("batch %d: got %v, want %v", i, err, c.want)
		}
	}
	runtime.KeepAlive(kept)
	testenv.Eventually(t, "there is room again", func() bool { _, err := u.Decompress(zeros, codec); return err == nil })
}

func TestRecordThatWaitsKeepsNoBatch(t *testing.T) {
	batch := make([]byte, 1<<20)
	held := weak.Make(&batch[0])
	s := &source{session: t.Context(), partitions: map[int32]*partition{}}
	r := s.track(&kgo.Record{Key: batch[:1], Value: batch[1:2], Headers: []kgo.RecordHeader{{Key: "a", Value: batch[2:3]}}})
	if runtime.GC(); held.Value() != nil {
		t.Error("the batch is in memory still")
	}
	runtime.KeepAlive(r)
}
