package config

import (
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/transport/agentproto"
)

// Claims configures the claims API, through which job workers claim their work directly. If
// the scopes setting is empty, Claims is the zero value and the API is disabled.
type Claims struct {
	// Addresses are unix:/path, or host:port on loopback.
	Addresses []string
	Scopes    []Scope // sorted by name
	Tokens    []ClaimsToken
	// Users maps the user IDs of Unix socket clients to the scopes that they may use.
	Users map[uint32]Grant
}

// A ClaimsToken is a bearer token for the claims API.
type ClaimsToken struct {
	Token string `json:"-"` // never printed
	Grant Grant
}

// A Grant lists the scopes that a client may use. Each entry is a scope name, NAME/* for
// that scope and all scopes below it, or * for all scopes.
type Grant []string

// Allows reports whether g includes scope.
func (g Grant) Allows(scope string) bool {
	return slices.ContainsFunc(g, func(pattern string) bool {
		parent, below := strings.CutSuffix(pattern, "/*")
		if pattern == "*" || scope == parent {
			return true
		}
		return below && strings.HasPrefix(scope, parent+"/")
	})
}

// A Scope is a named group of claims, with its policy, for clients of the claims API.
type Scope struct {
	Name string
	// Policy.AppLimit is the longest limit that a client may request.
	Policy    lock.Policy
	OnUnknown UnknownPolicy
	Wait      time.Duration
	// UniqueBy, UniqueFor and UnknownExceptions are sent to the Laravel worker.
	UniqueBy          []string
	UniqueFor         time.Duration
	UnknownExceptions []string
	// Agent is empty if the scope does not use the PHP agent.
	Agent        agentproto.Mode
	IgnoreTables []string
}

// RetryWindow returns how long a client is expected to keep retrying a claim that is not
// done.
func (s *Scope) RetryWindow() time.Duration { return longRetryWindow }
