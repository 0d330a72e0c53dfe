package server

import (
	"net"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

// TestRoom: what waits in the sockets of strangers who don't read, or who send what
// nobody reads yet, is bounded where memory is.
func TestRoom(t *testing.T) {
	t.Run("S02 sockets", func(t *testing.T) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if err := (connBudget{connections: 8, socketBuffer: socketBuffer}).bound(l); err != nil {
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
				if err != nil || n > socketRoom/2 { // the kernel would choose more
					t.Errorf("option %d: %d bytes, %v", option, n, err)
				}
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}
