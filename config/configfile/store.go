package configfile

import (
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/config"
)

// storeForms returns the message that lists the valid forms of store.url.
func storeForms() string {
	var prefixes []string
	for _, d := range config.StoreDrivers {
		for _, scheme := range d.Schemes {
			prefixes = append(prefixes, scheme+"://")
		}
	}
	last := len(prefixes) - 1
	return "must be sqlite, sqlite:/path/to/file, laravel, or a URL that begins with " + strings.Join(prefixes[:last], ", ") + " or " + prefixes[last]
}

var pgIdentifier = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,62}$`)

const maxPool = 1000

func (l *loader) compileStore(stateDir string) config.Store {
	s := l.store
	store := config.Store{
		Pool: value(s.Pool), Schema: value(s.Schema),
		Migrate: "auto", Replicas: value(s.Replicas), AcceptRisks: s.AcceptRisks,
	}
	if s.URL == nil {
		l.errorf("store.url", "is missing; %s", storeForms())
		return store
	}
	text := *s.URL
	if strings.HasPrefix(text, "file:") {
		if text = strings.TrimSpace(l.secret("store.url", text)); text == "" {
			return store
		}
	}
	if text == "laravel" {
		var err error
		if text, err = l.laravelStore(); err != nil {
			l.errorf("store.url", "%s", err)
			return store
		}
	}
	if text == "sqlite" || strings.HasPrefix(text, "sqlite:") {
		l.sqliteStore(&store, text, stateDir)
	} else {
		l.serverStore(&store, text)
	}
	if s.Migrate != nil {
		store.Migrate = *s.Migrate
		l.oneOf("store.migrate", s.Migrate, "auto", "never")
	}
	l.checkStore(store)
	if l.options.ValidateStore != nil && store.Kind != "" && !l.hasError("store") {
		if err := l.options.ValidateStore(store); err != nil {
			l.errorf("store.url", "%s", err)
		}
	}
	return store
}

// DefaultNamespace is the namespace of a SQLite store if none is configured.
const DefaultNamespace = "default"

// DefaultStorePath returns the file that store: sqlite means.
func DefaultStorePath(stateDir string) string { return filepath.Join(stateDir, "oncegate.db") }

func (l *loader) sqliteStore(store *config.Store, text, stateDir string) {
	store.Kind = "sqlite"
	const none = "is not supported with SQLite; remove it"
	if l.store.User != nil {
		l.errorf("store.user", none)
	}
	if l.store.Password != nil {
		l.errorf("store.password", none)
	}
	if text == "sqlite" {
		store.Path = DefaultStorePath(stateDir)
		return
	}
	path, err := url.PathUnescape(strings.TrimPrefix(strings.TrimPrefix(text, "sqlite:"), "//"))
	if err != nil || !absolute(path) {
		l.errorf("store.url", "must use an absolute path, such as sqlite:/path/to/file")
	}
	store.Path = filepath.Clean(path)
}

// serverStore parses the URL of a database server. It does not pass on errors from
// url.Parse, because they quote the URL with its password.
func (l *loader) serverStore(store *config.Store, text string) {
	u, err := url.Parse(text)
	if err != nil {
		l.errorf("store.url", "is not a valid URL; check the host and port, and move credentials with special characters to store.user and store.password")
		return
	}
	driver, _, ok := driverForScheme(u.Scheme)
	switch {
	case !ok:
		l.errorf("store.url", "%s", storeForms())
		return
	case hasUnescapedPassword(u):
		l.errorf("store.url", unescapedPasswordMessage)
	case u.Hostname() == "" && u.Query().Get(driver.SocketParameter) == "":
		l.errorf("store.url", "has no host; for a Unix socket, add ?host=/folder with PostgreSQL, or ?unix_socket=/file with MySQL")
	case u.Port() != "" && !validPort(u.Port()):
		l.errorf("store.url", "has an invalid port")
	case u.Fragment != "":
		l.errorf("store.url", "must not contain #; write it as %%23 in a password, or use store.password")
	}
	store.Kind = driver.Kind
	adaptAppURL(u)
	user, password := value(l.store.User), ""
	if l.store.Password != nil {
		password = l.secret("store.password", *l.store.Password)
	}
	switch {
	case l.store.User == nil && l.store.Password == nil:
	case u.User != nil:
		l.errorf("store.url", "contains credentials, but store.user or store.password is also set; use only one of the two forms")
	case l.store.User == nil && !driver.PasswordAlone && l.knowsStore():
		l.errorf("store.user", "is required with store.password")
	case l.store.Password == nil:
		u.User = url.User(user)
	default:
		u.User = url.UserPassword(user, password)
	}
	store.URL = u.String()
}

const unescapedPasswordMessage = "has an @ after the host, probably because the password is not escaped; write / as %%2F, ? as %%3F, # as %%23 and @ as %%40"

// hasUnescapedPassword reports whether a /, ? or # in the password seems to have ended the
// host early. The rest of the password could then be logged as the database name. An @ in a
// parameter value, as in user=app@server, is allowed.
func hasUnescapedPassword(u *url.URL) bool {
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		before, after, found := strings.Cut(parameter, "@")
		inValue := strings.Contains(before, "=") && !strings.Contains(after, "/")
		if found && !inValue {
			return true
		}
	}
	return u.Host != "" && strings.Contains(u.EscapedPath()+u.Fragment, "@")
}

// checkStore validates the store's settings and rejects those that its kind does not
// support.
func (l *loader) checkStore(store config.Store) {
	s := l.store
	if store.Pool < 0 || store.Pool > maxPool {
		l.errorf("store.pool", "must be between 0 and %d", maxPool)
	}
	if !store.IsFile() && store.Pool == 1 {
		l.errorf("store.pool", "must be at least 2, because reads and writes use separate connections")
	}
	if s.Schema != nil {
		l.checkSupported(store, "schema")
	}
	if s.Schema != nil && !pgIdentifier.MatchString(*s.Schema) {
		l.errorf("store.schema", "must be an identifier of at most 63 letters, digits and _")
	}
	if s.Replicas != nil && l.knowsStore() {
		l.checkSupported(store, "replicas")
	}
	if store.Replicas < 0 || store.Replicas > 16 {
		l.errorf("store.replicas", "must be between 0 and 16")
	}
	l.checkRisks(store.Driver())
}

// knowsStore reports whether the store's URL is the real one, and not a stand-in for a pod's.
func (l *loader) knowsStore() bool { return l.options.PodMounts == nil }

// checkSupported records an error if the store's driver does not support a setting.
func (l *loader) checkSupported(store config.Store, setting string) {
	if store.Kind == "" || slices.Contains(store.Driver().Settings, setting) {
		return
	}
	var supported []string
	for _, d := range config.StoreDrivers {
		if slices.Contains(d.Settings, setting) {
			supported = append(supported, d.Title)
		}
	}
	l.errorf("store."+setting, "is for %s only; remove it", strings.Join(supported, " and "))
}

// checkRisks rejects unknown names in store.accept_risks, to catch typos. Names for other
// kinds of store are allowed, so that environments can share one list.
func (l *loader) checkRisks(driver config.StoreDriver) {
	known := map[string]bool{}
	for _, d := range config.StoreDrivers {
		for _, name := range d.Risks() {
			known[name] = true
		}
	}
	for i, name := range l.store.AcceptRisks {
		if !known[name] {
			l.errorf(item("store.accept_risks", i), "is not a known risk; for this store, use one of %s", strings.Join(driver.Risks(), ", "))
		}
	}
}

// acceptsRisk reports whether store.accept_risks contains the given name.
func acceptsRisk(s config.Store, risk string) bool { return slices.Contains(s.AcceptRisks, risk) }

// checkLargest warns if the largest allowed event may not fit in the store.
func (l *loader) checkLargest(c *config.Config) {
	if c.Store.Kind == "" {
		return
	}
	largest := c.MaxStoredBytes()
	if advice := c.Store.Driver().SizeWarning(largest); advice != "" {
		l.warn("store", "max_body and max_stored_response allow records of %s, which may not fit: %s", readable(largest), advice)
	}
}
