package server

import (
	"context"
	"errors"
	"io"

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
	const freePort = "127.0.0.1:0"
	if err := s.openListeners(&config.Config{Listen: freePort, Health: freePort, Admin: freePort}); err != nil {
		return nil, errors.Join(err, s.closeListeners())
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
