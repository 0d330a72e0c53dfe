package claimsapi

import (
	"crypto/sha256"
	"net/http"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/queue/claimsapi/wire"
)

// A table is an immutable, compiled configuration.
type table struct {
	*config.Config
	scopes map[string]*config.Scope
	tokens map[[sha256.Size]byte]config.Grant
}

// Reload switches to a new configuration. Attempts that this server is already renewing keep
// their old policy.
func (s *Server) Reload(c *config.Config) {
	t := &table{Config: c, scopes: map[string]*config.Scope{}, tokens: map[[sha256.Size]byte]config.Grant{}}
	for _, scope := range c.Claims.Scopes {
		scope.Policy.Origin = lock.OriginJob
		t.scopes[scope.Name] = &scope
	}
	for _, token := range c.Claims.Tokens {
		t.tokens[sha256.Sum256([]byte(token.Token))] = token.Grant
	}
	s.table.Store(t)
}

func (s *Server) status(w http.ResponseWriter, c *call) {
	status := wire.Status{Ready: s.o.StoreUp(), Scopes: map[string]wire.Scope{}}
	for name, scope := range c.table.scopes {
		if c.grant.Allows(name) {
			status.Scopes[name] = wire.Scope{
				AppLimit: wire.SecondsOf(scope.Policy.AppLimit), Wait: wire.SecondsOf(scope.Wait),
				Value: scope.UniqueBy, For: wire.SecondsOf(scope.UniqueFor), UnknownExceptions: scope.UnknownExceptions,
				Agent: scope.Agent,
			}
		}
	}
	respond(w, http.StatusOK, status)
}
