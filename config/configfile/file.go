package configfile

import (
	"time"

	"go.yaml.in/yaml/v4"

	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
)

// topLevel is the decoded top level of oncegate.yaml. A nil field was not set. The field
// comments of this type and the other spec types are published in the configuration
// reference and the JSON Schema; the package comment describes their format.
type topLevel struct {
	// The version of the file format. It must be 1.
	//
	// Example: 1
	Version *int `yaml:"version" default:"1"`
	// The address on which oncegate receives webhooks and other traffic for the app.
	//
	// Example: ":8080"
	Listen *string `yaml:"listen" default:"127.0.0.1:8080"`
	// The address that serves `/livez`, `/readyz` and `/metrics`. These endpoints need no
	// token and expose no secrets.
	//
	// Example: ":9180"
	Health *string `yaml:"health" default:"127.0.0.1:9180"`
	// The address of the admin API and the dashboard. Both require a token.
	//
	// Example: 127.0.0.1:9281
	Admin *string `yaml:"admin" default:"127.0.0.1:9181"`
	// The URL at which people open the dashboard, without a path. Set it if a proxy is in
	// front of the `admin` address. The admin server accepts this host name, and
	// notifications link to it.
	//
	// Example: https://oncegate.corp.example
	AdminURL *string `yaml:"admin_url" section:"notify"`
	// The directory for the SQLite database, the journal, the admin token and the dashboard's
	// logouts. It must survive deploys. If the app's `.env` has `APP_ENV=local`, the default in
	// your home directory gets a subdirectory for that project.
	//
	// Default: `$STATE_DIRECTORY` (set by systemd), or else `oncegate` in `$XDG_STATE_HOME`
	// or `~/.local/state`
	// Example: /var/lib/oncegate
	StateDir *string `yaml:"state_dir" section:"state"`
	// The directory for the journal, which saves outcomes on disk while the store is
	// unavailable. Several processes can share the directory, even from different hosts.
	//
	// Default: `state_dir`
	// Example: /mnt/shared/oncegate
	JournalDir *string `yaml:"journal_dir"`
	// The address of your app. It is required unless every route sets its own. These forms
	// are supported:
	//   - `http://host:port` or `https://host:port`
	//   - `http+unix:/path/to.sock`
	//   - `fcgi://host:port?root=/app/public`
	//   - `fcgi+unix:/path/to.sock?root=/app/public`
	//
	// With FastCGI, every request runs `index.php` in the `root` directory. PHP's error
	// output is copied to oncegate's log, including any secrets in it.
	//
	// Example: http://127.0.0.1:8000
	Upstream *string `yaml:"upstream"`
	// The local IP address from which oncegate connects to an HTTP upstream on loopback, so that
	// the web server does not treat every visitor as local. The Kubernetes manifests set it to
	// the pod's address. It does not apply to queues.
	//
	// Example: 10.1.2.3
	UpstreamBind *string `yaml:"upstream_bind"`
	// The database that stores claims: `sqlite`, a URL, or a mapping of store settings.
	//
	// Default: `sqlite`
	// Example: postgres://db.internal/oncegate
	Store yaml.Node `yaml:"store" section:"store"`
	// How long a delivery waits for the store. After that, `on_store_outage` applies. An inbox
	// route with a `lock` can wait twice as long, to keep its events in order. On MySQL, a commit
	// that gets no reply can add 15 seconds.
	//
	// Example: 5s
	StoreTimeout *time.Duration `yaml:"store_timeout" default:"2s" range:"10ms 1m"`
	// A name that separates this app's claims from those of other apps in the same store. It
	// can have up to 64 visible ASCII characters. It is required unless the store is SQLite
	// and nothing sets `agent`. Apps that use the agent on one database need different names.
	//
	// Default: `default` with SQLite
	// Example: shop
	Namespace *string `yaml:"namespace" section:"namespace probes"`
	// The URL of your site as providers call it, without a path. oncegate needs it to verify
	// signatures that include the URL, and to probe routes.
	//
	// Example: https://shop.example
	PublicURL *string `yaml:"public_url" section:"routes probes"`
	// How often oncegate checks that webhooks cannot bypass it through a variant of a route's
	// URL, such as one with a trailing slash. The probes go to `public_url`, by HTTP and
	// HTTPS. The route's exact URL is probed at least once a minute. Set 0 to disable all
	// periodic probes.
	//
	// Example: 15m
	ProbeInterval *time.Duration `yaml:"probe_interval" default:"1h"`
	// Additional URLs to probe, such as the site's other host names, the origin behind a CDN
	// or a Kubernetes Service. At each URL, a probe must reach either oncegate or no webhook
	// handler at all.
	//
	// Example: [https://www.shop.example]
	ProbeURLs []string `yaml:"probe_urls" section:"server probes"`
	// Where to send notifications about failures and recoveries: one URL or a list. Use
	// `smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&to=ADDRESS` for email, or the URL of a Slack
	// incoming webhook. Any other HTTP or HTTPS URL receives JSON. The URLs are secrets, so use
	// a variable or `file:/path`. Test them with `oncegate check --notify`.
	//
	// Example: https://hooks.slack.com/services/T000/B000/XXXX
	Notify []string `yaml:"notify" section:"notify"`
	// The IP addresses or CIDR ranges of the proxies in front of oncegate. Their
	// `X-Forwarded-*` and `X-Real-IP` headers are trusted and passed to the app. For all
	// other clients, oncegate replaces these headers, except for `X-Forwarded-Proto: https`.
	// If the list is empty, oncegate trusts no client and appends the client's address to
	// `X-Forwarded-For`.
	//
	// Example: [127.0.0.1, 10.0.0.0/8]
	TrustedProxies []string `yaml:"trusted_proxies"`
	// Requires connections from `trusted_proxies` to start with a PROXY protocol header
	// (version 1 or 2), and closes those that do not. Other clients connect as usual.
	ProxyProtocol *bool `yaml:"proxy_protocol"`
	// The maximum memory for request bodies and responses, across all deliveries. Raise it
	// together with the container's memory limit if a route needs a very large `max_body`.
	//
	// Example: 256MiB
	MaxInFlightBytes *strictyaml.Size `yaml:"max_in_flight_bytes" default:"64MiB" range:"1KiB 1024GiB"`
	// How long oncegate keeps accepting connections after SIGTERM, while `/readyz` already
	// fails. On Kubernetes, set a few seconds so that load balancers can remove the pod.
	//
	// Example: 5s
	DrainDelay *time.Duration `yaml:"drain_delay" default:"0s" range:"0s 10m"`
	// How long running requests may take to finish during shutdown, after `drain_delay`.
	// Attempts that are still running then are aborted and marked unknown.
	//
	// While an inbox or a queue finishes its attempts, oncegate keeps serving new requests for up
	// to half of this time. Set it to at least twice the time of your slowest such handler.
	//
	// Example: 2m
	DrainTimeout *time.Duration `yaml:"drain_timeout" default:"25s" range:"0s 1h"`
	// How long after SIGTERM the process is killed. Copy it from
	// `terminationGracePeriodSeconds` (Kubernetes) or `TimeoutStopSec` (systemd). oncegate
	// checks that it covers `drain_delay`, `drain_timeout`, `store_timeout` and another 10s.
	// The value 0 disables the check.
	//
	// Example: 60s
	TerminationGracePeriod *time.Duration `yaml:"termination_grace_period" default:"0s" range:"0s 3h"`
	// Declares that oncegate runs on several hosts or pods for this app. oncegate then
	// rejects a SQLite store, because the hosts could not share it.
	MultiHost *bool `yaml:"multi_host"`
	// How long entries stay in the delivery log, which records each delivery's result, the
	// sender's address and the app's response. The audit log is part of the delivery log. Set 0
	// to disable both.
	//
	// Example: 7d
	DeliveryLogRetention *time.Duration `yaml:"delivery_log_retention" default:"35d" range:"0s 3650d" section:"store"`
	// The lowest level that is logged.
	//   - debug: Log everything, including diagnostic details.
	//   - info: Log normal activity, warnings and errors.
	//   - warn: Log warnings and errors.
	//   - error: Log only errors.
	LogLevel *string `yaml:"log_level" default:"info" oneof:"debug info warn error"`
	// Additional tokens for the admin API and the dashboard, by name. The name identifies
	// the operator in the audit log.
	//
	// Example: {alice: {token: "file:/run/secrets/alice"}}
	AdminTokens map[string]tokenSpec `yaml:"admin_tokens" section:"admin"`
	// The keys that encrypt stored requests, stored responses and the delivery log. New data
	// is encrypted with the first key. All keys are used for decryption.
	//
	// Example: [{id: k1, key: "file:/run/secrets/k1"}]
	EncryptionKeys []keySpec `yaml:"encryption_keys" section:"namespace"`
	// The absolute path of a file with a key of at least 32 characters, which oncegate shares
	// with the PHP agent. It is required if a route or queue sets `agent`.
	//
	// Without a configuration file, it gives every route `agent: track`.
	//
	// Example: /etc/oncegate/agent.key
	AgentKeyFile *string `yaml:"agent_key_file" section:"agent"`
	// A directory of your own provider files, each named `NAME.yaml`. Routes refer to them
	// like built-in presets. A relative path starts at the directory of the configuration
	// file.
	//
	// Example: providers
	ProvidersDir *string `yaml:"providers_dir" section:"providers"`
	// Provider files written inline, by name. YAML anchors and `${NAME}` variables are not
	// supported in them. Use this if you can deploy only one file, as with a ConfigMap.
	//
	// Example: {acme: {verify: {hmac: sha256, header: X-Signature}, key: {json: /id}}}
	Presets map[string]yaml.Node `yaml:"presets" section:"providers"`
	// The webhook endpoints to protect, by name. A name has up to 64 letters, digits, `-`
	// and `_`. The configuration needs at least one route, queue or scope.
	//
	// Example: {stripe: {path: /stripe/webhook, provider: stripe, secrets:
	// "${STRIPE_WEBHOOK_SECRET}"}}
	Routes map[string]routeSpec `yaml:"routes" section:"paths"`
	// Lock settings for each kind of object that routes and pages lock, by name.
	//
	// Example: {order: {wait: 5s, on_timeout: reject}}
	Objects map[string]objectSpec `yaml:"objects" section:"routes"`
	// Pages of the app that take the same object locks as webhooks, by name. A typical
	// example is the page to which a customer returns after paying.
	//
	// Example: {success: {path: /checkout/success, lock: {object: checkout, key: {query:
	// session_id}}}}
	Pages map[string]pageSpec `yaml:"pages" section:"pages"`
	// The message queues that oncegate consumes and delivers to the app over HTTP, by name.
	//
	// Example: {enrol: {sqs: {url: "${QUEUE_URL}"}, path: /internal/enrol}}
	Queues map[string]queueSpec `yaml:"queues" section:"paths"`
	// The scopes in which queue workers can take claims, by name.
	// Defining a scope enables the claims API.
	//
	// Example: {jobs: {app_limit: 10m}}
	Scopes map[string]scopeSpec `yaml:"scopes" section:"jobs"`
	// The addresses of the claims API. Each is `unix:/path` or a loopback address with a
	// port.
	//
	// Default: `unix:/run/oncegate/claims.sock`
	// Example: 127.0.0.1:9182
	Claims []string `yaml:"claims" section:"jobs"`
	// The Unix users who may use the claims API's socket, by name or user ID, with the
	// scopes that each may use. If neither this setting nor `claims_tokens` is set, anyone
	// who can open the socket may use every scope. It works only on Linux; elsewhere, use `claims_tokens`.
	//
	// Example: {forge: [jobs/*]}
	ClaimsUsers map[string][]string `yaml:"claims_users" section:"jobs"`
	// The tokens for the claims API, by name. They are required if the API listens on a TCP
	// port.
	//
	// Example: {workers: {token: "${CLAIMS_TOKEN}", scopes: [jobs/*]}}
	ClaimsTokens map[string]claimsTokenSpec `yaml:"claims_tokens" section:"jobs"`

	policySpec `yaml:",inline"`
}

