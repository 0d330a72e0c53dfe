package config

import (
	"time"

	"go.yaml.in/yaml/v3"

	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/witness"
)

// topLevel is what a file says, as written. A nil field was not written. The
// comments here and below are the rows of docs/reference/configuration.md.
type topLevel struct {
	// The format of this file; always 1.
	Version *int `yaml:"version"`
	// Address of the public listener, where senders and users arrive.
	Listen *string `yaml:"listen" env:"LISTEN"`
	// Address of the listener for /livez, /readyz and /metrics. It shows nothing secret and asks for no token.
	Health *string `yaml:"health" env:"HEALTH"`
	// Address of the operators' listener. It always asks for a token.
	Admin *string `yaml:"admin" env:"ADMIN"`
	// Where people open the page, if not at `admin` itself, without a path: https://oncegate.corp.example. The operators' listener answers to this name, and `oncegate attention` links to it.
	AdminURL *string `yaml:"admin_url" env:"ADMIN_URL"`
	// How long a login to the page lasts: 1s to 30d.
	AdminSession *time.Duration `yaml:"admin_session" env:"ADMIN_SESSION"`
	// Folder for the SQLite file, the journal and the admin token; it must outlive a deploy. Without it: $STATE_DIRECTORY (set by systemd), else oncegate in the XDG state folder.
	StateDir *string `yaml:"state_dir" env:"STATE_DIR"`
	// Folder for the journal, in which what the store did not take waits; several processes, on several hosts too, may share one. Without it: state_dir.
	JournalDir *string `yaml:"journal_dir" env:"JOURNAL_DIR"`
	// Where the app is: http://host:port, https://host:port, http+unix:/path/to.sock, fcgi://host:port?root=/app/public or fcgi+unix:/path/to.sock?root=/app/public. Over fcgi every request runs root's index.php, and no other script; PHP's error stream goes to the log as it is, secrets included. Required, unless every route has its own.
	Upstream *string `yaml:"upstream" env:"UPSTREAM"`
	// How long an unused connection to the app is kept. It must be shorter than the app's own limit; 0 keeps none. The default is 4s. Over fcgi none is ever kept.
	UpstreamIdleTimeout *time.Duration `yaml:"upstream_idle_timeout" env:"UPSTREAM_IDLE_TIMEOUT"`
	// Where claims are kept: sqlite, or a URL, or a mapping (see below).
	Store yaml.Node `yaml:"store"`
	// The longest a delivery waits for the store before it is answered `unavailable`.
	StoreTimeout *time.Duration `yaml:"store_timeout" env:"STORE_TIMEOUT"`
	// Which apps share claims: at most 64 characters of visible ASCII. Required unless the store is sqlite, where it is `default`.
	Namespace *string `yaml:"namespace" env:"NAMESPACE"`
	// What senders were told, without a path: https://shop.example. Needed by signatures that take in the URL, and by the probe.
	PublicURL *string `yaml:"public_url" env:"PUBLIC_URL"`
	// How often each route is probed through public_url, by http and https, to see that its deliveries still come to oncegate (docs/reference/url-matching.md). 0: never.
	ProbeInterval *time.Duration `yaml:"probe_interval" env:"PROBE_INTERVAL"`
	// Further addresses that are probed, one or a list: the site's other names, the server behind a CDN, a Service. Either oncegate must answer there, or no handler.
	ProbeURLs []string `yaml:"probe_urls" env:"PROBE_URLS"`
	// The app behind this configuration is a copy for tests: `oncegate drill` may send it events that it acts on.
	Staging *bool `yaml:"staging" env:"STAGING"`
	// Addresses and prefixes of the proxies in front; one or a list. What they say in X-Forwarded-* and X-Real-IP is believed and handed on as it is; what others say there is not, and the app gets their own address. Without it nobody is believed, and to what came the peer's address is appended.
	TrustedProxies []string `yaml:"trusted_proxies" env:"TRUSTED_PROXIES"`
	// Connections of trusted_proxies begin with the PROXY protocol (version 1 or 2), which says whose they are; those without it are closed. Other peers' are taken as they are.
	ProxyProtocol *bool `yaml:"proxy_protocol" env:"PROXY_PROTOCOL"`
	// The HTTP server for the `listen` address. `builtin` uses oncegate's faster server for ordinary HTTP/1.1 requests and Go's net/http for all others. `standard` uses net/http for every request; choose it if you suspect a problem in the built-in server. Connection limits, timeouts and graceful shutdown apply to both. Changing it requires a restart.
	HTTPServer *string `yaml:"http_server" env:"HTTP_SERVER"`
	// How many verified deliveries may be in flight at once; one more is answered `overload`. As many again (64 at least) may be on their way in: beyond that, the one that came first is given up (`unread`).
	MaxInFlight *int `yaml:"max_in_flight" env:"MAX_IN_FLIGHT"`
	// How many bytes of bodies, and of answers above 8 KiB, may be in flight at once. Unless it is set, it is no more than a quarter of the memory limit (the control group's, or ten ninths of GOMEMLIMIT), as long as the largest delivery fits. A quarter of it is for what is still being read and verified (more where `max_body` needs it): where that is full, what has held most for longest is given up (`unread`).
	MaxInFlightBytes *strictyaml.Size `yaml:"max_in_flight_bytes" env:"MAX_IN_FLIGHT_BYTES"`
	// How long the client of what passes through (no delivery) may send nothing of its body; then it is answered 408, and the app's connection ends. 0: any time.
	ClientBodyTimeout *time.Duration `yaml:"client_body_timeout" env:"CLIENT_BODY_TIMEOUT"`
	// How many bytes a second such a body must bring in the long run: a second without them uses up one of client_body_timeout, more than them restores it. 0: any byte restores all of it.
	ClientBodyMinRate *strictyaml.Size `yaml:"client_body_min_rate" env:"CLIENT_BODY_MIN_RATE"`
	// The largest body that passes through; a larger one is answered 413. 0: any. The default is any, and 256MiB for fcgi, where bodies are read whole before PHP-FPM is asked, so that none keeps a worker waiting.
	ClientMaxBodySize *strictyaml.Size `yaml:"client_max_body_size" env:"CLIENT_MAX_BODY_SIZE"`
	// Folder for what memory has no room for of such bodies (at most 1MiB of each is kept there, and a quarter of max_in_flight_bytes in all), in files without a name that are gone with the process. Without it: state_dir. 128 MiB of its disk are left free.
	ClientBodyTempPath *string `yaml:"client_body_temp_path" env:"CLIENT_BODY_TEMP_PATH"`
	// How many bytes may be there in all; beyond that uploads are answered 503.
	ClientBodyTempSize *strictyaml.Size `yaml:"client_body_temp_size" env:"CLIENT_BODY_TEMP_SIZE"`
	// How long new connections are still served after SIGTERM, while readiness already says no. Kubernetes needs a few seconds; 0 elsewhere.
	DrainDelay *time.Duration `yaml:"drain_delay" env:"DRAIN_DELAY"`
	// How long what is in flight then has to finish, before it is cut and marked unknown.
	DrainTimeout *time.Duration `yaml:"drain_timeout" env:"DRAIN_TIMEOUT"`
	// How long after SIGTERM the process is killed: Kubernetes' terminationGracePeriodSeconds, systemd's TimeoutStopSec. drain_delay, drain_timeout, store_timeout and 10s for what follows must fit in it. 0: not known, nothing is checked.
	KilledAfter *time.Duration `yaml:"killed_after" env:"KILLED_AFTER"`
	// Processes on several hosts serve this app, as in Kubernetes: a store that is a file is refused, since each host would have its own.
	SeveralHosts *bool `yaml:"several_hosts" env:"SEVERAL_HOSTS"`
	// How long it is kept what was decided and answered about each delivery, with the sender's address and what the app said (see below). 0: nothing is kept.
	EvidenceRetention *time.Duration `yaml:"evidence_retention" env:"EVIDENCE_RETENTION"`
	// The least level that is logged: debug, info, warn or error.
	LogLevel *string `yaml:"log_level" env:"LOG_LEVEL"`
	// The form of the log: json, one object a line; text, for people; or auto: text on a terminal, else json. Read at start only.
	LogFormat *string `yaml:"log_format" env:"LOG_FORMAT"`
	// Tokens for the operators' listener beside the one in the state folder, by the name that is written beside what they decide (see below).
	AdminTokens map[string]tokenSpec `yaml:"admin_tokens"`
	// Keys under which stored answers, kept requests and evidence are encrypted. The first one encrypts, all of them decrypt (see below).
	EncryptionKeys []keySpec `yaml:"encryption_keys"`
	// A folder of provider files, NAME.yaml each, which routes name as they do the built-in presets (docs/reference/provider-files.md). A relative path counts from this file.
	ProvidersDir *string `yaml:"providers_dir" env:"PROVIDERS_DIR"`
	// Provider files within this one, by name. They can have no anchors here, and ${NAME} in them is no variable.
	Presets map[string]yaml.Node `yaml:"presets"`
	// The routes, by name (see below). A name is at most 64 letters, digits, - and _.
	Routes map[string]routeSpec `yaml:"routes"`
	// Settings of the kinds of object that routes and pages take turns on, by name (docs/guides/ordering.md).
	Objects map[string]objectSpec `yaml:"objects"`
	// Pages of the app that take turns with deliveries, by name: where a customer returns to after paying.
	Pages map[string]pageSpec `yaml:"pages"`
	// How many requests for such pages may hold or await a turn at once; more pass without one, and are counted. The default is 64.
	PagesInFlight *int `yaml:"pages_in_flight" env:"PAGES_IN_FLIGHT"`
	// The queues that are consumed for a handler of the app's, by name (see below). With queues there need be no route.
	Queues map[string]queueSpec `yaml:"queues"`
	// What queue workers and `oncegate once` claim under, by name (see below). With scopes there need be no route.
	Scopes map[string]scopeSpec `yaml:"scopes"`
	// Where the claims API listens if there are scopes: unix:/path, or an address on loopback. The default is unix:/run/oncegate/claims.sock.
	Claims []string `yaml:"claims" env:"CLAIMS"`
	// The users who may come by its socket, by name or number, each with its scopes: {forge: [jobs/*]}. Without these and claims_tokens, whoever can open the socket may use every scope.
	ClaimsUsers map[string][]string `yaml:"claims_users"`
	// Tokens for the claims API, by name (see below). Required on loopback.
	ClaimsTokens map[string]claimsTokenSpec `yaml:"claims_tokens"`
	// The claims API begins nothing, and Laravel's workers take no job. What runs is settled.
	ClaimsPaused *bool `yaml:"claims_paused" env:"CLAIMS_PAUSED"`

	policy `yaml:",inline"`
}

