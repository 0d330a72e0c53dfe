package server

import (
	"errors"
	"fmt"
	"net"

	"oncegate/config"
	"oncegate/lock/storecheck"
	"oncegate/queue/claimsapi"
)

// startClaims serves the claims API. Without scopes it listens nowhere.
func (s *service) startClaims(c *config.Config) (err error) {
	s.claims, err = claimsapi.New(claimsapi.Options{
		Config: c, Gate: s.gate, Record: s.tel.Record, Log: s.log,
		StoreUp: func() bool { return s.store.Fit() && s.store.State() != storecheck.Unreachable },
	})
	if err != nil {
		return err
	}
	for _, address := range c.Claims.Addresses {
		l, err := claimsapi.Listen(address)
		if err != nil {
			return errors.Join(fmt.Errorf("claims: %w; claims in the file names another address", err), s.closeClaims())
		}
		s.serving.Go(func() { s.serveClaims(l) })
	}
	return nil
}

func (s *service) serveClaims(l net.Listener) {
	if err := s.claims.Serve(l); err != nil {
		select {
		case s.broken <- fmt.Errorf("claims listener: %w", err):
		default: // another has ended, and the service stops
		}
	}
}

// closeClaims takes as long as the store does, and waits for no job.
func (s *service) closeClaims() error {
	ctx, cancel := shortly(s.current.Load().StoreTimeout)
	defer cancel()
	return s.claims.Close(ctx)
}