// routeSpec is one entry under routes.
type routeSpec struct {
	// The path and query of the URL that you registered with the provider. The route also
	// matches URL variants that apps treat as the same. Either `path` or `path_prefix` is
	// required.
	//
	// If the query selects the handler, as in `/?wc-api=acme` or `/index.php?route=acme/hook`,
	// other pages at that path do not match. Any other field, such as `version=2`, must have the
	// given value in every verified delivery. Write `order=*` for a value that changes. Routes
	// with different secrets can share a URL.
	//
	// Example: /stripe/webhook
	Path *string `yaml:"path" section:"paths"`
	// Matches this path and all paths below it. Use it instead of `path` if the app's route
	// ends in a parameter, as in `/webhook/{type}`.
	//
	// Example: /webhook/
	PathPrefix *string `yaml:"path_prefix" section:"paths"`
	// Matches the path regardless of case. Set it if the app's router ignores case.
	PathIgnoreCase bool `yaml:"path_ignore_case" section:"paths"`
	// The host names that the route serves, if several sites share the app. Routes with
	// different hosts can share a path, and each has its own secrets and scope. A request
	// for a protected path is rejected if no route serves its host.
	//
	// Default: every host for which no other route matches
	// Example: [shop.example, www.shop.example]
	Host []string `yaml:"host" section:"paths"`
	// Conditions on the query that a request must also meet. A request that fails any condition
	// passes through to the app. Routes on one path must have the same conditions, ones that
	// exclude each other, or ones on different fields. They override the choice of the fields in
	// `path` that select the handler.
	//
	// Example: {query: wc-api, equals: WC_Gateway_Paypal}
	Match []matchSpec `yaml:"match" section:"paths"`
	// Declares that the path is also a page, such as the one to which customers return after
	// paying. GET, HEAD and OPTIONS requests without a body then reach the app without
	// verification, so the app must not treat them as events.
	AlsoPage bool `yaml:"also_page"`
	// The URLs that the provider uses besides the route's own. Verified deliveries to other
	// URL variants are rejected. `name=*` allows a query field with any value, a lone `*`
	// allows any field, and a path that ends in `*` is a prefix. For a second endpoint at the
	// provider, add a route instead.
	//
	// Default: the equivalent URLs of WordPress, PrestaShop, Craft and OpenCart
	// Example: ["/stripe/webhook?shop=*", /index.php/stripe/webhook]
	AcceptURLs []string `yaml:"accept_urls"`
	// The media types to accept besides the preset's and the usual one for the body, such as
	// `application/json` for JSON. `*` is a wildcard, and `none` accepts a delivery that has
	// no `Content-Type`.
	//
	// Example: [text/plain]
	ContentTypes []string `yaml:"content_types"`
	// The name of the provider's preset, which supplies the signature scheme, the event key
	// and other defaults. Run `oncegate providers` to list the presets.
	//
	// Example: stripe
	Provider *string `yaml:"provider" section:"routes probes"`
	// The signing secrets. A delivery is accepted if it verifies with any of them, so you
	// can list two while you rotate. Another endpoint's secret needs its own route. Use
	// `file:/path` to read a secret from a file.
	//
	// Example: ${STRIPE_WEBHOOK_SECRET}
	Secrets []string `yaml:"secrets" section:"secrets"`
	// For testing only: your own PEM key, used instead of the keys that oncegate fetches
	// from providers such as PayPal. Real deliveries are then rejected, and anyone with the
	// private key can forge events. Create one with `oncegate send --make-key FILE`.
	//
	// Example: file:/etc/oncegate/test.pem
	TestKey *string `yaml:"test_key" section:"secrets"`
	// Other values that the preset needs for verification, by name. `oncegate providers
	// NAME` lists them.
	//
	// Example: {webhook_id: "${PAYPAL_WEBHOOK_ID}"}
	Params map[string]string `yaml:"params" section:"secrets"`
	// How to verify deliveries. If you list several schemes, all of them must pass. Write
	// `none` to accept deliveries without verification. It is required if the route has
	// neither a `provider` nor `run: turns`.
	//
	// Default: from the preset
	// Example: {hmac: sha256, header: X-Signature}
	Verify yaml.Node `yaml:"verify"`
	// Declares that the body is a batch of events, and locates them. These forms are
	// supported:
	//   - `/events` is a JSON pointer to an array.
	//   - `"#"` means that the body itself is an array.
	//   - `xml:/Envelope/Event` is the path of XML elements.
	//   - `form:mandrill_events` is a form field that contains a JSON array.
	//   - `form:payload:/events` is a JSON pointer into a form field.
	//
	// Default: from the preset
	// Example: /events
	Each *string `yaml:"each"`
	// What the app receives if a batch contains both new events and events that are done.
	//   - whole: The original request.
	//   - split: Only the new events, without identical copies of an item, signed with the same secret.
	//     If the provider signs with a private key, use this only if the app does not verify the signature.
	//
	// Default: from the preset, or `whole`
	Batch *string `yaml:"batch" oneof:"whole split"`
	// A second key for the same event. A delivery is a duplicate if either key is already
	// known. Use it if the event ID is not signed, so that an attacker cannot resend a
	// signed body with a new ID. If two different events have the same secondary key, the
	// second is lost. A route with a `caller` can have a secondary key only if the body is signed.
	//
	// Default: from the preset
	// Example: {digest: body}
	SecondaryKey []keyextract.Selector `yaml:"secondary_key"`
	// The value that identifies the client, on routes where clients choose their own keys.
	// Its hash is added to the event key, so that one client never receives another's
	// response. The `idempotency-key` preset requires it. The route's `key` must then contain an
	// ID that is not `optional`.
	//
	// On a route that verifies no signature and is not an inbox, anyone can create claims.
	// If the app responds with 302, 303, 401 or 403 and the outcome was never unknown, a
	// failed claim is therefore stored for only an hour, without its request.
	//
	// Example: {header: Authorization}
	Caller *keyextract.Selector `yaml:"caller"`
	// The 2xx statuses with which the app accepts an event. Any other 2xx then means that the
	// app did nothing: the inbox retries the event, or the provider receives a 503.
	//
	// To count a redirect too, list its status and its target's path. The path may end in `*` or
	// require a query. This cannot be used with `agent`. If the route verifies nothing and has
	// no `caller`, duplicates receive `inbox_response` instead of the redirect.
	//
	// If the provider retries until it receives a certain text, list a 2xx and
	// [that body](responses.md#bodies), as in `"200 OK*"`. Any other 2xx then counts like a 500, but
	// reaches the provider unchanged. This cannot be used with `agent` either.
	//
	// Default: the provider's `success` if it has a body, `[200]` for WooCommerce's Stripe plugin, and otherwise `[2xx]`
	// Example: [200, "302 /thanks"]
	Success []string `yaml:"success"`
	// Runs the events for one object, such as an order, one at a time. `auto` uses the preset's
	// rules, with the provider's name as the kind of object. In a list of your own rules, the
	// first that yields an object applies. An event without an object takes no lock.
	//
	// With `agent: transaction`, the events without an object share one lock, as do all events
	// unless you write your own rules. Without such rules, a provider's routes share that lock.
	//
	// Example: auto
	Lock yaml.Node `yaml:"lock"`
	lock routeLock // Lock, once it is decoded
	// Whether duplicates are stopped, or only kept from running at the same time.
	//   - each: Run every event once.
	//   - latest: Deliveries have no event key. All of them run, one at a time for each
	//     object and in the order of their arrival.
	//   - turns: For senders that only the app can verify. Requests for one object, or else
	//     identical requests, run one at a time. None is verified or replayed, and none is
	//     rejected except under overload. The preset supplies only its lock rules and its timeout.
	//
	// Default: from the preset if the route has no `key`, otherwise `each`
	Run *string `yaml:"run"`
	// The HTTP methods that deliver events. Other methods are rejected, except for the
	// preset's handshakes and the requests that `also_page` allows. With `run: turns`, they
	// are passed through.
	//
	// Default: from the preset, or `POST`; with `run: turns`, also `GET`, `PUT`, `PATCH` and `DELETE`
	// Example: [POST, PUT]
	Methods []string `yaml:"methods" section:"routes probes"`

	handlerSpec `yaml:",inline"`
	inboxSpec   `yaml:",inline"`
	policySpec  `yaml:",inline"`
}

