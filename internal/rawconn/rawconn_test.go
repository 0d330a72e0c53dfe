package rawconn

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// pair returns the two ends of a connection.
func pair(t *testing.T) (near, far *net.TCPConn) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr)); err == nil {
		far, err = l.AcceptTCP()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

func TestBytesArriveThroughAFullSocket(t *testing.T) {
	for _, size := range []int{999, 32 << 10, 100 << 10} {
		near, far := pair(t)
		near.SetWriteBuffer(16 << 10)
		sent := make([]byte, 1<<20)
		rand.Read(sent)
		go func() {
			c := Wrap(near)
			defer c.Close()
			for part := range slices.Chunk(sent, size) {
				if n, err := c.Write(part); n != len(part) || err != nil {
					t.Errorf("wrote %d of %d: %v", n, len(part), err)
				}
			}
		}()
		if got, err := io.ReadAll(Wrap(far)); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("in writes of %d: %d of %d bytes, %v", size, len(got), len(sent), err)
		}
	}
}

// Whether an app may have seen a request is told by the count of a write that failed.
func TestWriteThatTimesOutCountsWhatLeft(t *testing.T) {
	near, far := pair(t)
	c, written := Wrap(near), 0
	c.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
	for err := error(nil); err == nil; {
		var n int
		n, err = c.Write(make([]byte, 30001))
		written += n
	}
	c.Close()
	if got, err := io.Copy(io.Discard, far); err != nil || got != int64(written) {
		t.Errorf("%d were counted, and %d came: %v", written, got, err)
	}
}

func TestErrorsAreNets(t *testing.T) {
	for _, c := range []struct {
		name        string
		meanwhile   func(near, far *net.TCPConn)
		read, write error
	}{
		{"a deadline", func(near, _ *net.TCPConn) {
			near.SetWriteDeadline(time.Unix(1, 0))
			near.SetReadDeadline(time.Unix(1, 0))
		},
			os.ErrDeadlineExceeded, os.ErrDeadlineExceeded},
		{"closed here", func(near, _ *net.TCPConn) { near.Close() }, net.ErrClosed, net.ErrClosed},
		{"reset", func(_, far *net.TCPConn) { far.SetLinger(0); far.Close() }, syscall.ECONNRESET, syscall.EPIPE},
	} {
		near, far := pair(t)
		conn := Wrap(near)
		want := func(op string, transfer func([]byte) (int, error), cause error) {
			n, err := transfer(make([]byte, 8))
			if e, ok := errors.AsType[*net.OpError](err); n != 0 || !ok || e.Op != op || !errors.Is(err, cause) {
				t.Errorf("%s: %s: %d, %v; want %v", c.name, op, n, err, cause)
			}
		}
		go c.meanwhile(near, far)
		want("read", conn.Read, c.read)
		want("write", conn.Write, c.write)
	}
}

func TestLargeReadsAmongShortOnes(t *testing.T) {
	near, far := pair(t)
	c, buffer := Wrap(near), make([]byte, 256<<10)
	for _, size := range []int{5, 200 << 10, 5, 32 << 10, 1, 33 << 10} {
		sent := make([]byte, size)
		rand.Read(sent)
		go far.Write(sent)
		if n, err := io.ReadAtLeast(c, buffer, size); err != nil || !bytes.Equal(buffer[:n], sent) {
			t.Fatalf("%d of %d bytes: %v", n, size, err)
		}
	}
}

// A driver must find that its server has closed a pooled connection, or has said something.
func TestDriversGetTheirLookUnlessItIsSilent(t *testing.T) {
	for name, happen := range map[string]func(far *net.TCPConn){
		"closed": func(far *net.TCPConn) { far.Close() },
		"reset":  func(far *net.TCPConn) { far.SetLinger(0); far.Close() },
		"spoken": func(far *net.TCPConn) { far.Write([]byte("x")) },
	} {
		near, far := pair(t)
		raw, err := Wrap(near).(syscall.Conn).SyscallConn()
		if err != nil || !Silent(raw) {
			t.Fatalf("a new connection is not silent: %v", err)
		}
		happen(far)
		testenv.Eventually(t, name+" is not silent", func() bool { return !Silent(raw) })
		looked := false
		if err := raw.Read(func(uintptr) bool { looked = true; return true }); err != nil || !looked {
			t.Errorf("%s: looked %v, %v", name, looked, err)
		}
	}
}
