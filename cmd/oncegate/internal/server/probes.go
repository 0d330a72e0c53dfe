package server

import (
	"cmp"
	"context"
	"time"

	"oncegate/proxy/probe"
	"oncegate/telemetry/fleet"
)

const probeTimeout = 10 * time.Second

// startProbes periodically checks that each route's public URL reaches oncegate.
func (s *service) startProbes() {
	m := &probe.Monitor{Config: s.current.Load, SharesStore: s.sharesStore, Probed: s.probed, Reached: s.reached, Client: probe.NewClient(probeTimeout), Log: s.log}
	s.work.Go(func() { m.Run(s.shutdown) })
}

// sharesStore reports whether a replica uses this store. It assumes so if the store is down.
func (s *service) sharesStore(ctx context.Context, replica string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	registry := fleet.Registry{Store: s.store, Namespace: s.current.Load().Namespace}
	found, err := registry.HasReplica(ctx, replica)
	return found || err != nil
}

func (s *service) reached(route string) {
	s.fleet.signals.Add(route, &fleet.Signals{PublicURL: fleet.NewCheck(""), Reached: time.Now().UTC()})
}

func (s *service) probed(route string, found probe.Findings) {
	signals := fleet.Signals{PublicURL: fleet.NewCheck(cmp.Or(found.Unreachable, found.Blocked))}
	// If the site did not respond at all and no probe bypassed oncegate, keep the previous
	// bypass result. An unanswered probe does not show that a bypass was fixed.
	if found.Bypass != "" || found.Unreachable == "" || found.SiteResponds {
		signals.Bypass = fleet.NewCheck(found.Bypass)
	}
	if found.SiteResponds {
		signals.SiteResponded = time.Now().UTC()
	}
	if found.Reached {
		signals.Reached = time.Now().UTC()
		signals.Headers = fleet.NewCheck(found.Stripped)
	}
	if found.Stranger != "" {
		signals.Stranger = fleet.Sighting{Replica: found.Stranger, At: time.Now().UTC()}
	}
	s.fleet.signals.Add(route, &signals)
}