// handlerSpec contains the settings that routes and queues share, besides their policies.
type handlerSpec struct {
	// The values that identify an event. Together they form the event key. A route without a
	// `provider` needs it, and so does a RabbitMQ queue. Setting it discards the preset's
	// `each`, so repeat `each` if the provider sends batches.
	//
	// Default: from the preset; for a queue, the message's ID and a hash of its payload, which
	// do not detect an event that was published twice
	// Example: {json: /id}
	Key []keyextract.Selector `yaml:"key"`
	// Values by which operators can search for events, by name. They are added to the
	// preset's tags. Lists of events show the tag `order`. If a tag points into the first event of
	// a batch, as `/events/0/type` does, each event gets its own value.
	//
	// Example: {order: {json: /data/object/metadata/order_id}}
	Tags map[string]keyextract.Selector `yaml:"tags"`
	// The name under which claims are stored. It must not contain a colon. Routes with the
	// same scope share claims: an event that ran on one of them is a duplicate on the others.
	// Queues can also share a scope, but not with a route.
	//
	// Default: the route's name, or the broker, queue and group, such as `kafka/payments/enrol`
	// Example: stripe
	Scope *string `yaml:"scope"`
	// Confirms that the routes or queues with this scope lead to the same handler. Set it on
	// all of them. If each must receive every event, use separate scopes instead. On a single
	// route, it confirms the same for all of the route's hosts and paths.
	ScopeShared bool `yaml:"scope_shared"`
	// The address of the app for this route or queue.
	//
	// Default: the top-level `upstream`
	// Example: http://127.0.0.1:8001
	Upstream *string `yaml:"upstream" section:"upstream"`
}

