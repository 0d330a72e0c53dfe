package forward

import (
	"errors"
	"fmt"
	"io"
)

// A Room bounds what many exchanges hold in memory together. It is safe for
// concurrent use.
type Room interface {
	// Take takes n more bytes, if there are so many.
	Take(n int64) bool
	// GiveBack gives back n bytes that were taken.
	GiveBack(n int64)
}

// firstSpool is what is taken at first for a body that is read ahead; then each
// time as much as it has.
const firstSpool = 8 << 10

// readAhead reads a body to its end, into memory or, where that has no room for
// it, to disk. What it takes of the room is o's to give back.
func (cl *client) readAhead(o *outgoingRequest) error {
	body, length := o.stream.body, o.length
	o.stream = nil
	defer body.Close()
	whole, ended, err := cl.readWhole(o, body)
	if err != nil {
		return err
	}
	size := int64(len(whole))
	if ended {
		o.whole = whole
	} else if size, err = cl.layDown(o, whole, body); err != nil {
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

// readWhole reads as much of a body into memory as there is room for, and reports
// whether that was its end.
func (cl *client) readWhole(o *outgoingRequest, body io.Reader) (whole []byte, ended bool, err error) {
	if o.length > cl.spool {
		return nil, false, nil
	}
	for {
		if len(whole) == cap(whole) {
			size := min(max(2*int64(cap(whole)), firstSpool), cl.spool+1)
			if size == int64(cap(whole)) {
				return whole, false, nil
			}
			if more := size - int64(cap(whole)); cl.room != nil {
				if !cl.room.Take(more) {
					return whole, false, nil
				}
				o.spooled += more
			}
			whole = append(make([]byte, 0, size), whole...)
		}
		n, err := body.Read(whole[len(whole):cap(whole)])
		whole = whole[:len(whole)+n]
		if err == io.EOF {
			return whole, true, nil
		}
		if err != nil {
			return whole, false, fmt.Errorf("%w: %w", ErrRequestBody, err)
		}
	}
}

// layDown writes a body to disk, of which so much has come already, and makes a
// stream of it.
func (cl *client) layDown(o *outgoingRequest, begin []byte, body io.Reader) (size int64, err error) {
	size = max(int64(len(begin)), o.length)
	defer func() {
		if errors.Is(err, ErrTooLarge) && size <= cl.spool {
			err = ErrNoRoom // memory has, at another time
		}
	}()
	if cl.disk == nil {
		return size, ErrTooLarge
	}
	l, err := cl.disk.create(o.length)
	if err != nil {
		return size, err
	}
	defer func() {
		if err != nil {
			size = max(size, l.size)
			l.Close()
		}
	}()
	if _, err := l.Write(begin); err != nil {
		return size, err
	}
	cl.giveBack(o)
	if err := l.fill(body); err != nil {
		return size, err
	}
	if _, err := l.Seek(0, io.SeekStart); err != nil {
		return size, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	o.stream = newUpload(l, l.size)
	return l.size, nil
}

// fill appends a body to its end.
func (l *spooledBody) fill(body io.Reader) error {
	pooled := buffers.Get().(*[]byte)
	defer buffers.Put(pooled)
	for {
		n, err := body.Read(*pooled)
		if n > 0 {
			if _, err := l.Write((*pooled)[:n]); err != nil {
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

// giveBack gives back what was taken of the room.
func (cl *client) giveBack(o *outgoingRequest) {
	if o.spooled > 0 {
		cl.room.GiveBack(o.spooled)
		o.spooled = 0
	}
}
