package server

import (
	"net"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

// Under a memory limit, slow clients must not be able to fill large kernel buffers.
func TestSocketBuffersAreLimited(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := (connBudget{connections: 8, socketBuffer: socketBuffer}).apply(l); err != nil {
		t.Fatal(err)
	}
	testenv.Dial(t, l.Addr().String())
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	err = raw.Control(func(fd uintptr) {
		for _, option := range []int{syscall.SO_RCVBUF, syscall.SO_SNDBUF} {
			n, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, option)
			if err != nil || n > socketMemory/2 { // the kernel's default is larger
				t.Errorf("socket option %d: buffer is too large or unreadable: %d bytes, %v", option, n, err)
			}
		}
	})
	if err != nil {
		t.Error(err)
	}
}
