package runonce

import (
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// pipeSize is the maximum capacity of a pipe (Linux's default pipe-max-size).
const pipeSize = 1 << 20

// An output forwards a command's output and remembers its tail.
type output struct {
	tail        tail
	writeFailed atomic.Bool // some output could not be forwarded
	// forwarding waits until all output has been written. exec.Cmd.WaitDelay is not
	// suitable, because it would cut off a slow reader.
	forwarding sync.WaitGroup
}

// relay returns a pipe whose data is copied to w. Call drain after the command exits to read
// the remaining data into memory. drain does not wait for w, and waits at most a second for
// a daemon that inherited the pipe.
func (o *output) relay(w io.Writer) (pipe *os.File, drain func(), err error) {
	r, pipe, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	var reading sync.Mutex // guards from, so that the tail is in order
	from, rest := io.TeeReader(r, &o.tail), make(chan []byte, 1)
	o.forwarding.Go(func() {
		for b := make([]byte, 32<<10); ; {
			reading.Lock()
			n, err := from.Read(b)
			reading.Unlock()
			if err != nil {
				_, _ = w.Write(<-rest) // the command has exited, so an error cannot affect it
				return
			}
			if _, err := w.Write(b[:n]); err != nil {
				o.writeFailed.Store(true)
				r.Close() // the command's next write fails with a broken pipe
				return
			}
		}
	})
	return pipe, func() {
		pipe.Close()
		_ = r.SetReadDeadline(time.Now()) // interrupt the read; r may already be closed
		reading.Lock()
		defer reading.Unlock()
		defer r.Close()
		_ = r.SetReadDeadline(time.Now().Add(time.Second))
		b, _ := io.ReadAll(io.LimitReader(from, pipeSize))
		rest <- b
	}, nil
}

// tailSize is how much of a command's output is stored, in bytes.
const tailSize = 4 << 10

// A tail keeps the last tailSize bytes written to it. It is safe for concurrent use.
type tail struct {
	mu   sync.Mutex // guards last
	last []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = append(t.last, b...)
	t.last = t.last[max(0, len(t.last)-tailSize):]
	return len(b), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.last)
}
