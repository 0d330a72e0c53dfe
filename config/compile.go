package config

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"oncegate/transport/httpserver"
)

var (
	routeName  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)
	visible64  = regexp.MustCompile(`^[\x21-\x7e]{1,64}$`)
	visible128 = regexp.MustCompile(`^[\x21-\x7e]{1,128}$`)
)

// maxRoutes bounds the labels that metrics and logs can have.
const maxRoutes = 1000

// compile makes the Config of what the layers say, and notes every fault.
func (l *loader) compile() *Config {
	l.checkTop()
	c := &Config{
		Listen: value(l.top.Listen), Health: value(l.top.Health), Admin: value(l.top.Admin),
		StoreTimeout: value(l.top.StoreTimeout),
		DrainDelay:   value(l.top.DrainDelay), DrainTimeout: value(l.top.DrainTimeout),
		MaxInFlight: value(l.top.MaxInFlight), MaxInFlightBytes: int64(value(l.top.MaxInFlightBytes)),
		ClientBodyTimeout: value(l.top.ClientBodyTimeout), ClientBodyMinRate: int64(value(l.top.ClientBodyMinRate)),
		ClientMaxBodySize: int64(or(l.top.ClientMaxBodySize, Unsaid)), ClientBodyTempSize: int64(value(l.top.ClientBodyTempSize)),
		LogLevel: value(l.top.LogLevel), LogFormat: value(l.top.LogFormat), EvidenceRetention: value(l.top.EvidenceRetention),
	}
	l.checkListeners(c)
	c.StateDir = l.stateDir()
	c.JournalDir = l.ownDir("journal_dir", l.top.JournalDir, c.StateDir)
	c.ClientBodyTempPath = l.ownDir("client_body_temp_path", l.top.ClientBodyTempPath, c.StateDir)
	c.Store = l.compileStore(c.StateDir)
	l.checkSurroundings(c)
	c.Namespace = l.namespace(c.Store.Kind)
	c.PublicURL = l.publicURL()
	c.ProbeInterval, c.ProbeURLs = l.probes()
	c.Staging = value(l.top.Staging)
	c.HTTPServer = httpserver.Implementation(value(l.top.HTTPServer))
	c.TrustedProxies = l.trustedProxies()
	c.ProxyProtocol = value(l.top.ProxyProtocol)
	if c.ProxyProtocol && len(l.top.TrustedProxies) == 0 {
		l.fault("proxy_protocol", "needs trusted_proxies: whoever may say whose a connection is can be anybody")
	}
	c.AdminTokens = l.adminTokens()
	l.compilePage(c)
	l.checkExposed(c)
	c.EncryptionKeys = l.encryptionKeys()
	if l.top.Upstream != nil {
		c.Upstream = l.upstream("upstream", *l.top.Upstream)
	}
	l.compileObjects(c)
	switch {
	case len(l.order) == 0 && len(l.top.Scopes) == 0 && len(l.top.Queues) == 0:
		l.fault("routes", "has no route: nothing would be claimed")
	case len(l.order) > maxRoutes:
		l.fault("routes", "has more than %d routes", maxRoutes)
	default:
		c.Routes = l.compileRoutes(c)
	}
	l.compilePages(c)
	l.checkOrder(c)
	c.Claims = l.compileClaims(c)
	c.Queues = l.compileQueues(c)
	l.checkLargest(c)
	return c
}

// value is what a pointer points to; the zero value where a fault left nothing.
func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// visible reports whether there is something to see of r: not of blanks, controls
// and marks such as those that some editors begin a file with.
func visible(r rune) bool {
	return !unicode.IsSpace(r) && !unicode.IsControl(r) && !unicode.Is(unicode.Cf, r)
}

// stateDir finds the folder, and does not make it.
func (l *loader) stateDir() string {
	dir := value(l.top.StateDir)
	env := l.vars.env
	switch {
	case dir != "":
	case l.top.StateDir != nil:
		l.fault("state_dir", "is empty; name a folder")
		return ""
	case env["STATE_DIRECTORY"] != "":
		dir, _, _ = strings.Cut(env["STATE_DIRECTORY"], ":") // systemd lists several so
	case filepath.IsAbs(env["XDG_STATE_HOME"]):
		dir = filepath.Join(env["XDG_STATE_HOME"], "oncegate")
	case env["HOME"] != "":
		dir = filepath.Join(env["HOME"], ".local", "state", "oncegate")
	default:
		l.fault("state_dir", "is not given, and neither STATE_DIRECTORY, XDG_STATE_HOME nor HOME is set to find one; name a folder that outlives a deploy")
		return ""
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		l.fault("state_dir", "can't be made absolute (%s); write it from the root on", err)
	}
	return abs
}

// ownDir is a folder that is the state folder unless another is given.
func (l *loader) ownDir(field string, dir *string, stateDir string) string {
	if dir == nil {
		return stateDir
	}
	if *dir == "" {
		l.fault(field, "is empty; name a folder, or leave it out for the state folder")
		return ""
	}
	abs, err := filepath.Abs(*dir)
	if err != nil {
		l.fault(field, "can't be made absolute (%s); write it from the root on", err)
	}
	return abs
}

func (l *loader) namespace(storeKind string) string {
	switch {
	case l.top.Namespace == nil && storeKind == "sqlite":
		return "default"
	case l.top.Namespace == nil && storeKind != "":
		l.fault("namespace", "is required with a store that other apps may share; name this app, as in namespace: shop")
	case l.top.Namespace != nil && !visible64.MatchString(*l.top.Namespace):
		l.fault("namespace", "must be 1 to 64 characters of visible ASCII")
	}
	return value(l.top.Namespace)
}

func (l *loader) trustedProxies() (prefixes []netip.Prefix) {
	for i, text := range l.top.TrustedProxies {
		prefix, err := netip.ParsePrefix(text)
		if addr, addrErr := netip.ParseAddr(text); err != nil && addrErr == nil && addr.Zone() == "" {
			prefix, err = addr.Prefix(addr.BitLen())
		}
		switch {
		case err != nil:
			l.fault(item("trusted_proxies", i), "must be an address or a prefix, as in 10.0.0.0/8")
		case prefix != prefix.Masked():
			l.fault(item("trusted_proxies", i), "has bits set beyond its prefix length; did you mean %s?", prefix.Masked())
		default:
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// item is the field of one item of a list.
func item(field string, i int) string { return fmt.Sprintf("%s[%d]", field, i) }

// maxSecretFile bounds a file that holds one secret; a certificate chain fits.
const maxSecretFile = 64 << 10

// secret returns the secret that text is, or that stands in the file it names,
// less one trailing newline there (editors and `kubectl create secret` add it).
func (l *loader) secret(field, text string) string {
	path, ok := strings.CutPrefix(text, "file:")
	if ok {
		if !filepath.IsAbs(path) {
			l.fault(field, "must name its file from the root on: file:/path")
			return ""
		}
		data, err := l.read(path, maxSecretFile)
		if err != nil {
			l.fault(field, "can't read its file: %s", err)
			return ""
		}
		text = strings.TrimSuffix(strings.TrimSuffix(string(data), "\n"), "\r")
	}
	switch {
	case strings.ContainsFunc(text, visible):
		l.hidden = append(l.hidden, text)
	case ok:
		l.fault(field, "is empty: the file %s holds nothing but blanks", path)
	default:
		l.fault(field, "is empty; a secret that is missing must not let everyone in")
	}
	return text
}
