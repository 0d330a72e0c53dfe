package server

import (
	"time"

	"oncegate/config"
	"oncegate/proxy/probe"
	"oncegate/telemetry/fleet"
)

const probeTimeout = 10 * time.Second

// startProbes periodically checks that each route's public URL reaches oncegate.
func (s *service) startProbes() error {
	// The engine's configuration also reflects the routes that an operator has switched off.
	current := func() *config.Config { return s.engine.Table().Config }
	m := &probe.Monitor{Config: current, Probed: s.probed, Client: probe.NewClient(probeTimeout), Log: s.log}
	if err := s.tel.ObserveProbes(m.Report); err != nil {
		return err
	}
	s.work.Go(func() { m.Run(s.shutdown) })
	return nil
}

func (s *service) probed(route, bypass, unreachable string) {
	signals := fleet.Signals{PublicURL: fleet.NewCheck(unreachable)}
	// A probe without a response does not show that an earlier bypass was fixed.
	if bypass != "" || unreachable == "" {
		signals.Bypass = fleet.NewCheck(bypass)
	}
	s.fleet.signals.Add(route, &signals)
}
