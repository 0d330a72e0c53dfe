package server

import (
	"context"
	"errors"
	"io"
	"net"

	"oncegate/cmd/oncegate/internal/systemd"
	"oncegate/config"
	"oncegate/telemetry"
)

// StartLocal starts a server on free loopback ports and returns a function that stops it.
// It opens the listeners first and passes their addresses to configure, so that the
// configuration can name them. Unlike [Run], it does not handle signals or reload.
func StartLocal(ctx context.Context, version string, log io.Writer, configure func(Addresses) (*config.Config, error)) (stop func() error, err error) {
	s := &service{version: version, sockets: new(systemd.Sockets)}
	s.log = telemetry.NewLogger(log, &s.level)
	if err := s.listenOnFreePorts(); err != nil {
		return nil, err
	}
	c, err := configure(s.addresses())
	if err != nil {
		return nil, errors.Join(err, s.closeListeners())
	}
	if err := s.start(ctx, c); err != nil {
		return nil, err
	}
	return s.stop, nil
}

// listenOnFreePorts opens all listeners on free loopback ports. If one fails, it closes the
// others.
func (s *service) listenOnFreePorts() (err error) {
	for _, l := range []struct {
		field string
		into  *net.Listener
	}{{"listen", &s.publicListener}, {"health", &s.healthListener}, {"admin", &s.adminListener}} {
		if *l.into, err = listen(l.field, "127.0.0.1:0"); err != nil {
			return errors.Join(err, s.closeListeners())
		}
	}
	return nil
}
