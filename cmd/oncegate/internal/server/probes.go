package server

import (
	"time"

	"oncegate/proxy/probe"
)

// probeTime bounds one probe.
const probeTime = 10 * time.Second

// startProbes has the routes probed through the public address until the service stops.
func (s *service) startProbes() error {
	m := &probe.Monitor{Config: s.current.Load, Client: probe.NewClient(probeTime), Log: s.log}
	if err := s.tel.ObserveProbes(m.Report); err != nil {
		return err
	}
	s.work.Go(func() { m.Run(s.shutdown) })
	return nil
}