// policy is what both the top level and a route may say.
type policy struct {
	// What is done with deliveries: enforce; inbox (stored, answered at once, and delivered later: docs/guides/inbox.md); when-verified (the same, but what has no signature or no key is forwarded unclaimed; with a preset about payments only where the route itself says it); observe (forwarded each time, and only counted); off (as if there were no route). A preset that is not safe to enforce makes enforce into observe, unless the route itself says enforce.
	Mode *string `yaml:"mode" env:"MODE"`
	// A delivery without a usable event key: refuse, or forward it unclaimed.
	OnMissingKey *string `yaml:"on_missing_key" env:"ON_MISSING_KEY"`
	// A delivery with the key of an earlier one, and another body: replay the stored answer, refuse, or run (the body's digest becomes part of the event key). Refuse (409) is the default for a key of your own making where the payload is signed, and where the key lies outside the signature; an event that is not done runs with its new body all the same, unless this is said, or the key is unsigned. Else, and where nothing of the payload is signed (token, basic, none) or batches hold several events, replay. Unless this or the preset says that bodies change, either is told: a metric, an alert, a warning in the log.
	OnMismatch *string `yaml:"on_mismatch" env:"ON_MISMATCH"`
	// The store is out of reach: refuse, or forward unclaimed. The default is forward where the sender never retries, unless the route is an inbox.
	OnStoreOutage *string `yaml:"on_store_outage" env:"ON_STORE_OUTAGE"`
	// A verified delivery finds too much in flight: refuse it, or forward it unclaimed, as far as there is room for that. The default is forward where the sender never retries. What is not verified is never forwarded.
	OnOverload *string `yaml:"on_overload" env:"ON_OVERLOAD"`
	// An attempt ended unknown: retry with the next delivery; hold until an operator decides; or ask a witness whether the effect exists.
	OnUnknown *string `yaml:"on_unknown" env:"ON_UNKNOWN"`
	// After how many endings without an answer of the app's own `retry` becomes `hold`. 0: no limit.
	Attempts *int `yaml:"attempts" env:"ATTEMPTS"`
	// Answers after which the outcome is unknown: statuses and classes, as in [5xx, -503]; a minus takes one out again. Of the 2xx only 202 can be one, for a sender to which it says "done in part".
	UnknownStatuses []string `yaml:"unknown_statuses" env:"UNKNOWN_STATUSES"`
	// What is kept of requests: none; unsettled (the whole request, until its claim is done); headers (the same, and then all but the body); full (for as long as the claim). `on_unknown: hold` and `witness` make it unsettled. Whatever it says, a claim whose outcome is unknown keeps its request, from attempt to attempt until it is done, where the attempt's process lived to write that. But a route with a `caller` that verifies nothing and is no inbox keeps requests only by its own `record` or `on_unknown`. Of a batch every event keeps the whole request, unless that would be more than 64 MiB in all: then none keeps it, and they can't be run again without the provider.
	Record *string `yaml:"record" env:"RECORD"`
	// Headers that a kept request loses when its claim is done, beside Authorization, Proxy-Authorization, Cookie and those that its `caller` stands in (unless it says `as`). A secret that the route is verified by and that arrives as it is (a token) is taken out wherever it stands: header, query, form, JSON; where it is put back for a rerun (not into a multipart form), that can be done.
	Redact []string `yaml:"redact" env:"REDACT"`
	// Headers of the app's answer that duplicates get too, beside Content-*, Cache-Control, ETag, Expires, Last-Modified, Link, Location and Vary. Never cookies, credentials, or what belongs to one connection.
	ReplayHeaders []string `yaml:"replay_headers" env:"REPLAY_HEADERS"`
	// How long a duplicate waits for the attempt that is running. The default is 80 % of `sender_timeout`, and 4s where that is not known.
	Wait *time.Duration `yaml:"wait" env:"WAIT"`
	// How long a settled claim is kept after its last change. It must be longer than the sender retries.
	Retention *time.Duration `yaml:"retention" env:"RETENTION"`
	// How long a running claim may go without renewal before it counts as lost: 1s to 10m.
	Lease *time.Duration `yaml:"lease" env:"LEASE"`
	// The longest the app can work on one request, its queue included: php-fpm's request_terminate_timeout and a third, by which that may be late. 0: the app ends with its connection.
	AppLimit *time.Duration `yaml:"app_limit" env:"APP_LIMIT"`
	// The longest an attempt waits for the app's answer. The default is `app_limit`, and 120s where that is 0.
	UpstreamTimeout *time.Duration `yaml:"upstream_timeout" env:"UPSTREAM_TIMEOUT"`
	// The largest body that a delivery may have.
	MaxBody *strictyaml.Size `yaml:"max_body" env:"MAX_BODY"`
	// The largest answer that is kept for replay. Of a larger one only status and headers are. 0 keeps no body at all. Of a batch every event keeps the whole answer, unless that would be more than 16 MiB in all: then the first one alone does.
	MaxAnswer *strictyaml.Size `yaml:"max_answer" env:"MAX_ANSWER"`
}

