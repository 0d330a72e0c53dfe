package server

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"oncegate/config"
)

// openListeners opens the public, health and admin listeners, except those that are open
// already. The caller must close the listeners, even if there is an error.
func (s *service) openListeners(c *config.Config) (err error) {
	s.sockets.CloseStoredExcept(c.Listen, c.Admin)
	if s.publicListener == nil {
		if s.publicListener, err = s.sockets.Listener("tcp", c.Listen); err != nil {
			return err
		}
		s.inheritedPublic = s.publicListener != nil
	}
	if s.adminListener == nil {
		if s.adminListener, err = s.sockets.Listener("tcp", c.Admin); err != nil {
			return err
		}
	}
	for _, at := range []struct {
		field, address string
		listener       *net.Listener
	}{{"listen", c.Listen, &s.publicListener}, {"health", c.Health, &s.healthListener}, {"admin", c.Admin, &s.adminListener}} {
		if *at.listener == nil {
			if *at.listener, err = listen(at.field, at.address); err != nil {
				return err
			}
		}
	}
	return nil
}

func listen(field, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		flag := ""
		if field == "listen" { // the other addresses have no flag
			flag = "--" + field + ", "
		}
		return nil, fmt.Errorf("%s: %w; choose another address with %sthe %s setting or ONCEGATE_%s", field, err, flag, field, strings.ToUpper(field))
	}
	return l, nil
}

// serve runs the named listener's server in the background. If that fails, the process shuts down.
func (s *service) serve(name string, run func() error) {
	s.serving.Go(func() {
		if err := run(); err != nil {
			select {
			case s.listenerErr <- fmt.Errorf("%s listener: %w", name, err):
			default: // another listener has already triggered shutdown
			}
		}
	})
}

// keepListeners asks systemd to keep the public and admin ports open after this process has
// ended. The health port closes, so that a check fails at once while oncegate is not running.
func (s *service) keepListeners() {
	if err := s.sockets.Keep(s.publicListener, s.adminListener); err != nil {
		s.log.Warn("could not pass the listeners to systemd, so the next restart will refuse connections", "error", err)
	}
}

func (s *service) closeListeners() (err error) {
	for _, l := range []net.Listener{s.publicListener, s.healthListener, s.adminListener} {
		if l != nil {
			err = errors.Join(err, l.Close())
		}
	}
	return err
}
