package forward

import (
	"errors"
	"fmt"
	"io"
)

// A MemoryBudget limits the total memory used by buffered request bodies. Implementations
// must be safe for concurrent use.
type MemoryBudget interface {
	// Reserve reserves n bytes and reports whether they were available.
	Reserve(n int64) bool
	// Release releases n reserved bytes.
	Release(n int64)
}

// firstSpool is the initial size of a body's buffer, which doubles as needed.
const firstSpool = 8 << 10

// bufferBody reads the whole request body into memory or, if it does not fit, onto disk. The
// caller must call cl.release afterwards.
func (cl *client) bufferBody(o *outgoingRequest) error {
	body, length := o.stream.body, o.length
	o.stream = nil
	defer body.Close()
	data, ended, err := cl.readIntoMemory(o, body)
	if err != nil {
		return err
	}
	size := int64(len(data))
	if ended {
		o.buffered = data
	} else if size, err = cl.spillToDisk(o, data, body); err != nil {
		return err
	}
	if length >= 0 && size != length {
		if o.stream != nil {
			o.stream.body.Close()
			o.stream = nil
		}
		return fmt.Errorf("%w: %w", ErrRequestBody, io.ErrUnexpectedEOF)
	}
	o.length = size
	return nil
}

// readIntoMemory reads as much of the body as fits in memory, and reports whether it reached
// the end.
func (cl *client) readIntoMemory(o *outgoingRequest, body io.Reader) (data []byte, ended bool, err error) {
	if o.length > cl.spool {
		return nil, false, nil
	}
	for {
		if len(data) == cap(data) {
			size := min(max(2*int64(cap(data)), firstSpool), cl.spool+1)
			if size == int64(cap(data)) {
				return data, false, nil
			}
			if more := size - int64(cap(data)); cl.budget != nil {
				if !cl.budget.Reserve(more) {
					return data, false, nil
				}
				o.spooled += more
			}
			data = append(make([]byte, 0, size), data...)
		}
		n, err := body.Read(data[len(data):cap(data)])
		data = data[:len(data)+n]
		if err == io.EOF {
			return data, true, nil
		}
		if err != nil {
			return data, false, fmt.Errorf("%w: %w", ErrRequestBody, err)
		}
	}
}

// spillToDisk writes prefix and the rest of the body to a temporary file, and makes o upload
// that file.
func (cl *client) spillToDisk(o *outgoingRequest, prefix []byte, body io.Reader) (size int64, err error) {
	size = max(int64(len(prefix)), o.length)
	defer func() {
		if errors.Is(err, ErrTooLarge) && size <= cl.spool {
			err = ErrNoCapacity // the body will fit in memory when the load drops
		}
	}()
	if cl.disk == nil {
		return size, ErrTooLarge
	}
	b, err := cl.disk.create(o.length)
	if err != nil {
		return size, err
	}
	defer func() {
		if err != nil {
			size = max(size, b.size)
			b.Close()
		}
	}()
	if _, err := b.Write(prefix); err != nil {
		return size, err
	}
	cl.release(o)
	if err := b.fill(body); err != nil {
		return size, err
	}
	if _, err := b.Seek(0, io.SeekStart); err != nil {
		return size, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	o.stream = newUpload(b, b.size)
	return b.size, nil
}

// fill copies body to the file.
func (b *spooledBody) fill(body io.Reader) error {
	pooled := buffers.Get().(*[]byte)
	defer buffers.Put(pooled)
	for {
		n, err := body.Read(*pooled)
		if n > 0 {
			if _, err := b.Write((*pooled)[:n]); err != nil {
				return err
			}
		}
		switch err {
		case nil:
		case io.EOF:
			return nil
		default:
			return fmt.Errorf("%w: %w", ErrRequestBody, err)
		}
	}
}

// release releases the memory reserved for o.
func (cl *client) release(o *outgoingRequest) {
	if o.spooled > 0 {
		cl.budget.Release(o.spooled)
		o.spooled = 0
	}
}
