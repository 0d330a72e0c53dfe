package systemd

import (
	"net"
	"testing"
)

// e2e/vps tests the store with a real systemd.

func TestListensOn(t *testing.T) {
	loopback := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8080}
	everywhere := &net.TCPAddr{IP: net.IPv6unspecified, Port: 8080}
	claims := &net.UnixAddr{Net: "unix", Name: "/run/claims.sock"}
	for _, c := range []struct {
		bound            net.Addr
		network, address string
		want             bool
	}{
		{loopback, "tcp", "127.0.0.1:8080", true},
		{loopback, "tcp", "localhost:8080", true},
		{loopback, "tcp", "127.0.0.1:8081", false},
		{loopback, "tcp", "127.0.0.2:8080", false},
		{loopback, "tcp", "[::1]:8080", false},
		{loopback, "tcp", ":8080", false},
		{loopback, "tcp", "127.0.0.1:0", false},
		{loopback, "tcp", "no port", false},
		{loopback, "unix", "127.0.0.1:8080", false},
		{everywhere, "tcp", ":8080", true},
		{everywhere, "tcp", "0.0.0.0:8080", true},
		{everywhere, "tcp", "[::]:8080", true},
		{everywhere, "tcp", "127.0.0.1:8080", false},
		{claims, "unix", "/run/claims.sock", true},
		{claims, "unix", "/run/other.sock", false},
		{claims, "tcp", "/run/claims.sock", false},
	} {
		if got := (socket{address: c.bound}).listensOn(c.network, c.address); got != c.want {
			t.Errorf("a socket on %s listens on %s %s: %v, want %v", c.bound, c.network, c.address, got, c.want)
		}
	}
}

func TestWithoutSystemdAPortClosesWithItsListener(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	sockets, err := Inherit()
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := sockets.Keep(l); err != nil {
		t.Error(err)
	}
	l.Close()
	if conn, err := net.Dial("tcp", l.Addr().String()); err == nil {
		conn.Close()
		t.Error("the port is still open")
	}
}
