package configfile

import (
	"maps"
	"net"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"oncegate/config"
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

// maxSocketPath is the longest path that fits in sockaddr_un on every supported system.
const maxSocketPath = 103

func (l *loader) compileClaims(c *config.Config) (api config.Claims) {
	if len(l.top.Scopes) == 0 {
		if len(l.top.Claims)+len(l.top.ClaimsTokens)+len(l.top.ClaimsUsers) > 0 {
			l.warn("scopes", "is empty, so the claims API is disabled and its settings have no effect")
		}
		return api
	}
	api = config.Claims{Addresses: l.top.Claims, Scopes: l.compileScopes(c)}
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

func (l *loader) claimsTokens(scopes []config.Scope) (tokens []config.ClaimsToken) {
	for _, name := range slices.Sorted(maps.Keys(l.top.ClaimsTokens)) {
		spec, field := l.top.ClaimsTokens[name], "claims_tokens."+name
		token := strings.TrimSpace(l.secret(field+".token", value(spec.Token)))
		switch {
		case len(token) < minTokenLength:
			l.errorf(field+".token", "must have at least %d characters; generate a token with `openssl rand -hex 32`", minTokenLength)
		case slices.ContainsFunc(tokens, func(t config.ClaimsToken) bool { return t.Token == token }):
			l.errorf(field+".token", "is already used by another entry; list all of the token's scopes in one entry")
		}
		tokens = append(tokens, config.ClaimsToken{Token: token, Grant: l.grant(field+".scopes", spec.Scopes, scopes)})
	}
	return tokens
}

func (l *loader) claimsUsers(scopes []config.Scope) map[uint32]config.Grant {
	users := map[uint32]config.Grant{}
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

func (l *loader) grant(field string, g config.Grant, scopes []config.Scope) config.Grant {
	if len(g) == 0 {
		l.errorf(field, "must list at least one scope")
	}
	for i := range g {
		if !slices.ContainsFunc(scopes, func(s config.Scope) bool { return g[i : i+1].Allows(s.Name) }) {
			l.errorf(item(field, i), "does not match any scope defined under `scopes`")
		}
	}
	return g
}
