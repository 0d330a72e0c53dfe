//go:build !race

package rawconn

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// maxRaw is the most bytes that go past the scheduler at a time. More take long to copy and to
// work on, and it is the monitor that preempts.
const maxRaw = 32 << 10

// Wrap returns a connection that has the methods, the behaviour and the errors of c, which it
// takes over; but its SyscallConn can't be used to wait for something to read. What is no
// *net.TCPConn is returned as it is.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c // whose first use says so again
	}
	w := &conn{TCPConn: tcp, raw: raw}
	w.in.try, w.out.try = w.in.read, w.out.write
	return w
}

type conn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
	bulk    atomic.Bool // the last read got maxRaw or more
}

// A transfer is a read or a write under way.
type transfer struct {
	try func(fd uintptr) (done bool) // made once: a closure for each call would be garbage

	mu    sync.Mutex // guards what follows
	b     []byte
	n     int
	errno syscall.Errno
}

// Read goes by what comes, and not by the size of b: drivers read short replies into large buffers.
func (c *conn) Read(b []byte) (n int, err error) {
	defer func() { c.bulk.Store(n >= maxRaw) }()
	if len(b) == 0 || c.bulk.Load() {
		return c.TCPConn.Read(b)
	}
	n, err = c.run(&c.in, "read", b[:min(len(b), maxRaw)], syscall.RawConn.Read)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	if len(b) == 0 || len(b) > maxRaw {
		return c.TCPConn.Write(b)
	}
	return c.run(&c.out, "write", b, syscall.RawConn.Write)
}

// SyscallConn implements syscall.Conn. Drivers take it to see, by an announced call of their own,
// whether a pooled connection has ended. Its Read spares them that where there is nothing to read.
func (c *conn) SyscallConn() (syscall.RawConn, error) { return unlessSilent{c.raw}, nil }

type unlessSilent struct{ syscall.RawConn }

func (c unlessSilent) Read(f func(fd uintptr) (done bool)) error {
	if Silent(c.RawConn) {
		return nil
	}
	return c.RawConn.Read(f)
}

// run has await try a transfer each time that the socket is ready for it.
func (c *conn) run(t *transfer, op string, b []byte, await func(syscall.RawConn, func(uintptr) bool) error) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b, t.n = b, 0
	err := await(c.raw, t.try)
	t.b = nil
	if waiting, ok := errors.AsType[*net.OpError](err); ok {
		waiting.Op = op
	} else if err == nil && t.errno != 0 {
		err = &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, t.errno)}
	}
	return t.n, err
}

func (t *transfer) read(fd uintptr) (done bool) {
	t.call(syscall.SYS_READ, fd)
	return t.errno != syscall.EAGAIN
}

func (t *transfer) write(fd uintptr) (done bool) {
	for t.errno = 0; t.errno == 0 && t.n < len(t.b); {
		t.call(syscall.SYS_WRITE, fd)
	}
	return t.errno != syscall.EAGAIN
}

func (t *transfer) call(trap, fd uintptr) {
	for {
		n, _, errno := syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(&t.b[t.n])), uintptr(len(t.b)-t.n))
		t.errno = errno
		if errno == 0 {
			t.n += int(n)
		}
		if errno != syscall.EINTR {
			return
		}
	}
}
