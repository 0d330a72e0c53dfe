package runonce

import (
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// pipeSize is the most that a pipe holds: Linux's pipe-max-size.
const pipeSize = 1 << 20

// An output is what a command writes, on its way to those who read it.
type output struct {
	tail   tail
	unread atomic.Bool // some of it could not be passed on
	// passing is over when the readers have all of it, however slow they are: exec.Cmd's
	// WaitDelay would cut that off.
	passing sync.WaitGroup
}

// relay returns a pipe whose content goes to w. Drain is called when the command has ended,
// and takes the rest into memory. It waits neither for w, nor for a daemon that has kept the pipe.
func (o *output) relay(w io.Writer) (pipe *os.File, drain func(), err error) {
	r, pipe, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	var reading sync.Mutex // guards from, so that the tail is in order
	from, rest := io.TeeReader(r, &o.tail), make(chan []byte, 1)
	o.passing.Go(func() {
		for b := make([]byte, 32<<10); ; {
			reading.Lock()
			n, err := from.Read(b)
			reading.Unlock()
			if err != nil {
				_, _ = w.Write(<-rest) // that fails no command any more
				return
			}
			if _, err := w.Write(b[:n]); err != nil {
				o.unread.Store(true)
				r.Close() // by which the command learns of it
				return
			}
		}
	})
	return pipe, func() {
		pipe.Close()
		_ = r.SetReadDeadline(time.Now()) // it may be closed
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

// A tail keeps the end of what is written to it, from several goroutines.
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
