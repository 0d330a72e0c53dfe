package server

import (
	"time"

	"oncegate/proxy/probe"
)

const probeTimeout = 10 * time.Second

// startProbes periodically checks that each route's public URL reaches oncegate.
func (s *service) startProbes() error {
	m := &probe.Monitor{Config: s.current.Load, Client: probe.NewClient(probeTimeout), Log: s.log}
	if err := s.tel.ObserveProbes(m.Report); err != nil {
		return err
	}
	s.work.Go(func() { m.Run(s.shutdown) })
	return nil
}
