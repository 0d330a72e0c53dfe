package config

import (
	"net/netip"
	"net/url"
	"time"

	"oncegate/config/order"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/transport/clientip"
	"oncegate/transport/httpserver"
	"oncegate/transport/routing"
	"oncegate/verify"
)

// A Config is what oncegate runs by: checked, complete, immutable. A request
// takes the pointer to it once and keeps to it.
type Config struct {
	Listen, Health, Admin string
	StateDir              string // absolute
	JournalDir            string // absolute
	Store                 Store
	Namespace             string
	PublicURL             *url.URL // scheme and host only; nil where none is configured
	TrustedProxies        []netip.Prefix
	ProxyProtocol         bool // connections of trusted proxies begin with it
	HTTPServer            httpserver.Implementation
	StoreTimeout          time.Duration
	DrainDelay            time.Duration // new connections are still served this long after SIGTERM
	DrainTimeout          time.Duration // then what is in flight has this long to finish
	MaxInFlight           int
	MaxInFlightBytes      int64
	// Of bodies that pass through. The size is 0 where any may come, and Unsaid.
	ClientBodyTimeout  time.Duration
	ClientBodyMinRate  int64 // bytes a second; 0: any progress will do
	ClientMaxBodySize  int64
	ClientBodyTempPath string // absolute
	ClientBodyTempSize int64
	EvidenceRetention  time.Duration // 0: no evidence is kept
	AdminTokens        []AdminToken  // in the order of their names
	AdminURL           *url.URL      // scheme and host only; nil where none is configured
	AdminSession       time.Duration
	// EncryptionKeys: the first one encrypts. None: nothing is encrypted.
	EncryptionKeys []EncryptionKey
	LogLevel       string // debug, info, warn, error
	LogFormat      string // auto, json, text
	// Upstream is where what is on no route goes; its zero value, where every
	// route has its own and the top level has none.
	Upstream Upstream
	Routes   []*Route // in the order of the file
	Claims   Claims
	Queues   []*Queue // in the order of their names
	// Warnings are what a person should look at, one line each; none of them
	// keeps oncegate from starting.
	Warnings []string

	Objects       []*order.Kind // all that are named anywhere
	Pages         []*Page       // in the order of their names
	PagesInFlight int

	Staging       bool          // drills are allowed
	ProbeInterval time.Duration // 0: routes are not probed
	ProbeURLs     []*url.URL    // scheme and host only

	// literal says that secrets stand in the configuration file itself.
	literal bool
	sources []source // the files that it was made from, those of secrets included
}

// Unsaid is what a number is that nobody has said.
const Unsaid = -1

// An AdminToken lets its holder use the operators' listener.
type AdminToken struct {
	Name     string
	Token    string `json:"-"` // never printed
	ReadOnly bool
}

// An EncryptionKey encrypts what is stored.
type EncryptionKey struct {
	ID  string
	Key [32]byte `json:"-"` // never printed
}

// An Upstream says where the app is.
type Upstream struct {
	// Scheme is http, https, unix (HTTP over a unix socket) or fcgi.
	Scheme string
	// Address is host:port, or the absolute path of a socket.
	Address string
	// Host is the name for TLS; the Host header is always the sender's.
	Host string
	// Root is the document root of an fcgi upstream, an absolute path.
	Root string
	// IdleTimeout bounds how long an unused connection is kept; 0 keeps none.
	IdleTimeout time.Duration
}

// A Store says where claims are kept.
type Store struct {
	Kind string // sqlite, postgres, mysql, redis
	// URL is complete, credentials included: never printed. Its scheme is
	// postgres, mysql, redis, rediss, redis+cluster or rediss+cluster; it is
	// empty for sqlite.
	URL        string `json:"-"`
	Path       string // sqlite: the file, absolute
	Pool       int    // 0: the store's own choice
	Schema     string // postgres; empty: the first of the search path
	ExecMode   string // postgres; empty: the store's own choice
	Migrate    string // auto or never
	Replicas   int    // redis
	AcceptWeak []string
}

// A Mode says what a route does with its deliveries.
type Mode string

const (
	ModeEnforce Mode = "enforce"
	ModeObserve Mode = "observe"
	ModeOff     Mode = "off"
)

