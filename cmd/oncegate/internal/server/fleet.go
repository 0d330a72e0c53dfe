package server

import (
	"cmp"
	"context"
	"os"
	"sync"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// A membership is a service's part in the fleet of replicas.
type membership struct {
	*fleet.Member
	counter fleet.Counter
	stop    context.CancelFunc
	running sync.WaitGroup

	mu  sync.Mutex // guards off; held while the handler and the service are given a configuration
	off []string   // the routes that an operator has switched off
}

// record takes in how a delivery ended, for operators.
func (s *service) record(o *outcome.Outcome) {
	s.recorder.Record(o)
	s.fleet.counter.Count(o)
}

func (s *service) joinFleet(desk *admin.Service) {
	host, _ := os.Hostname() // without one it has a name below
	s.fleet.Member = fleet.NewMember(desk.Shared(), fleet.MemberOptions{
		Host: cmp.Or(host, "unnamed"), Version: s.version, Counter: &s.fleet.counter, Log: s.log,
		Routes: desk.RouteNames, Switched: s.switchOff, Refused: s.sharedSamples,
		Load: func() fleet.Load {
			inFlight, _ := s.engine.InFlight()
			return fleet.Load{
				InFlight: inFlight, PendingWrites: int64(s.gate.Pending()), EvidenceDropped: s.recorder.Dropped(),
				Queues: s.queues.Status(), Workers: s.inbox.Workers(),
			}
		},
	})
	desk.Self, desk.Hours, desk.Fit, desk.Switched = s.fleet.Self, s.fleet.Hours, s.store.Fit, s.switched
	desk.Counted, desk.Controlled = s.inbox.Backlogs, s.controlled
	ctx, stop := context.WithCancel(context.Background())
	s.fleet.stop = stop
	s.fleet.running.Go(func() { s.fleet.Run(ctx) })
}

// sharedSamples have no addresses where no evidence is to be kept.
func (s *service) sharedSamples() []deliverylog.RefusalSample {
	samples := s.recorder.Refused()
	for i := range samples {
		if s.evidence == nil {
			samples[i].Remote = ""
		}
	}
	return samples
}

// leaveFleet shares the last counts while the caller goes on, and returns what waits for that.
func (s *service) leaveFleet() (wait func()) {
	s.fleet.stop()
	var leaving sync.WaitGroup
	leaving.Go(func() {
		ctx, cancel := shortly(lastOperators)
		defer cancel()
		s.fleet.running.Wait()
		if err := s.fleet.Leave(ctx); err != nil {
			s.log.Warn("the last counts did not reach the store, and the page will show this replica as missing", "error", err)
		}
	})
	return leaving.Wait
}

// serveBy makes a configuration the one that stands, but for what is switched off.
func (s *service) serveBy(c *config.Config) error {
	s.fleet.mu.Lock()
	defer s.fleet.mu.Unlock()
	if err := s.engine.Reload(c.WithRoutesOff(s.fleet.off)); err != nil {
		return err
	}
	s.current.Store(c)
	s.fleet.Reloaded()
	return nil
}

func (s *service) switchOff(routes []string) {
	s.fleet.mu.Lock()
	defer s.fleet.mu.Unlock()
	s.fleet.off = routes
	if err := s.engine.Reload(s.current.Load().WithRoutesOff(routes)); err != nil {
		s.log.Error("routes could not be switched as an operator said", "off", routes, "error", err)
		return
	}
	s.log.Warn("the routes that operators have switched off have changed", "off", routes)
}

func (s *service) switched(ctx context.Context, route, who string, to admin.Switch, evidenceErr error) {
	s.log.Warn("an operator switched a route", "route", route, "off_for", admin.Seconds(to.OffFor).String(), "who", who, "reason", to.Reason)
	if evidenceErr != nil {
		s.log.Warn("that switch is not in evidence", "error", evidenceErr)
	}
	if err := s.fleet.Follow(ctx); err != nil {
		s.log.Warn("this replica follows that switch when the store answers again", "error", err)
	}
}

func (s *service) controlled(scope string, c admin.Control, evidenceErr error) {
	s.log.Warn("an operator switched an inbox or a queue", "scope", scope, "verb", c.Verb, "who", c.Who, "reason", c.Reason)
	if evidenceErr != nil {
		s.log.Warn("that switch is not in evidence", "error", evidenceErr)
	}
}
