package config

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/provider"
	"oncegate/transport/agentproto"
	"oncegate/transport/forward"
	"oncegate/transport/httpserver"
)

// A Config is a validated configuration with all defaults applied. It must not be modified.
// A request uses the same Config from start to finish, even across a reload.
type Config struct {
	Listen, Health, Admin string
	StateDir              string // absolute
	JournalDir            string // absolute
	Store                 Store
	Namespace             string
	PublicURL             *url.URL // scheme and host only; nil if not set
	TrustedProxies        []netip.Prefix
	ProxyProtocol         bool // trusted proxies must use the PROXY protocol
	StoreTimeout          time.Duration
	DrainDelay            time.Duration // how long to accept connections after SIGTERM
	DrainTimeout          time.Duration // how long to wait for running requests after that
	SpareStopTime         time.Duration // the part of termination_grace_period that a shutdown does not need
	MaxInFlight           int           // verified deliveries; not a setting
	MaxInFlightBytes      int64
	MaxSpooledBytes       int64         // all temporary files for bodies in StateDir; not a setting
	DeliveryLogRetention  time.Duration // 0 disables the delivery log
	AdminTokens           []AdminToken  // sorted by name
	AdminURL              *url.URL      // scheme and host only; nil if not set
	// EncryptionKeys is empty if encryption is disabled. The first key encrypts new data.
	EncryptionKeys []EncryptionKey
	LogLevel       string // debug, info, warn, error
	// Upstream receives the requests that match no route. It is the zero value if only the
	// routes have upstreams.
	Upstream Upstream
	Routes   []*Route // in file order
	Claims   Claims
	Queues   []*Queue // sorted by name
	// Warnings describes risky settings, one per line. They do not prevent startup. A warning
	// about a setting in the file has the form "FILE:LINE: routes.NAME.SETTING: MESSAGE".
	Warnings []string
	// Disabled is empty unless the Config was loaded with configfile.ForPages.
	Disabled Disabled `json:"-"`

	Objects []*ObjectKind // every kind used by objects, routes or pages
	Pages   []*Page       // sorted by name

	AgentKeyFile string
	// AgentKey may be nil if no route or queue uses the agent. It is never printed.
	AgentKey agentproto.Key `json:"-"`

	ProbeInterval time.Duration // 0 disables probes
	Notify        []Channel
	ProbeURLs     []*url.URL // scheme and host only

	// Site is the value of --site that selects this configuration. It is empty unless init has set
	// up the configuration for an additional site on the server.
	Site string `json:"-"`
	// FromInit is true if `oncegate init` has set up the site, and so should be used to change it.
	FromInit bool `json:"-"`

	Sources Sources `json:"-"`
}

// Sources describes what a Config was loaded from.
type Sources struct {
	Files []SourceFile // including secret files
	// SigningFiles are the names of those files that contain a route's signing secret.
	SigningFiles []string
	// InlineSecrets is true if the configuration file itself contains secrets, as opposed to
	// references to variables or files.
	InlineSecrets bool
	// Providers are the valid providers from providers_dir and presets.
	Providers provider.Catalog
}

// A SourceFile records the state of a file at the time when it was read.
type SourceFile struct {
	Name     string
	Limit    int64             // the largest allowed size in bytes
	Found    bool              // the user did not name the file
	Optional bool              // the file need not exist
	Sum      [sha256.Size]byte // of its content; never printed, because it would confirm a guess of a secret
	Readable bool
}

// Format prints the file's name for every verb, so that %#v cannot reveal its digest.
func (s SourceFile) Format(f fmt.State, _ rune) { fmt.Fprint(f, s.Name) }

// An AdminToken grants access to the admin API and the dashboard.
type AdminToken struct {
	Name     string
	Token    string `json:"-"` // never printed
	ReadOnly bool
}

// An EncryptionKey is an AES-256 key for stored data.
type EncryptionKey struct {
	ID  string
	Key [32]byte `json:"-"` // never printed
}

// String returns a one-line summary of c without secrets.
func (c *Config) String() string {
	return fmt.Sprintf("listen %s, upstream %s, store %s, %d routes", c.Listen, c.Upstream, c.Store, len(c.Routes))
}

// Format prints c.String for every verb, so that %#v cannot reveal secrets.
func (c *Config) Format(f fmt.State, _ rune) { fmt.Fprint(f, c.String()) }

// LogValue implements slog.LogValuer. It omits secrets.
func (c *Config) LogValue() slog.Value {
	routes := make([]string, len(c.Routes))
	for i, r := range c.Routes {
		routes[i] = r.String()
	}
	return slog.GroupValue(
		slog.String("listen", c.Listen), slog.String("health", c.Health), slog.String("admin", c.Admin),
		slog.String("state_dir", c.StateDir), slog.String("journal_dir", c.JournalDir), slog.String("upstream", c.Upstream.String()),
		slog.String("store", c.Store.String()), slog.String("namespace", c.Namespace), slog.Any("routes", routes),
	)
}

