package lock_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"

	"oncegate/lock"
)

// A sizedReader returns a claim with a request of the given size for every key.
type sizedReader struct {
	size int
	err  error
}

func (s sizedReader) Read(_ context.Context, keys []lock.Key) (records []lock.Record, _ error) {
	for _, key := range keys {
		records = append(records, lock.Record{Key: key, Request: make([]byte, s.size)})
	}
	return records, s.err
}

func numberedKeys(n int) (keys []lock.Key) {
	for i := range n {
		keys = append(keys, lock.KeyOf("shop", "stripe", strconv.Itoa(i)))
	}
	return keys
}

func TestPartsAreShortOnlyIfTheBodiesAreLarge(t *testing.T) {
	keys := numberedKeys(20)
	for size, want := range map[int][]int{100: {20}, 100_000: {16, 4}, 1 << 20: {8, 8, 4}} {
		var lengths []int
		var read []lock.Key
		for part, err := range lock.ReadParts(t.Context(), sizedReader{size: size}, keys) {
			if err != nil {
				t.Fatal(err)
			}
			lengths = append(lengths, len(part))
			for i := range part {
				read = append(read, part[i].Key)
			}
		}
		if !slices.Equal(lengths, want) || !slices.Equal(read, keys) {
			t.Errorf("with requests of %d bytes, got parts of %v records, want %v with each key in order", size, lengths, want)
		}
	}
}

func TestManyClaimsWithoutBodiesAreReadInParts(t *testing.T) {
	var lengths []int
	for part, err := range lock.ReadParts(t.Context(), sizedReader{}, numberedKeys(5000)) {
		if err != nil {
			t.Fatal(err)
		}
		lengths = append(lengths, len(part))
	}
	if want := []int{2048, 2048, 904}; !slices.Equal(lengths, want) {
		t.Errorf("got parts of %v records, want %v", lengths, want)
	}
}

func TestReadWithoutBodiesReturnsTheStoresError(t *testing.T) {
	records, err := lock.ReadWithoutBodies(t.Context(), sizedReader{err: lock.ErrUnavailable}, numberedKeys(20))
	if records != nil || !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("got %d records and the error %v, want only %v", len(records), err, lock.ErrUnavailable)
	}
}

func TestRecordWithoutBodiesSharesNoMemoryWithThem(t *testing.T) {
	stored := lock.Record{Request: lock.Seal([]byte("request")), Value: []byte("value")}
	stored.Response.Header = []byte("header")
	stored.Response.Body = []byte("body")
	stored.Detail.Private = []byte("private")
	encoded := stored.Encode(nil)
	var decoded lock.Record
	if err := decoded.Decode(encoded); err != nil {
		t.Fatal(err)
	}
	small := decoded.WithoutBodies()
	clear(encoded)

	stored.Request = lock.Seal([]byte{0})
	stored.Response.Body = nil
	if !bytes.Equal(small.Encode(nil), stored.Encode(nil)) {
		t.Errorf("got %+v, want %+v", small, stored)
	}
}
