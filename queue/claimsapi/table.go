package claimsapi

import (
	"crypto/sha256"
	"fmt"
	"net/http"

	"oncegate/claims"
	"oncegate/config"
	"oncegate/lock"
)

// A table is a configuration made ready to serve. It does not change.
type table struct {
	*config.Config
	scopes map[string]*config.Scope // whose policies have their witnesses
	tokens map[[sha256.Size]byte]config.Grant
}

// Reload makes the Server serve by another configuration; attempts that are held here keep
// their policy. With an error nothing has changed.
func (s *Server) Reload(c *config.Config) error {
	t := &table{Config: c, scopes: map[string]*config.Scope{}, tokens: map[[sha256.Size]byte]config.Grant{}}
	for _, scope := range c.Claims.Scopes {
		if scope.Witness != nil {
			w, err := s.witness(scope.Witness)
			if err != nil {
				return fmt.Errorf("scope %s: %w", scope.Name, err)
			}
			scope.Policy.Witness = w
		}
		scope.Policy.Owned = true
		t.scopes[scope.Name] = &scope
	}
	for _, token := range c.Claims.Tokens {
		t.tokens[sha256.Sum256([]byte(token.Token))] = token.Grant
	}
	s.table.Store(t)
	return nil
}

// Policies returns the policies by scope, for the background's witnesses.
func (s *Server) Policies() map[string]*lock.Policy {
	policies := map[string]*lock.Policy{}
	for name, scope := range s.table.Load().scopes {
		policies[name] = &scope.Policy
	}
	return policies
}

func (s *Server) status(w http.ResponseWriter, c *call) {
	status := claims.Status{Ready: !c.table.Claims.Paused && s.o.StoreUp(), Scopes: map[string]claims.Scope{}}
	for name, scope := range c.table.scopes {
		if c.grant.Allows(name) {
			status.Scopes[name] = claims.Scope{
				AppLimit: claims.SecondsOf(scope.Policy.AppLimit), Wait: claims.SecondsOf(scope.Wait),
				Value: scope.Value, For: claims.SecondsOf(scope.For), UnknownExceptions: scope.UnknownExceptions,
			}
		}
	}
	respond(w, http.StatusOK, status)
}