// routeSpec is what a file says about one route.
type routeSpec struct {
	// The path at which deliveries arrive. Every form of it that some app would take for the same path is the route too (docs/reference/url-matching.md). Required, unless path_prefix stands in its place. `path: /` with a `match` on the query is about every path.
	Path *string `yaml:"path"`
	// What the paths begin with, where the app's router passes further segments to one handler: /stripe/webhook takes /stripe/webhook/x too. In place of path.
	PathPrefix *string `yaml:"path_prefix"`
	// The app's router takes /Stripe/WEBHOOK for /stripe/webhook.
	PathIgnoreCase bool `yaml:"path_ignore_case"`
	// What must fit besides, one condition or a list of which all must: where a query, a header or the method chooses the handler. What doesn't fit passes through. Routes may share a path if their `match` exclude each other.
	Match []matchSpec `yaml:"match"`
	// The preset: verification, key, sender timeout, retries, statuses, tags. `oncegate providers` lists them.
	Provider *string `yaml:"provider"`
	// The signing secrets, one or a list; any of them may fit. file:/path reads one from a file.
	Secrets []string `yaml:"secrets"`
	// For tests: a key of one's own, in PEM, in place of those that are fetched from the provider (PayPal, Amazon SNS, Plaid, Pub/Sub). The provider's deliveries are refused then, and whoever holds the private key can make events. `oncegate send --make-key FILE` makes one. file:/path reads it from a file.
	TestKey *string `yaml:"test_key"`
	// Values that the preset's scheme needs beside the secrets, by name.
	Params map[string]string `yaml:"params"`
	// The signature scheme, or a list of schemes that must all hold; none only where it is written out. Required without a preset.
	Verify yaml.Node `yaml:"verify"`
	// The event key's parts. Required without a preset. It takes the place of the preset's each too: for the events of a batch, say that again.
	Key []keyextract.Part `yaml:"key"`
	// The body is a batch: a JSON pointer to the array of its events (/events; # is a body that is the array), xml: and the path of its elements, or form: and the form's field whose JSON text is the array (form:mandrill_events; form:payload:/events where the text is an object that holds it).
	Each *string `yaml:"each"`
	// With each: "#", a body that is one object and no array is a batch of that one.
	Single *bool `yaml:"single"`
	// What the app gets of a batch that holds new events beside some that are done: whole (the default), as it came, so that the signature still fits; or split: the new events alone, each as its text came, for an app that does not check signatures.
	Batch *string `yaml:"batch"`
	// A second key of the same event, such as {digest: body} where the ID is not signed.
	Guard []keyextract.Part `yaml:"guard"`
	// What operators can search by, by name. Added to the preset's. The page and the report know four names: order, currency, and amount (19.99) or amount_minor (1999).
	Tags map[string]keyextract.Part `yaml:"tags"`
	// Where the provider's dashboard shows an event, for the page's link: an https URL in which {key} stands for the event key and {NAME} for a tag. Stripe's is built in.
	DashboardURL *string `yaml:"dashboard_url"`
	// Who sends a request, where clients make the key themselves; a digest of it becomes the first part of the event key, so that nobody gets another's answer. Required with the presets idempotency-key and double-submit. Where the route verifies nothing and is no inbox, a claim that the app turned away (302, 303, 401, 403) and that was never in doubt is kept for an hour, without its request.
	Caller *keyextract.Part `yaml:"caller"`
	// With provider: double-submit: how long after its answer the same form of the same caller gets that answer, 1s to 1d. Without it 30s.
	Window *time.Duration `yaml:"window"`
	// With provider: double-submit: the statuses that say that the form was taken. Without it [2xx, 3xx, -307, -308].
	Success []string `yaml:"success"`
	// With provider: double-submit: which fields make a form the same one, {except: [names]} or {only: [names]}. Without it all.
	Fields *keyextract.Fields `yaml:"fields"`
	// Requests of the provider's that are no events: forwarded each time, never claimed. In place of the preset's.
	Handshakes []provider.Handshake `yaml:"handshakes"`
	// Which object an event is about: of one object's events one runs at a time (docs/guides/ordering.md). The first rule that names one counts; where none does, the event runs without a turn, and is counted.
	Turn []turnSpec `yaml:"turn"`
	// Which events are held back, and for how long. The first rule whose condition holds counts.
	Delay []delaySpec `yaml:"delay"`
	// How to tell that an event is older than one that took effect on its object, and what becomes of it.
	NewestBy *newestSpec `yaml:"newest_by"`
	// each (every event runs once), or latest: deliveries are notifications without an event key, and those that come while one runs are served by one further run. Without it the preset's, unless the route has a key.
	Run *string `yaml:"run"`
	// With run: latest, a body holds its object's whole state, so that the last one of a type stands for earlier ones. Without it only equal requests stand for each other.
	State *bool `yaml:"state"`
	// What claims are kept under. It holds no colon. Without it, the route's name. Routes with one scope share claims: what one of them ran is answered on the others with its answer, and never reaches their handlers.
	Scope *string `yaml:"scope"`
	// Must be said on each of several routes with one scope: that they lead to one handler, so that an event which came to one of them must not come to the others. Where each is to have every event, give each a scope of its own.
	ScopeShared bool `yaml:"scope_shared"`
	// The methods that carry events. Without it the preset's, else POST. Other methods are refused, but for GET, HEAD (unless GET carries events) and OPTIONS without a body.
	Methods []string `yaml:"methods"`
	// An app of this route's own.
	Upstream *string `yaml:"upstream"`
	// The HTTP status (400 to 599) for a result word, where the sender understands another better: {busy: 409}.
	Statuses map[string]int `yaml:"statuses"`
	// How long the sender waits for an answer. Without it the preset's; 0 or neither: not known.
	SenderTimeout *time.Duration `yaml:"sender_timeout"`
	// How long after the first try the sender's last one comes. Without it the preset's; 0: the sender never retries.
	RetriesFor *time.Duration `yaml:"retry_window"`
	// Events are about payments: check warns of what could run one twice, and mode: when-verified holds only where the route says it. Without it the preset's.
	Payments *bool `yaml:"payments"`
	// The key lies within what is signed. Without it the preset's, or what the scheme shows; say it where that shows nothing, as a verifier of one's own.
	KeySigned *bool `yaml:"key_signed"`
	// Another method or target under a known key is a mismatch, as another body is; a multipart form with another boundary is none. Without it the preset's.
	DigestTarget *bool `yaml:"digest_target"`
	// Refusals have no body. Without it the preset's.
	Bare *bool `yaml:"bare"`
	// What `oncegate send --sample business` sends, as in a provider file. In place of the preset's.
	Sample *provider.Sample `yaml:"sample"`
	// What `oncegate send` sends unasked, as in a provider file. In place of the preset's.
	Probe *provider.Probe `yaml:"probe"`
	// Whom to ask with on_unknown: witness, a list of rules (see below). The first one whose condition holds is asked.
	Witness []witness.Spec `yaml:"witness"`
	// Where the rules' SQL is asked.
	WitnessDB *witnessDBSpec `yaml:"witness_db"`
	// What deliveries get of an event whose effect a witness has found, in place of the app's answer: status (200) and body.
	WitnessAnswer *witnessAnswerSpec `yaml:"witness_answer"`

	inboxSpec `yaml:",inline"`
	policy    `yaml:",inline"`
}

