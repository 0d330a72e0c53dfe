package server

import (
	"context"
	"errors"
	"net"

	"oncegate/config"
)

// A Role selects the parts of the configuration that a process serves.
// The zero Role serves everything.
type Role struct {
	NoSenders bool
	// DropRoutes marks inbox events as dead if their route has been removed.
	DropRoutes bool
	// KeepServing starts the server, and reports it as ready, even if the store, a secret or a
	// route is unusable. See [configfile.ForPages].
	KeepServing bool
	// EndsWithContainer is true if the process gets no signal before its container stops.
	EndsWithContainer bool
	Pod               PodKind
}

// checkRole returns an error if c gives a process of this role nothing to do.
func (r Role) checkRole(c *config.Config) error {
	if r.NoSenders && len(c.Queues) == 0 {
		return errors.New("the configuration has no queues; see docs/guides/message-brokers.md to add one")
	}
	return nil
}

// An idleListener never accepts a connection. It replaces the public listener in `oncegate
// consume`.
type idleListener struct {
	closed <-chan struct{}
	close  func()
}

func newIdleListener() idleListener {
	ctx, cancel := context.WithCancel(context.Background())
	return idleListener{ctx.Done(), cancel}
}

func (l idleListener) Accept() (net.Conn, error) { <-l.closed; return nil, net.ErrClosed }
func (l idleListener) Close() error              { l.close(); return nil }
func (l idleListener) Addr() net.Addr            { return &net.UnixAddr{Name: "no public address"} }
