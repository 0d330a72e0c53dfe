package faults

import (
	"io"
	"net"
	"os"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// TestLan checks that a partition blocks a connection's data, and that the data arrives once
// the partition ends. If the virtual networks cannot be created, the test fails only when it
// runs as root.
func TestLan(t *testing.T) {
	l, err := newLan(t, 2)
	if err != nil && os.Geteuid() != 0 {
		t.Logf("simulating partitions with TCP proxies: %v", err)
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	c := echoingGate(t, l)
	defer c.Close()
	if from, _, _ := net.SplitHostPort(c.RemoteAddr().String()); from != l.addr(toStore, 1) {
		t.Errorf("unexpected source address %s", from)
	}
	echoes := func(within time.Duration, want bool) {
		t.Helper()
		if err := c.SetReadDeadline(time.Now().Add(within)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(c, make([]byte, 3)); (err == nil) != want {
			t.Errorf("an echo came: %v (%v)", !want, err)
		}
	}
	say := func() {
		t.Helper()
		if _, err := c.Write([]byte("hi\n")); err != nil {
			t.Fatal(err)
		}
	}
	say()
	echoes(30*time.Second, true)
	for what, do := range map[string][2]func(network, gate int) error{
		"pulled": {l.unplug, l.plug}, "muted": {l.mute, l.unmute},
	} {
		if err := do[0](toStore, 0); err != nil { // partitioning the other gate must have no effect
			t.Fatal(err)
		}
		say()
		echoes(30*time.Second, true)
		if err := do[0](toStore, 1); err != nil {
			t.Fatal(err)
		}
		say()
		echoes(300*time.Millisecond, false)
		for gate := range 2 {
			if err := do[1](toStore, gate); err != nil {
				t.Fatal(err)
			}
		}
		echoes(30*time.Second, true)
		t.Logf("%s: all data arrived afterwards", what)
	}
}

// echoingGate returns a connection to an echo process in the second replica's namespace.
func echoingGate(t *testing.T, l *lan) net.Conn {
	listener, err := net.Listen("tcp", l.addr(toStore, -1)+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	wrapper := l.wrapper(1)
	testenv.Run(t, testenv.Command{
		Name: "talker", Path: wrapper[0],
		Args: append(wrapper[1:], "bash", "-c", `exec 3<>/dev/tcp/$0/$1; while read -u 3 line; do echo "$line" >&3; done`,
			l.addr(toStore, -1), listener.Addr().(*net.TCPAddr).AddrPort().String()[len(l.addr(toStore, -1))+1:]),
	})
	c, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return c
}
