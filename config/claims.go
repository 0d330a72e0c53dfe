package config

import (
	"maps"
	"net"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const defaultClaimsAddress = "unix:/run/oncegate/claims.sock"

// claimsTokenSpec is one entry under claims_tokens.
type claimsTokenSpec struct {
	// The token, which must have at least 20 characters. Required.
	//
	// Example: file:/run/secrets/workers
	Token *string `yaml:"token"`
	// The scopes that the token may use. `jobs/*` means `jobs` and all scopes below it, and
	// `*` means all scopes. Required.
	//
	// Example: [jobs/*]
	Scopes []string `yaml:"scopes"`
}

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

// maxSocketPath is the longest path that fits in sockaddr_un on every supported system.
const maxSocketPath = 103

func (l *loader) compileClaims(c *Config) (api Claims) {
	if len(l.top.Scopes) == 0 {
		if len(l.top.Claims)+len(l.top.ClaimsTokens)+len(l.top.ClaimsUsers) > 0 {
			l.warn("scopes", "is empty, so the claims API is disabled and its settings have no effect")
		}
		return api
	}
	api = Claims{Addresses: l.top.Claims, Scopes: l.compileScopes(c)}
	if len(api.Addresses) == 0 {
		api.Addresses = []string{defaultClaimsAddress}
	}
	for i, address := range api.Addresses {
		l.checkClaimsAddress(item("claims", i), address)
	}
	api.Tokens = l.claimsTokens(api.Scopes)
	api.Users = l.claimsUsers(api.Scopes)
	return api
}

func (l *loader) checkClaimsAddress(field, address string) {
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		if !filepath.IsAbs(path) || len(path) > maxSocketPath {
			l.errorf(field, "must be an absolute socket path of at most %d bytes, such as %s", maxSocketPath, defaultClaimsAddress)
		}
		return
	}
	switch host, port, err := net.SplitHostPort(address); {
	case err != nil || !validPort(port) || !IsLoopback(host):
		l.errorf(field, "must be unix:/path or a loopback address such as 127.0.0.1:9182; run oncegate on each host that has workers")
	case len(l.top.ClaimsTokens) == 0:
		l.errorf(field, "requires claims_tokens, because any process on this host can connect to a TCP port")
	}
}

func (l *loader) claimsTokens(scopes []Scope) (tokens []ClaimsToken) {
	for _, name := range slices.Sorted(maps.Keys(l.top.ClaimsTokens)) {
		spec, field := l.top.ClaimsTokens[name], "claims_tokens."+name
		token := strings.TrimSpace(l.secret(field+".token", value(spec.Token)))
		switch {
		case len(token) < minTokenLength:
			l.errorf(field+".token", "must have at least %d characters; generate a token with `openssl rand -hex 32`", minTokenLength)
		case slices.ContainsFunc(tokens, func(t ClaimsToken) bool { return t.Token == token }):
			l.errorf(field+".token", "is already used by another entry; list all of the token's scopes in one entry")
		}
		tokens = append(tokens, ClaimsToken{Token: token, Grant: l.grant(field+".scopes", spec.Scopes, scopes)})
	}
	return tokens
}

func (l *loader) claimsUsers(scopes []Scope) map[uint32]Grant {
	users := map[uint32]Grant{}
	for _, name := range slices.Sorted(maps.Keys(l.top.ClaimsUsers)) {
		field, id := "claims_users."+name, name
		if u, err := user.Lookup(name); err == nil {
			id = u.Uid
		}
		uid, err := strconv.ParseUint(id, 10, 32)
		if err != nil {
			l.errorf(field, "is not a user on this host; in a container, use the numeric user ID")
			continue
		}
		users[uint32(uid)] = append(users[uint32(uid)], l.grant(field, l.top.ClaimsUsers[name], scopes)...)
	}
	return users
}

func (l *loader) grant(field string, g Grant, scopes []Scope) Grant {
	if len(g) == 0 {
		l.errorf(field, "must list at least one scope")
	}
	for i := range g {
		if !slices.ContainsFunc(scopes, func(s Scope) bool { return g[i : i+1].Allows(s.Name) }) {
			l.errorf(item(field, i), "does not match any scope defined under `scopes`")
		}
	}
	return g
}
