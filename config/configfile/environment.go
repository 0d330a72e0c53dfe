package configfile

// envSettings lists the environment variables that override settings. A field's env tag is the
// variable's name without envPrefix, and its yaml tag is the setting's name.
//
// The values are read as text, and then decoded like values in the file. Both sources therefore
// accept the same syntax, and no syntax error quotes a value.
type envSettings struct {
	Store envStore

	Listen                 string   `env:"LISTEN" yaml:"listen"`
	Health                 string   `env:"HEALTH" yaml:"health"`
	Admin                  string   `env:"ADMIN" yaml:"admin"`
	AdminURL               string   `env:"ADMIN_URL" yaml:"admin_url"`
	StateDir               string   `env:"STATE_DIR" yaml:"state_dir"`
	JournalDir             string   `env:"JOURNAL_DIR" yaml:"journal_dir"`
	Upstream               string   `env:"UPSTREAM" yaml:"upstream"`
	UpstreamBind           string   `env:"UPSTREAM_BIND" yaml:"upstream_bind"`
	StoreTimeout           string   `env:"STORE_TIMEOUT" yaml:"store_timeout"`
	Namespace              string   `env:"NAMESPACE" yaml:"namespace"`
	PublicURL              string   `env:"PUBLIC_URL" yaml:"public_url"`
	ProbeInterval          string   `env:"PROBE_INTERVAL" yaml:"probe_interval"`
	ProbeURLs              []string `env:"PROBE_URLS" yaml:"probe_urls"`
	Notify                 []string `env:"NOTIFY" yaml:"notify"`
	TrustedProxies         []string `env:"TRUSTED_PROXIES" yaml:"trusted_proxies"`
	ProxyProtocol          string   `env:"PROXY_PROTOCOL" yaml:"proxy_protocol"`
	MaxInFlightBytes       string   `env:"MAX_IN_FLIGHT_BYTES" yaml:"max_in_flight_bytes"`
	DrainDelay             string   `env:"DRAIN_DELAY" yaml:"drain_delay"`
	DrainTimeout           string   `env:"DRAIN_TIMEOUT" yaml:"drain_timeout"`
	TerminationGracePeriod string   `env:"TERMINATION_GRACE_PERIOD" yaml:"termination_grace_period"`
	MultiHost              string   `env:"MULTI_HOST" yaml:"multi_host"`
	DeliveryLogRetention   string   `env:"DELIVERY_LOG_RETENTION" yaml:"delivery_log_retention"`
	LogLevel               string   `env:"LOG_LEVEL" yaml:"log_level"`
	AgentKeyFile           string   `env:"AGENT_KEY_FILE" yaml:"agent_key_file"`
	ProvidersDir           string   `env:"PROVIDERS_DIR" yaml:"providers_dir"`
	Claims                 []string `env:"CLAIMS" yaml:"claims"`

	Mode               string   `env:"MODE" yaml:"mode"`
	OnUnknown          string   `env:"ON_UNKNOWN" yaml:"on_unknown"`
	MaxUnknownAttempts string   `env:"MAX_UNKNOWN_ATTEMPTS" yaml:"max_unknown_attempts"`
	AppLimit           string   `env:"APP_LIMIT" yaml:"app_limit"`
	Retention          string   `env:"RETENTION" yaml:"retention"`
	Lease              string   `env:"LEASE" yaml:"lease"`
	Wait               string   `env:"WAIT" yaml:"wait"`
	AgentPrefix        string   `env:"AGENT_PREFIX" yaml:"agent_prefix"`
	OnMismatch         string   `env:"ON_MISMATCH" yaml:"on_mismatch"`
	StoreRequests      string   `env:"STORE_REQUESTS" yaml:"store_requests"`
	MaxBody            string   `env:"MAX_BODY" yaml:"max_body"`
	OnMissingKey       string   `env:"ON_MISSING_KEY" yaml:"on_missing_key"`
	OnStoreOutage      string   `env:"ON_STORE_OUTAGE" yaml:"on_store_outage"`
	OnOverload         string   `env:"ON_OVERLOAD" yaml:"on_overload"`
	MaxStoredResponse  string   `env:"MAX_STORED_RESPONSE" yaml:"max_stored_response"`
	Redact             []string `env:"REDACT" yaml:"redact"`
	ReplayHeaders      []string `env:"REPLAY_HEADERS" yaml:"replay_headers"`
	ProbeExactURL      string   `env:"PROBE_EXACT_URL" yaml:"probe_exact_url"`
	UnknownStatuses    []string `env:"UNKNOWN_STATUSES" yaml:"unknown_statuses"`
}

// envStore lists the variables for the settings under store.
type envStore struct {
	URL         string   `env:"STORE" yaml:"url"`
	User        string   `env:"STORE_USER" yaml:"user"`
	Password    string   `env:"STORE_PASSWORD" yaml:"password"`
	Pool        string   `env:"STORE_POOL" yaml:"pool"`
	Schema      string   `env:"STORE_SCHEMA" yaml:"schema"`
	Migrate     string   `env:"STORE_MIGRATE" yaml:"migrate"`
	Replicas    string   `env:"STORE_REPLICAS" yaml:"replicas"`
	AcceptRisks []string `env:"STORE_ACCEPT_RISKS" yaml:"accept_risks"`
}