// matchSpec is one condition under a route's match.
type matchSpec struct {
	// The query parameter to test, named as PHP sees it. A form field with that name also
	// matches. So do the equivalent paths of WordPress (`/wc-api/`, `/wp-json/`), Craft
	// (`/actions/`) and PrestaShop (`/module/`). Required.
	//
	// Example: wc-api
	Query *string `yaml:"query"`
	// The value that the parameter must have. Case and most punctuation are ignored.
	//
	// Default: any value
	// Example: WC_Gateway_Paypal
	Equals *string `yaml:"equals"`
	// Several allowed values. Use it instead of `equals`.
	//
	// Example: [wc_stripe, wc_gateway_stripe]
	In []string `yaml:"in"`
}

// tokenSpec is one entry under admin_tokens.
type tokenSpec struct {
	// The token, which must have at least 20 characters. Required.
	//
	// Example: file:/run/secrets/alice
	Token *string `yaml:"token"`
	// Allows the token to view events but not to change anything.
	ReadOnly bool `yaml:"read_only"`
}

// keySpec is one entry under encryption_keys.
type keySpec struct {
	// The key's name, of 1 to 32 letters, digits, `-` and `_`. It is stored with the
	// encrypted data, so never change it. Required.
	//
	// Example: k1
	ID *string `yaml:"id"`
	// The key: 32 random bytes in base64. Generate one with `openssl rand -base64 32`.
	// Required.
	//
	// Example: file:/run/secrets/k1
	Key *string `yaml:"key"`
}

