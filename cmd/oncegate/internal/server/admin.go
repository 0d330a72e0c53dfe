package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"oncegate/lock/decision"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// NewAdmin answers operators straight from a store.
func NewAdmin(store lock.Store, catalog lock.Catalog, kept deliverylog.Store, current func() *config.Config) *admin.Service {
	return &admin.Service{
		Store: store, Catalog: catalog, Evidence: kept, Namespace: current().Namespace, Config: current,
		Scopes: func() []admin.Scope { return scopesOf(current()) },
	}
}

// scopesOf are the scopes of all routes and of the claims API. Of several routes the
// longest times count.
func scopesOf(c *config.Config) (scopes []admin.Scope) {
	at := map[string]int{}
	for _, r := range c.RoutesAndQueues() {
		i, ok := at[r.Scope]
		if !ok {
			i = len(scopes)
			at[r.Scope] = i
			scopes = append(scopes, admin.Scope{Name: r.Scope})
		}
		scopes[i].Retention = max(scopes[i].Retention, r.Retention)
		scopes[i].RetryWindow = max(scopes[i].RetryWindow, r.RetryWindow())
		scopes[i].Guarded = scopes[i].Guarded || r.HasGuard
		scopes[i].Attempts = max(scopes[i].Attempts, r.Attempts)
		switch r.OnUnknown {
		case config.UnknownHold:
			scopes[i].OnUnknown = lock.HoldUnknown
		case config.UnknownWitness:
			scopes[i].OnUnknown = lock.WitnessUnknown
		}
		if r.Rules != nil {
			scopes[i].Tags = append(scopes[i].Tags, r.Rules.TagNames()...)
		}
	}
	for _, s := range c.Claims.Scopes {
		scopes = append(scopes, admin.Scope{
			Name: s.Name, Retention: s.Policy.Retention, RetryWindow: s.RetryWindow(),
			OnUnknown: s.Policy.OnUnknown, Attempts: s.Policy.Attempts, Tags: []string{"holder", "job"},
		})
	}
	return scopes
}

// openAdmin makes the operators' listener ready to serve.
func (s *service) openAdmin(c *config.Config) {
	desk := NewAdmin(s.store, s.store, nil, s.current.Load)
	if s.evidence != nil {
		desk.Evidence = s.evidence
	}
	desk.Rerun, desk.Forwardable = s.rerun, s.engine.CanRerun
	desk.Decided = s.decided
	s.joinFleet(desk)
	own, err := api.OwnToken(c.StateDir)
	if err != nil {
		s.log.Error("there is no operators' token of the state folder's; admin_tokens alone let operators in", "error", err)
	}
	s.admin = api.New(api.Options{
		Service: desk, Tokens: func() []api.Token { return tokensOf(s.current.Load(), own) },
		Refused: s.recorder.Refused, Hosts: hostsOf(c.Admin), Log: s.log,
	})
}

// tokensOf are those that the configuration names, and the state folder's own.
func tokensOf(c *config.Config, own string) []api.Token {
	tokens := []api.Token{{Name: config.OwnToken, Secret: own}}
	for _, t := range c.AdminTokens {
		tokens = append(tokens, api.Token{Name: t.Name, Secret: t.Token, ReadOnly: t.ReadOnly})
	}
	return tokens
}

// hostsOf is the name in a listener's address, if it is one.
func hostsOf(address string) []string {
	host, _, err := net.SplitHostPort(address)
	if _, not := netip.ParseAddr(host); err != nil || host == "" || not == nil {
		return nil
	}
	return []string{strings.ToLower(host)}
}

// rerun forwards a kept request for an operator.
func (s *service) rerun(ctx context.Context, scope string, request []byte) (admin.Run, error) {
	out, err := s.engine.Rerun(ctx, scope, request)
	return admin.Run{Result: string(out.Result), Attempt: out.Attempt, Status: out.Status}, err
}

// decided says what an operator decided.
func (s *service) decided(verb decision.Verb, d admin.Decision, o admin.Outcome) {
	s.tel.Decided(verb)
	key := o.Key
	if verb == decision.Forget {
		key = "" // not even here
	}
	s.log.Warn("an operator decided", "verb", verb.String(), "who", d.Who, "reason", d.Reason,
		"scope", o.Scope, "digest", o.Digest.String(), "key", key, "state", o.State, "code", o.Code)
}

func (s *service) serveAdmin() {
	s.serving.Go(func() {
		if err := s.admin.Serve(s.adminListener); err != nil {
			s.broken <- fmt.Errorf("admin listener: %w", err)
		}
	})
}

// closeAdmin lets what operators have asked be answered, for a while.
func (s *service) closeAdmin() error {
	defer s.leaveFleet()()
	ctx, cancel := shortly(lastOperators)
	defer cancel()
	if err := s.admin.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil // what was cut goes on, but for its answer
}

func (s *service) adminAddr() string { return s.adminListener.Addr().String() }
