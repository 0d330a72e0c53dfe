package mysqlstore

import (
	"context"
	"net"
	"testing"
	"time"
)

// A proxy in front of a dead server accepts connections, but sends no greeting. After an outage, new
// claims wait for a check, whose own deadline is a minute away.
func TestSilentServerDoesNotHoldUpACheck(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	s, err := Open(Options{URL: "mysql://user@" + silent.Addr().String() + "/db?timeout=100ms"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := s.Check(ctx); err == nil || ctx.Err() != nil {
		t.Errorf("Check = %v, and its context ended with %v; want an error before the deadline", err, ctx.Err())
	}
}