// storeSpec is the mapping form of store.
type storeSpec struct {
	// The location of the store. These forms are supported:
	//   - `sqlite` or `sqlite:/path/to/file`
	//   - `postgres://host/db`
	//   - `mysql://host/db`
	//   - `redis://host`, `redis+cluster://host` or `redis+sentinel://host?master_name=name`
	//   - `laravel`, for the database server in the app's `DB_URL`, or in `DB_HOST` and the related variables
	//   - `file:/path`, for a file that contains the URL, as `oncegate init --store` writes
	//
	// For Redis with TLS, write `rediss` instead of `redis`.
	//
	// Default: `sqlite`
	// Example: postgres://db.internal/oncegate
	URL *string `yaml:"url"`
	// The user name, if the URL contains none.
	//
	// Example: oncegate
	User *string `yaml:"user"`
	// The password, if the URL contains none. It needs no URL escaping.
	//
	// Example: file:/run/secrets/store
	Password *string `yaml:"password"`
	// The maximum number of connections to the store.
	//
	// Default: depends on the store
	// Example: 4
	Pool *int `yaml:"pool"`
	// The PostgreSQL schema for oncegate's tables. If the store is your app's database, a
	// separate schema hides them from most tools that drop unknown tables. Set it before the
	// first start, because oncegate does not move existing events.
	//
	// Default: the first schema in the search path
	// Example: oncegate
	Schema *string `yaml:"schema"`
	// Whether oncegate creates and upgrades its tables at startup.
	//   - auto: Migrate at startup.
	//   - never: Do not migrate. Run `oncegate store migrate` yourself.
	//
	// Default: `auto`
	Migrate *string `yaml:"migrate"`
	// The number of Redis replicas that must confirm each write. If the server supports
	// WAITAOF, they must have written it to disk. If they do not confirm in time, the store
	// counts as unavailable.
	//
	// Default: `0`
	// Example: 1
	Replicas *int `yaml:"replicas"`
	// The unsafe store settings that you accept, by name. Otherwise oncegate does not use a
	// store that could lose or expose claims. The names are listed in docs/guides/stores.md.
	//
	// Example: [fsync]
	AcceptRisks []string `yaml:"accept_risks"`
}