// matchSpec is a condition that a request must fit beside its path.
type matchSpec struct {
	// The field of the query that is asked for, by its name to PHP. A form's field of that name in the body counts too, and so does the path that stands for it where that is known (WordPress's /wc-api/ and /wp-json/, Craft's /actions/, PrestaShop's /module/).
	Query *string `yaml:"query"`
	// The header that is asked for.
	Header *string `yaml:"header"`
	// The methods that fit. A request that asks to be taken for another one fits too.
	Method []string `yaml:"method"`
	// The value that the field or the header must have. Of a field's, letters, digits and slashes alone are compared, in any case. Without equals and in: any value.
	Equals *string `yaml:"equals"`
	// The values of which it must have one.
	In []string `yaml:"in"`
}

// witnessDBSpec is the database that a witness's SQL is asked of.
type witnessDBSpec struct {
	// postgres://host:5432/db, mysql://host:3306/db (MariaDB too) or sqlite:///path/to/file. Never a replica's. Required.
	URL *string `yaml:"url"`
	// The user, where the URL holds none. One that can only read is best.
	User *string `yaml:"user"`
	// The password, where the URL holds none: any characters, not escaped. file:/path reads it from a file.
	Password *string `yaml:"password"`
}

// witnessAnswerSpec is an answer that stands for the app's.
type witnessAnswerSpec struct {
	// A status between 200 and 299.
	Status *int `yaml:"status"`
	// The body.
	Body *string `yaml:"body"`
}

