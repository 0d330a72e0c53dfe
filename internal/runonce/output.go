package runonce

import (
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// pipeSize is the most that a pipe holds: Linux's pipe-max-size.
const pipeSize = 1 << 20

// relay returns a pipe whose content goes to w. Drain is called when the command has ended,
// and returns when w has all that it wrote, however slow w is: exec.Cmd's WaitDelay would
// cut that off. A daemon that has kept the pipe is not waited for.
func relay(w io.Writer) (pipe *os.File, drain func(), err error) {
	r, pipe, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	var copying sync.WaitGroup
	copying.Go(func() {
		defer r.Close() // by which the command learns that w has failed
		if _, err := io.Copy(w, r); errors.Is(err, os.ErrDeadlineExceeded) {
			_ = r.SetReadDeadline(time.Now().Add(time.Second))
			rest, _ := io.ReadAll(io.LimitReader(r, pipeSize))
			_, _ = w.Write(rest)
		}
	})
	return pipe, func() {
		pipe.Close()
		_ = r.SetReadDeadline(time.Now()) // it may be closed
		copying.Wait()
	}, nil
}

// A watched writer notes that it has failed.
type watched struct {
	io.Writer
	failed *atomic.Bool
}

func (w watched) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	if err != nil {
		w.failed.Store(true)
	}
	return n, err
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
