package configfile

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"oncegate/config"
)

// compileDashboard compiles the dashboard's settings.
func (l *loader) compileDashboard(c *config.Config) {
	var ok bool
	if c.AdminURL, ok = config.ParseOrigin(value(l.top.AdminURL)); !ok && l.top.AdminURL != nil {
		l.errorf("admin_url", "must be the dashboard's URL without a path, such as https://oncegate.corp.example")
	}
}

const (
	minTokenLength = 20
	// OwnToken is the name of the admin token that oncegate generates in the state
	// directory.
	OwnToken = "admin"
)

// adminTokens compiles admin_tokens, sorted by name.
func (l *loader) adminTokens() (tokens []config.AdminToken) {
	seen := map[string]string{}
	misnamed := false
	for _, name := range slices.Sorted(maps.Keys(l.top.AdminTokens)) {
		spec, field := l.top.AdminTokens[name], "admin_tokens"
		switch {
		case !routeName.MatchString(name):
			misnamed = true
			continue
		case name == OwnToken:
			l.errorf(field+"."+name, "is reserved for the token that oncegate generates; choose another name")
		}
		field += "." + name + ".token"
		if spec.Token == nil {
			l.errorf(field, "is missing; set a random string of at least %d characters, or file:/path", minTokenLength)
			continue
		}
		token := strings.TrimSpace(l.secret(field, *spec.Token))
		switch {
		case token == "": // already reported
		case len(token) < minTokenLength:
			l.errorf(field, "must have at least %d characters; generate a token with `openssl rand -hex 32`", minTokenLength)
		case seen[token] != "":
			l.errorf(field, "is the same as the token of %s; each operator needs a different token for the audit log", seen[token])
		}
		seen[token] = name
		tokens = append(tokens, config.AdminToken{Name: name, Token: token, ReadOnly: spec.ReadOnly})
	}
	// Record this error last. Once admin_tokens as a whole has an error, errorf ignores
	// errors for the individual tokens.
	if misnamed {
		l.record("admin_tokens", l.locate("admin_tokens", "token names must be 1 to 64 letters, digits, - and _"))
	}
	return tokens
}

// encryptionKeys compiles encryption_keys, preserving their order.
func (l *loader) encryptionKeys() (keys []config.EncryptionKey) {
	seen := map[string]bool{}
	for i, spec := range l.top.EncryptionKeys {
		field := item("encryption_keys", i)
		key := config.EncryptionKey{ID: value(spec.ID)}
		switch {
		case !routeName.MatchString(key.ID) || len(key.ID) > 32:
			l.errorf(field+".id", "must be 1 to 32 letters, digits, - and _")
		case seen[key.ID]:
			l.errorf(field+".id", "is already used by another key")
		}
		seen[key.ID] = true
		if spec.Key == nil {
			l.errorf(field+".key", "is missing; set 32 random bytes in base64, or file:/path")
			continue
		}
		text := strings.TrimSpace(l.secret(field+".key", *spec.Key))
		raw, err := base64.StdEncoding.DecodeString(text)
		switch {
		case text == "": // already reported
		case err != nil || len(raw) != len(key.Key):
			l.errorf(field+".key", "must be 32 bytes in base64; generate a key with `openssl rand -base64 32`")
		}
		copy(key.Key[:], raw)
		keys = append(keys, key)
	}
	return keys
}
