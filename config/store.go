package config

import (
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
)

// A Store configures the database that stores claims.
type Store struct {
	Kind string // one of the kinds in StoreDrivers
	// URL includes the credentials and must never be printed. Its scheme is spelled as
	// the driver expects. It is empty for SQLite.
	URL         string `json:"-"`
	Path        string // SQLite only: the absolute file path
	Pool        int    // 0 selects the driver's default
	Schema      string // PostgreSQL only; empty selects the search path
	Migrate     string // auto or never
	Replicas    int    // Redis only
	AcceptRisks []string
}

// String returns the store's URL or file path, without the user, password and query.
func (s Store) String() string {
	if s.Path != "" {
		return s.Kind + ":" + s.Path
	}
	u, err := url.Parse(s.URL)
	if err != nil {
		return s.Kind
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

// Format prints s.String for every verb, so that %#v cannot reveal the password.
func (s Store) Format(f fmt.State, _ rune) { fmt.Fprint(f, s.String()) }

// LogValue implements slog.LogValuer. It omits credentials.
func (s Store) LogValue() slog.Value { return slog.StringValue(s.String()) }

// IsFile reports whether the store is a SQLite file on this host, and not a server.
func (s Store) IsFile() bool { return s.Kind == "sqlite" }

// Accepting returns the setting that accepts further risks besides the current ones, for use in advice.
func (s Store) Accepting(risks ...string) string {
	all := slices.Concat(s.AcceptRisks, risks)
	slices.Sort(all)
	return "`store.accept_risks: [" + strings.Join(slices.Compact(all), ", ") + "]`"
}

func (s Store) equal(other Store) bool {
	weak := slices.Equal(s.AcceptRisks, other.AcceptRisks)
	return weak && s.Kind == other.Kind && s.URL == other.URL && s.Path == other.Path && s.Pool == other.Pool && s.Schema == other.Schema &&
		s.Migrate == other.Migrate && s.Replicas == other.Replicas
}

// SharesClaims reports whether c and other use the same store and namespace.
func (c *Config) SharesClaims(other *Config) bool {
	a, b := &c.Store, &other.Store
	return c.Namespace == other.Namespace && withoutPassword(a.URL) == withoutPassword(b.URL) && a.Path == b.Path && a.Schema == b.Schema
}

// withoutPassword returns a store's URL without its password. It keeps the user and the other
// parameters, because they can select a database or a schema.
func withoutPassword(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return text
	}
	u.User = url.User(u.User.Username())
	query := u.Query()
	query.Del("password")
	u.RawQuery = query.Encode()
	return u.String()
}

// MaxStoredBytes returns the largest amount of request and response data that one claim can
// store. It allows for a request even with store_requests: none, because a request is still
// stored if its outcome becomes unknown.
func (c *Config) MaxStoredBytes() (largest int64) {
	for _, r := range c.RoutesAndQueues() {
		if !r.Enforced() {
			continue
		}
		stored := max(r.MaxBody, r.MaxStoredResponse)
		if r.KeepsDoneRequests() {
			stored = r.MaxBody + r.MaxStoredResponse
		}
		largest = max(largest, stored)
	}
	return largest
}

// A StoreDriver describes one kind of store: which settings it accepts and what it can do.
type StoreDriver struct {
	// Kind is the value of Store.Kind, and Title is the name in messages and docs.
	Kind, Title string

	// LogPerReplica is true if each replica has a delivery log of its own.
	LogPerReplica bool

	// Schemes are the URL schemes that select the driver. Aliases maps other spellings to them.
	Schemes []string
	Aliases map[string]string
	// SocketParameter is the URL parameter that can name a Unix socket in place of a host.
	SocketParameter string
	// Settings lists the keys under store that only some drivers support.
	Settings []string
	// PasswordAlone is true if store.password does not need store.user.
	PasswordAlone bool
	// OwnRisks are the names of the weaknesses that the store's Check reports.
	OwnRisks []string
	// SizeWarning returns advice if a record of the given size in bytes may not fit, or "".
	SizeWarning func(size int64) string
}

// StoreDrivers lists every kind of store. To add a store, add an entry here, and one that
// opens it in cmd/oncegate/internal/stores.
var StoreDrivers = []StoreDriver{
	{
		Kind:        "sqlite",
		Title:       "SQLite",
		OwnRisks:    []string{"ephemeral", "filesystem"},
		SizeWarning: warnAbove(1_000_000_000, "SQLite's limit is 1,000,000,000 bytes"),
	},
	{
		Kind:            "postgres",
		Title:           "PostgreSQL",
		Schemes:         []string{"postgres"},
		Aliases:         map[string]string{"postgresql": "postgres", "pgsql": "postgres"},
		SocketParameter: "host",
		Settings:        []string{"schema"},
		OwnRisks:        []string{"exposed", "fsync", "isolation", "read_only", "row_security", "subscription", "synchronous_commit", "unlogged"},
		SizeWarning:     warnAbove(1<<30-1, "PostgreSQL's limit is just under 1 GiB"),
	},
	{
		Kind:            "mysql",
		Title:           "MySQL",
		Schemes:         []string{"mysql"},
		Aliases:         map[string]string{"mariadb": "mysql", "mysql2": "mysql"},
		SocketParameter: "unix_socket",
		OwnRisks:        []string{"binlog", "engine", "flush", "packet", "read_only"},
		SizeWarning: func(size int64) string {
			const defaultPacket = 16 << 20
			packet := 2*size + 4<<20
			if packet <= defaultPacket {
				return ""
			}
			return fmt.Sprintf("set the server's max_allowed_packet to at least %d (MariaDB's default is 16 MiB), "+
				"and verify it with `oncegate doctor`", min(packet, 1<<30))
		},
	},
	{
		Kind:          "redis",
		Title:         "Redis",
		LogPerReplica: true,
		Schemes:       []string{"redis", "rediss", "redis+cluster", "rediss+cluster", "redis+sentinel", "rediss+sentinel"},
		Settings:      []string{"replicas"},
		PasswordAlone: true,
		OwnRisks:      []string{"eviction", "fsync", "packet", "persistence", "read_only"},
		SizeWarning:   warnAbove(512<<20, "Redis's limit is 512 MiB unless you raise proto-max-bulk-len"),
	},
}

// Driver returns the entry of [StoreDrivers] for s, or the zero value if s has no valid URL.
func (s Store) Driver() StoreDriver {
	for _, d := range StoreDrivers {
		if d.Kind == s.Kind {
			return d
		}
	}
	return StoreDriver{}
}

// Risks returns the sorted values of store.accept_risks that apply to the driver's stores.
func (d StoreDriver) Risks() []string {
	names := append([]string{"acknowledged", "retention"}, d.OwnRisks...)
	slices.Sort(names)
	return names
}

// warnAbove returns a SizeWarning for a store whose records are limited to limit bytes.
func warnAbove(limit int64, advice string) func(int64) string {
	const otherFields = 1 << 20
	return func(size int64) string {
		if size+otherFields > limit {
			return advice
		}
		return ""
	}
}
