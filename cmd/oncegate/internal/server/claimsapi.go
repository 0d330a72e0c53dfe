package server

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"oncegate/config"
	"oncegate/lock/store/storecheck"
	"oncegate/queue/claimsapi"
)

// startClaims serves the claims API. It opens no listener if no scopes are configured.
func (s *service) startClaims(c *config.Config) error {
	s.claims = claimsapi.New(claimsapi.Options{
		Config: c, Gate: s.gate, Catalog: s.store, Record: s.tel.Record, Log: s.log,
		StoreUp: func() bool { return s.store.Usable() && s.store.State() != storecheck.Unreachable },
	})
	for _, address := range c.Claims.Addresses {
		l, err := s.listenForClaims(address)
		if err != nil {
			return errors.Join(fmt.Errorf("claims API: %w; choose another address with the claims setting", err), s.closeClaims())
		}
		s.serve("claims", func() error { return s.claims.Serve(l) })
	}
	return nil
}

// listenForClaims prefers the socket that oncegate.socket has opened for the address.
func (s *service) listenForClaims(address string) (net.Listener, error) {
	if path, isUnix := strings.CutPrefix(address, "unix:"); isUnix {
		if l, err := s.sockets.Listener("unix", path); l != nil || err != nil {
			return l, err
		}
	}
	return claimsapi.Listen(address)
}

// closeClaims stops the claims API within the store timeout. It does not wait for running
// jobs.
func (s *service) closeClaims() error {
	ctx, cancel := shutdownContext(s.current.Load().StoreTimeout)
	defer cancel()
	return s.claims.Close(ctx)
}
