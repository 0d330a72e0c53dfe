package config

import (
	"maps"
	"net"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"oncegate/claims"
)

// claimsTokenSpec is a token for the claims API.
type claimsTokenSpec struct {
	// The token, of at least 20 characters. file:/path reads it from a file. Required.
	Token *string `yaml:"token"`
	// The scopes that it may use: names; jobs/* for jobs and all below it; * for all. Required.
	Scopes []string `yaml:"scopes"`
}

// Claims says what the claims API serves, where, and to whom. Without scopes it is zero,
// and nothing listens.
type Claims struct {
	// Addresses are unix:/path, or host:port on loopback.
	Addresses []string
	Paused    bool
	Scopes    []Scope // in the order of their names
	Tokens    []ClaimsToken
	// Users are those of the socket's peers, by user ID.
	Users map[uint32]Grant
}

// A ClaimsToken lets its holder use scopes.
type ClaimsToken struct {
	Token string `json:"-"` // never printed
	Grant Grant
}

// A Grant lists the scopes that a client may use: names, NAME/* for that scope and all
// below it, * for all.
type Grant []string

// Allows reports whether the grant takes in a scope.
func (g Grant) Allows(scope string) bool {
	return slices.ContainsFunc(g, func(pattern string) bool {
		parent, below := strings.CutSuffix(pattern, "/*")
		return pattern == "*" || scope == parent || below && strings.HasPrefix(scope, parent+"/")
	})
}

// maxSocketPath is what sockaddr_un holds on every system.
const maxSocketPath = 103

func (l *loader) compileClaims(c *Config) (api Claims) {
	if len(l.top.Scopes) == 0 {
		if len(l.top.Claims)+len(l.top.ClaimsTokens)+len(l.top.ClaimsUsers) > 0 {
			l.warn("scopes", "has no scope: the claims API does not listen")
		}
		return api
	}
	api = Claims{Addresses: l.top.Claims, Paused: value(l.top.ClaimsPaused), Scopes: l.compileScopes(c)}
	if len(api.Addresses) == 0 {
		api.Addresses = []string{claims.DefaultAddress}
	}
	for i, address := range api.Addresses {
		l.checkClaimsAddress(item("claims", i), address)
	}
	api.Tokens, api.Users = l.claimsTokens(api.Scopes), l.claimsUsers(api.Scopes)
	return api
}

func (l *loader) checkClaimsAddress(field, address string) {
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		if !filepath.IsAbs(path) || len(path) > maxSocketPath {
			l.fault(field, "must name the socket from the root on, in at most %d bytes: %s", maxSocketPath, claims.DefaultAddress)
		}
		return
	}
	switch host, port, err := net.SplitHostPort(address); {
	case err != nil || !validPort(port) || !loopback(host):
		l.fault(field, "must be unix:/path or an address on loopback, as in 127.0.0.1:9182; on each host workers ask an oncegate of their own")
	case len(l.top.ClaimsTokens) == 0:
		l.fault(field, "needs claims_tokens: every process of this host can reach a port")
	}
}

func (l *loader) claimsTokens(scopes []Scope) (tokens []ClaimsToken) {
	for _, name := range slices.Sorted(maps.Keys(l.top.ClaimsTokens)) {
		spec, field := l.top.ClaimsTokens[name], "claims_tokens."+name
		token := strings.TrimSpace(l.secret(field+".token", value(spec.Token)))
		switch {
		case len(token) < leastToken:
			l.fault(field+".token", "has fewer than %d characters; `openssl rand -hex 32` makes a good one", leastToken)
		case slices.ContainsFunc(tokens, func(t ClaimsToken) bool { return t.Token == token }):
			l.fault(field+".token", "stands under another name too; list all its scopes under one")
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
			l.fault(field, "is no user of this host; in a container, write the user's number")
			continue
		}
		users[uint32(uid)] = append(users[uint32(uid)], l.grant(field, l.top.ClaimsUsers[name], scopes)...)
	}
	return users
}

func (l *loader) grant(field string, g Grant, scopes []Scope) Grant {
	if len(g) == 0 {
		l.fault(field, "names no scope")
	}
	for i := range g {
		if !slices.ContainsFunc(scopes, func(s Scope) bool { return g[i : i+1].Allows(s.Name) }) {
			l.fault(item(field, i), "fits none of the scopes under `scopes`")
		}
	}
	return g
}
