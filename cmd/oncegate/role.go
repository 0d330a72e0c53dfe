package main

import (
	"context"
	"errors"
	"net"

	"github.com/spf13/cobra"

	"oncegate/config"
)

// A role is what of its configuration a process serves. The zero role serves all.
type role struct {
	noSenders, noQueues bool
	// dropRoutes makes dead what the inbox holds for routes that are gone.
	dropRoutes bool
}

func (r *role) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.dropRoutes, "drop-routes", false, "make dead what the inbox holds for routes that are gone, instead of refusing to start")
}

// queuesOf returns the queues that a process of this role consumes.
func (r role) queuesOf(c *config.Config) ([]*config.Queue, error) {
	switch {
	case r.noQueues:
		return nil, nil
	case r.noSenders && len(c.Queues) == 0:
		return nil, errors.New("the configuration has no queues; docs/consume.md shows how to name one")
	}
	return c.Queues, nil
}

// An idleListener is the public listener of a process that has none.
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