// A Route is one configured path: where deliveries of one provider arrive,
// complete with what the preset, the file's top level and the built-in
// defaults say.
type Route struct {
	Name, Path string // the path, or what paths begin with
	// Pattern says which requests are the route's: Path and what goes with it.
	Pattern  routing.Pattern
	Provider string // the preset's name; empty without one
	Scope    string // the route's name unless it says otherwise
	Methods  []string
	Mode     Mode
	Upstream Upstream
	// WhenVerified: Mode is ModeEnforce, but what bears no signature is forwarded
	// unclaimed, not refused.
	WhenVerified bool
	Inbox        Inbox
	// Ordering is turn, delay, newest_by and run; nil where the route has none of them.
	Ordering *order.Rules
	// Verifier is nil where `verify: none` was written out, and on a route that
	// is observed because its provider signs nothing.
	Verifier *verify.Verifier
	// Rules are nil on a route that has neither key nor tags, which is never
	// enforced. Where the route names its caller, that is the key's first part.
	Rules         *keyextract.Rules
	Batches       bool // each is set: a delivery may hold several events
	SplitBatches  bool // the app gets a batch's new events alone
	HasGuard      bool
	KeySigned     bool // the key lies within what is signed
	PayloadSigned bool // the body does, or a part of it
	KeyHandmade   bool // no preset says which IDs are events
	// PayloadsVary: the route or its preset says what is to become of another payload
	// under a known key, or the preset that there may be one. Else it is a mismatch
	// that somebody should hear of.
	PayloadsVary bool
	// RefuseUndone: a mismatch is refused also where the event is not done.
	RefuseUndone         bool
	Handshakes           []Handshake
	OnMissingKey         Fallback
	OnMismatch           MismatchPolicy
	OnStoreOutage        Fallback
	OnOverload           Fallback
	OnUnknown            UnknownPolicy
	Witness              *RouteWitness  // nil unless OnUnknown is witness
	Attempts             int            // 0: no limit
	UnknownStatuses      StatusSet      // holds no 2xx but 202
	Statuses             map[string]int // result word → status, where the provider wants another
	Record               RecordPolicy
	Redact               []string // headers that a request which is kept when done loses: what the route says, what carries the secret it is verified by, and of what the key is a digest
	ReplayHeaders        []string // of the app's answer, beside those that every route replays; canonical
	Wait                 time.Duration
	SenderTimeout        time.Duration // 0: not known
	RetriesFor           time.Duration // 0: not known, or NeverRetries
	NeverRetries         bool
	Lease, AppLimit      time.Duration // AppLimit 0: the app ends with its connection
	UpstreamTimeout      time.Duration
	Retention            time.Duration
	MaxBody, MaxAnswer   int64
	MismatchCoversTarget bool             // the payload digest takes in method and target
	DashboardURL         string           // with {key} and {TAG} in it; empty: none
	Preset               *provider.Preset // nil without one
	Payments             bool             // an event that runs twice may cost somebody money
	Bare                 bool             // refusals have no body
	Sample               provider.Sample  // may be Empty
	Probe                provider.Probe
	DoubleSubmit         *DoubleSubmit // nil unless its deliveries are the app's own forms
	// Public: only the app knows its callers, so anybody can make claims. Their requests hold
	// credentials, and the callers hear the app's answer themselves.
	Public bool

	keyedBy keyextract.Spec // what its event keys are made of
}

// KeepsNoRequest reports whether not even a claim whose outcome is unknown keeps its request.
func (r *Route) KeepsNoRequest() bool { return r.Public && r.Record == RecordNone }

// RetryWindow is how long after its first delivery an event may still come again by
// the sender's own doing. A claim that is not done by then is unfinished.
func (r *Route) RetryWindow() time.Duration {
	switch {
	case r.RetriesFor > 0:
		return r.RetriesFor
	case r.NeverRetries:
		return r.Lease + r.AppLimit // its one attempt has ended
	}
	return unknownRetryWindow
}

// unknownRetryWindow is for senders of whom it is not known how long they retry: as
// long as most of the known ones do.
const unknownRetryWindow = 3 * day

// A Handshake is a request of the provider's that is no event.
type Handshake struct {
	Name     string
	Methods  []string
	Unsigned bool // accepted without a signature, wherever When holds
	When     *keyextract.Match
}

// A StatusSet is a set of HTTP statuses.
type StatusSet [600]bool

// Has reports whether status is in the set; a status outside 0..599 never is.
func (s *StatusSet) Has(status int) bool {
	return status >= 0 && status < len(s) && s[status]
}

// Proxies returns what is known of the proxies in front.
func (c *Config) Proxies() clientip.Proxies {
	https := c.PublicURL != nil && c.PublicURL.Scheme == "https"
	return clientip.Proxies{Trusted: c.TrustedProxies, HTTPS: https, Spoken: c.ProxyProtocol}
}
