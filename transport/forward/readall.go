package forward

import (
	"io"
	"slices"
)

// ReadAll is like io.ReadAll, but preallocates size bytes. A negative size means unknown.
func ReadAll(r io.Reader, size int64) ([]byte, error) {
	if size < 0 {
		return io.ReadAll(r)
	}
	for b := make([]byte, 0, size+1); ; b = slices.Grow(b, 1) {
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if err == io.EOF {
			return b, nil
		}
		if err != nil {
			return b, err
		}
	}
}