// Files returns the names of the files from which c was loaded, including secret files.
func (c *Config) Files() []string {
	var names []string
	for _, s := range c.Sources.Files {
		if s.Readable || !s.Optional {
			names = append(names, s.Name)
		}
	}
	return names
}

// Proxies returns the settings for determining a client's address and scheme.
func (c *Config) Proxies() httpserver.Proxies {
	https := c.PublicURL != nil && c.PublicURL.Scheme == "https"
	return httpserver.Proxies{Trusted: c.TrustedProxies, HTTPS: https, ProxyProtocol: c.ProxyProtocol}
}

// RoutesAndQueues returns the routes, and then the queues as routes.
func (c *Config) RoutesAndQueues() []*Route {
	all := slices.Clone(c.Routes)
	for _, q := range c.Queues {
		all = append(all, q.Route)
	}
	return all
}

// PublicRoutes returns all routes whose paths are intercepted, including the disabled ones.
func (c *Config) PublicRoutes() []*Route { return append(slices.Clip(c.Routes), c.Disabled.Routes...) }

// Endpoints returns the routes that share r's URL, including r, in configuration order.
func (c *Config) Endpoints(r *Route) []*Route { return EndpointsOf(r, c.PublicRoutes()) }

// EndpointsOf returns those of routes that share r's URL, in the same order.
func EndpointsOf(r *Route, routes []*Route) (endpoints []*Route) {
	for _, other := range routes {
		if r.Pattern.SameURL(&other.Pattern) {
			endpoints = append(endpoints, other)
		}
	}
	return endpoints
}

// NeedsRestart returns the settings that differ between c and next and that a running
// process cannot change. If there are any, the caller must reject the whole reload.
func (c *Config) NeedsRestart(next *Config) (fields []string) {
	note := func(field string, same bool) {
		if !same {
			fields = append(fields, field)
		}
	}
	note("listen", c.Listen == next.Listen)
	note("proxy_protocol", c.ProxyProtocol == next.ProxyProtocol)
	note("health", c.Health == next.Health)
	note("admin", c.Admin == next.Admin)
	note("claims", slices.Equal(c.Claims.Addresses, next.Claims.Addresses))
	note("state_dir", c.StateDir == next.StateDir)
	note("journal_dir", c.JournalDir == next.JournalDir)
	note("store", c.Store.equal(next.Store))
	note("store_timeout", c.StoreTimeout == next.StoreTimeout)
	note("namespace", c.Namespace == next.Namespace)
	note("encryption_keys", slices.Equal(c.EncryptionKeys, next.EncryptionKeys))
	note("delivery_log_retention", c.DeliveryLogRetention == next.DeliveryLogRetention)
	return fields
}

// Disabled describes the parts of a configuration that the loader left out because of errors.
type Disabled struct {
	// Routes and Queues have only the fields that are needed to recognize their requests.
	Routes []*Route
	Queues []*Queue
	// Store is not nil if the store must not be opened.
	Store error
	// Errors has the first error of each disabled route or queue, by name. The key "" has the
	// first error in any other setting. The messages contain no secrets.
	Errors map[string]string

	// Cause contains all errors of the configuration.
	Cause error
}

// Has reports whether r, a route or a queue, is disabled.
func (d *Disabled) Has(r *Route) bool { return d.Errors[r.Name] != "" }

// An Upstream is the address of the app.
type Upstream forward.Upstream

// String returns the upstream's URL as it is written in the configuration.
func (up Upstream) String() string {
	s := up.Scheme + "://" + up.Address
	if up.Address != "" && up.Address[0] == '/' {
		s = map[string]string{"unix": "http+unix:", "fcgi": "fcgi+unix:"}[up.Scheme] + up.Address
	}
	if up.Root != "" {
		s += "?root=" + up.Root
	}
	return s
}

// ParseOrigin parses an http or https URL that has no path, query, fragment or credentials.
func ParseOrigin(text string) (origin *url.URL, ok bool) {
	u, err := url.Parse(text)
	if err != nil || !IsWebScheme(u.Scheme) || u.Hostname() == "" {
		return nil, false
	}
	if strings.TrimSuffix(u.Path, "/") != "" || u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "" {
		return nil, false
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, true
}

// IsWebScheme reports whether a URL's scheme is http or https.
func IsWebScheme(scheme string) bool { return scheme == "https" || scheme == "http" }

// AsPublic sets the host and headers of a delivery that oncegate generates, so that it
// appears to have reached route r through public_url. Apps often reject other hosts and
// redirect plain HTTP. Call AsPublic before signing the delivery.
func (c *Config) AsPublic(d *delivery.Delivery, r *Route) {
	if c.PublicURL != nil {
		d.Host = r.Origin(c.PublicURL).Host
		d.Header.Set("X-Forwarded-Proto", c.PublicURL.Scheme)
	}
	if !r.Pattern.ServesHost(d.Host) {
		d.Host = r.Pattern.Hosts[0]
	}
}
