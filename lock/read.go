package lock

import (
	"bytes"
	"context"
	"iter"
	"slices"
)

const (
	// MaxFullRead is the number of claims to read in one call if their sizes are unknown. A claim
	// includes its stored request, which can have many megabytes.
	MaxFullRead = 8
	// partSize is the size in bytes at which [ReadParts] ends a part.
	partSize = 1 << 20
	// recordSize is roughly the size in bytes of a claim without its bodies.
	recordSize = 512
)

// A Reader reads records as [Store.Read] does.
type Reader interface {
	Read(ctx context.Context, keys []Key) ([]Record, error)
}

// ReadParts yields one record per key, in order, in parts of about a megabyte, or of a few large
// bodies. It stops after yielding an error.
func ReadParts(ctx context.Context, from Reader, keys []Key) iter.Seq2[[]Record, error] {
	return func(yield func([]Record, error) bool) {
		var part []Record
		size := 0
		for chunk := range slices.Chunk(keys, MaxFullRead) {
			records, err := from.Read(ctx, chunk)
			if err != nil {
				yield(nil, err)
				return
			}
			part = append(part, records...)
			for i := range records {
				size += recordSize + len(records[i].Request) + len(records[i].Response.Body)
			}
			if size < partSize {
				continue
			}
			if !yield(part, nil) {
				return
			}
			part, size = nil, 0
		}
		if len(part) > 0 {
			yield(part, nil)
		}
	}
}

// ReadWithoutBodies returns one record per key, in order, as [Record.WithoutBodies] does. It holds
// only a few bodies at a time.
func ReadWithoutBodies(ctx context.Context, from Reader, keys []Key) ([]Record, error) {
	records := make([]Record, 0, len(keys))
	for part, err := range ReadParts(ctx, from, keys) {
		if err != nil {
			return nil, err
		}
		for i := range part {
			records = append(records, part[i].WithoutBodies())
		}
	}
	return records, nil
}

// WithoutBodies returns r without Response.Body, and with a placeholder for any Request. [Unseal]
// accepts the placeholder if it accepts the request. The result must not be written to a store.
func (r *Record) WithoutBodies() Record {
	small := *r
	small.Response.Body = nil
	switch request, err := Unseal(r.Request); {
	case err != nil:
		small.Request = []byte{0}
	case request != nil:
		small.Request = Seal([]byte{0})
	}
	// A decoded record's slices share their memory with its bodies, so copy them.
	small.Response.Header = bytes.Clone(r.Response.Header)
	small.Detail.Private = bytes.Clone(r.Detail.Private)
	small.Value = bytes.Clone(r.Value)
	return small
}