// tokenSpec is a token for the operators' listener.
type tokenSpec struct {
	// The token, of at least 20 characters. file:/path reads it from a file. Required.
	Token *string `yaml:"token"`
	// The token can look, and decide nothing.
	ReadOnly bool `yaml:"read_only"`
}

// keySpec is a key for what is stored.
type keySpec struct {
	// What the key is called in what is encrypted under it: 1 to 32 letters, digits, - and _. It never changes. Required.
	ID *string `yaml:"id"`
	// 32 random bytes in base64, as `openssl rand -base64 32` makes them. file:/path reads them from a file. Required.
	Key *string `yaml:"key"`
}

// storeSpec is the mapping that store may be.
type storeSpec struct {
	// sqlite, sqlite:/path/to/file, postgres://host/db, mysql://host/db, redis://host, rediss://host, redis+cluster://host or redis+sentinel://host?master_name=name (with rediss, TLS).
	URL *string `yaml:"url" env:"STORE"`
	// The user, where the URL holds none.
	User *string `yaml:"user" env:"STORE_USER"`
	// The password, where the URL holds none: any characters, not escaped. file:/path reads it from a file.
	Password *string `yaml:"password" env:"STORE_PASSWORD"`
	// How many connections are kept at most. 0: the store's own choice.
	Pool *int `yaml:"pool" env:"STORE_POOL"`
	// The PostgreSQL schema that holds the tables. Without it, the first of the search path.
	Schema *string `yaml:"schema" env:"STORE_SCHEMA"`
	// How statements are sent to PostgreSQL: auto (the default: prepared, or not where a pooler forbids that), cache_statement (always prepared), or exec (never).
	ExecMode *string `yaml:"exec_mode" env:"STORE_EXEC_MODE"`
	// Whether tables are made and changed at start: auto (the default), or never (`oncegate migrate` does it).
	Migrate *string `yaml:"migrate" env:"STORE_MIGRATE"`
	// How many Redis replicas must have a change before it counts; on their disks where the server has WAITAOF. Where they don't follow in time, deliveries are refused. 0: none.
	Replicas *int `yaml:"replicas" env:"STORE_REPLICAS"`
	// Weaknesses that are accepted, by name; docs/reference/stores.md lists them.
	AcceptWeak []string `yaml:"accept_weak" env:"STORE_ACCEPT_WEAK"`
}
