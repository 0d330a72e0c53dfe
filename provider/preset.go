package provider

import (
	"time"

	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
	"oncegate/verify"
)

// A Preset is a decoded provider file. Presets may be shared and must not be modified.
// The field comments in this file are published in docs/reference/provider-files.md.
type Preset struct {
	// The name that routes use in `provider`. Default: the file name without its extension.
	// Example: `name: acme`.
	Name string `yaml:"name"`
	// The display name. Default: the value of `name`. Example: `title: Acme Parcels`.
	Title string `yaml:"title"`
	// The URL of the provider's webhook documentation. Default: none. Example: `docs:
	// https://acme.example/webhooks`.
	Docs string `yaml:"docs"`
	// The HTTPS URL of an event on the provider's website, to which oncegate's dashboard links.
	// `{key}` is replaced by the event key, and `{NAME}` by the tag with that name. `{key.last}` is
	// the last part of the key, and `{key.prefix}` is the other parts, each followed by a slash.
	// Default: none.
	// Example: `dashboard_url: https://acme.example/events/{key}`.
	DashboardURL string `yaml:"dashboard_url"`
	// Whether the provider moves money, so that running an event twice may be costly.
	// Default: `false`. Example: `payments: true`.
	Payments bool `yaml:"payments"`
	// How reliable the facts in this file are. Default: none. Example: `confidence: high`.
	//   - `high`: the main facts are well supported.
	//   - `medium`: some facts are uncertain.
	//   - `low`: check the preset against real deliveries first.
	Confidence string `yaml:"confidence"`
	// The documents and code that this file is based on. Default: none. Example: `sources:
	// [https://acme.example/webhooks]`.
	Sources []string `yaml:"sources"`
	// Facts that could not be confirmed. Default: none. Example: `unconfirmed: [the response
	// timeout]`.
	Unconfirmed []string `yaml:"unconfirmed"`
	// When the sources were last checked, and for which facts. Default: none. Example: `checked:
	// {date: 2026-12-24, read: [signature]}`.
	Checked Review `yaml:"checked"`
	// The SDK, plugin or published signature that the signature scheme was tested against. Omit it
	// if only oncegate's own signer was used. Example: `tested_against:
	// github.com/stripe/stripe-go/v87`.
	TestedAgainst string `yaml:"tested_against"`
	// The default mode of routes that use this provider. Default: `enforce`. Example: `mode:
	// observe`.
	//   - `enforce`: verify and deduplicate every delivery.
	//   - `observe`: forward everything. Use it if there is no safe key or no signature.
	Mode string `yaml:"mode"`
	// Why the mode is not `enforce`. Required with `mode: observe`. Example: `mode_reason:
	// deliveries have no event ID`.
	ModeReason string `yaml:"mode_reason"`
	// Values, other than secrets, that a route supplies to the signature scheme. Default:
	// none. Example: `params: {account: {required: true, example: acct_1}}`.
	Params map[string]Param `yaml:"params"`
	// The HTTP methods used for events. Default: `[POST]`. Example: `methods: [GET, POST]`.
	Methods []string `yaml:"methods"`
	// The unsigned query fields that deliveries may have, besides those that `verify`, `key`
	// and `tags` read. Use `"*"` if apps choose a URL for each payment or job. Default: none.
	// Example: `query_fields: [attempt]`.
	QueryFields []string `yaml:"query_fields"`
	// The media types that the provider uses, besides the sample's and the usual one for the
	// body. `*` is a wildcard. Default: none. Example: `content_types: [text/plain]`.
	ContentTypes []string `yaml:"content_types"`

	// The signature schemes, all of which must pass. Required. Example: `verify: {hmac:
	// sha256, header: X-Signature}`.
	Verify []verify.Spec `yaml:"verify"`
	// Tells users which secret to configure. Default: none. Example: `secret: {what: the signing
	// secret, where: Settings > Webhooks}`.
	Secret Secret `yaml:"secret"`
	// Instructions for setting up the webhook at the provider. Default: none. Example: `setup:
	// [Choose the JSON format.]`.
	Setup []string `yaml:"setup"`

	// The selectors whose values form the event key. Required, except with `mode: observe`
	// or `run: latest`. Example: `key: {json: /id}`.
	Key []keyextract.Selector `yaml:"key"`
	// The location of the events, if a delivery is a batch. Default: one event per delivery.
	// Example: `each: /events`.
	Each string `yaml:"each"`
	// With `each: "#"`, also accepts a single object instead of an array. Default: `false`.
	// Example: `allow_single_event: true`.
	Single bool `yaml:"allow_single_event"`
	// Removes the events that are done from a batch, and signs the rest with the same secret. Do
	// not set it if the body counts or numbers its events, or if `verify` omits one of the
	// provider's signatures. Default: `false`. Example: `split_batches: true`.
	SplitBatches bool `yaml:"split_batches"`
	// A second key that detects a delivery that an attacker copied and resent with a new ID.
	// Use it if the event key is not signed. Default: none. Example: `secondary_key:
	// {digest: body}`.
	SecondaryKey []keyextract.Selector `yaml:"secondary_key"`
	// Named values that operators can search for. Default: none. Example: `tags: {order:
	// {json: /order_id}}`.
	Tags map[string]keyextract.Selector `yaml:"tags"`
	// Which deliveries to run. Default: `each`. Example: `run: latest`.
	//   - `each`: run every event once.
	//   - `latest`: deliveries only report that an object changed, so all of them run, one
	//     at a time for each object.
	Run string `yaml:"run"`
	// Rules that identify the payment, order or subscription that an event concerns. They apply
	// to routes with `lock: auto`, and always with `run: latest`, which requires them. Put the
	// longest-lived object first, because `order: arrival` uses the first. Default: none.
	// Example: `lock: {key: {json: /order_id}}`.
	Lock []keyextract.Case `yaml:"lock"`
	// Whether the signature covers the whole event key. Default: inferred from `verify` for
	// custom providers. Example: `key_signed: true`.
	KeySigned bool `yaml:"key_signed"`
	// Whether automatic retries keep the event key. Default: `unknown`. Example:
	// `stable_retries: "yes"`.
	//   - `yes`: the key stays the same.
	//   - `no`: the key changes.
	//   - `unknown`: this has not been confirmed.
	//   - `none`: the provider does not retry.
	StableRetries string `yaml:"stable_retries"`
	// Whether manual resends keep the event key. Accepts the same values as
	// `stable_retries`. Default: `unknown`. Example: `stable_resend: none`.
	StableResend string `yaml:"stable_resend"`
	// Whether routes must set `caller`. Default: `false`. Example: `caller_required: true`.
	CallerRequired bool `yaml:"caller_required"`
	// Set to `true` to include the method and URL when comparing the payloads of two
	// deliveries. Default: `false`.
	CompareMethodAndURL bool `yaml:"compare_method_and_url"`

	// Requests that are not events, such as URL verification. Default: none. Example:
	// `handshakes: [{name: ping, when: {json: /type, equals: ping}}]`.
	Handshakes []Handshake `yaml:"handshakes"`
	// How long the provider waits for a response. Default: unknown. Example:
	// `sender_timeout: 10s`.
	SenderTimeout time.Duration `yaml:"sender_timeout"`
	// How the provider retries a failed delivery. Default: unknown. Example: `retries: {for:
	// 3d}`.
	Retries Retries `yaml:"retries"`
	// The statuses that the provider treats as success. If it also requires a
	// [body](responses.md#bodies), add that to the 2xx. The list's 2xx entries are then the default for
	// the route setting of the same name. Default: none. Example: `success: ["200 OK*"]`.
	Success []string `yaml:"success"`
	// Overrides the HTTP status of oncegate's rejections, by `Oncegate-Result` value. Use it
	// if the usual status would stop the provider's retries. Default: none. Example:
	// `statuses: {malformed: 503}`.
	Statuses map[string]int `yaml:"statuses"`
	// A default for the route setting of the same name. Default: none. Example: `on_missing_key:
	// forward`.
	OnMissingKey string `yaml:"on_missing_key"`
	// A default for the route setting of the same name. Default: none. Example: `on_mismatch:
	// run`.
	OnMismatch string `yaml:"on_mismatch"`
	// A default for the route setting of the same name. Default: none. Example: `on_store_outage:
	// forward`.
	OnStoreOutage string `yaml:"on_store_outage"`
	// A default for the route setting of the same name. Default: none. Example: `on_overload:
	// forward`.
	OnOverload string `yaml:"on_overload"`
	// A default for the route setting of the same name. Default: none. Example: `on_unknown:
	// hold`.
	OnUnknown string `yaml:"on_unknown"`
	// A default for the route setting of the same name. Default: none. Example: `max_body:
	// 25MiB`.
	MaxBody strictyaml.Size `yaml:"max_body"`
	// A default for the route setting of the same name. Default: none. Example:
	// `max_daily_events: 2000`.
	MaxDailyEvents int `yaml:"max_daily_events"`
	// Additional response headers to store and replay, because the provider requires them.
	// Default: none. Example: `replay_headers: [X-AdobeSign-ClientId]`.
	ReplayHeaders []string `yaml:"replay_headers"`
	// The app's response statuses that mean an unknown outcome. A default for the route
	// setting of the same name. Default: none. Example: `unknown_statuses: ["202", "500"]`.
	UnknownStatuses []string `yaml:"unknown_statuses"`
	// Describes what changes between two deliveries of the same event. Default: none. Example:
	// `changes_on_retry: [the attempt field]`.
	ChangesOnRetry []string `yaml:"changes_on_retry"`
	// Describes how the provider uses the app's response. Default: none. Example: `response:
	// ignored`.
	Response string `yaml:"response"`
	// Whether the provider acts on the content of the app's response, so that an inbox
	// cannot respond for the app. Default: `false`. Example: `needs_app_response: true`.
	NeedsAppResponse bool `yaml:"needs_app_response"`
	// Whether the body contains a send time that apps are expected to check. Such an app may
	// reject a delayed event. Default: `false`. Example: `time_in_body: true`.
	TimeInBody bool `yaml:"time_in_body"`
	// The response that an inbox sends after storing an event. Default: status 200 with an
	// empty body. Example: `inbox_response: {body: "[accepted]"}`.
	InboxResponse *InboxResponse `yaml:"inbox_response"`
	// Set to `true` to send rejections without a body, for a provider that allows none.
	// Default: `false`.
	EmptyErrorBody bool `yaml:"empty_error_body"`
	// Common problems, with the most frequent first. Default: none. Example: `notes: [The sandbox
	// has its own secret.]`.
	Notes []string `yaml:"notes"`
	// A realistic unsigned delivery, which an app would treat as a real event. Required by
	// `oncegate providers check`. Example: `sample: {body: '{"id":"evt_8Hc4m1"}'}`.
	Sample Sample `yaml:"sample"`
	// A harmless delivery that apps ignore. `oncegate send` sends it by default. Default: none.
	// Example: `probe: {body: '{"id":"evt_9000001","type":"oncegate.test"}'}`.
	Probe Probe `yaml:"probe"`
	// Test vectors: deliveries signed by the provider, which `oncegate providers check`
	// verifies. Default: none. Example: `vectors: [{secret: test, header: {X-Signature:
	// 5f3a...}, body: "{}"}]`.
	Vectors []Vector `yaml:"vectors"`

	// File is the path of a custom preset's file. It is empty for built-in presets.
	File string
}

// A Vector is a signed delivery from a provider's documentation, SDK or sandbox.
type Vector struct {
	// The signing secret or, if keys are normally fetched, the public key in PEM format.
	// Never use a production secret. Required. Example: `secret: acme_docs_secret`.
	Secret string `yaml:"secret"`
	// Parameter values. Default: each parameter's `example`. Example: `params: {account:
	// acct_1}`.
	Params map[string]string `yaml:"params"`
	// The URL of the delivery. Needed only if the URL is signed. Example: `url:
	// https://example.com/hook`.
	URL string `yaml:"url"`
	// The HTTP method. Default: none. Example: `method: POST`.
	Method string `yaml:"method"`
	// The request headers, including the signature. Example: `header: {X-Signature:
	// 5f3a...}`.
	Header map[string]string `yaml:"header"`
	// The exact request body. Example: `body: '{"id":"evt_1"}'`.
	Body string `yaml:"body"`
	// The expected event key. Default: the key is not checked. Example: `key: evt_1`.
	Key string `yaml:"key"`
}

// A Review records the last check of a preset against its sources.
type Review struct {
	// The day or month of the check. Default: none. Example: `date: 2026-12-24`.
	Date string `yaml:"date"`
	// The facts that the sources confirmed. All others are assumed. Default: none. Example:
	// `read: [signature, key]`.
	//   - `signature`: the signature scheme.
	//   - `key`: the event key.
	//   - `retries`: the retry schedule.
	//   - `timeout`: the response timeout.
	//   - `statuses`: how the provider treats each status.
	//   - `secret`: where to find the secret.
	//   - `setup`: the setup instructions.
	Read []string `yaml:"read"`
}

// A Secret tells users which secret verifies a provider's deliveries.
type Secret struct {
	// Which of the provider's credentials to use. A secret that looks like an API key is rejected
	// unless this text names its prefix, as in `sk_live_...`. Default: none. Example: `what: the
	// endpoint's signing secret`.
	What string `yaml:"what"`
	// Where to find or set the secret. Default: none. Example: `where: Settings > Webhooks`.
	Where string `yaml:"where"`
	// The variables in which apps usually keep the secret, for `oncegate init`. It finds names such
	// as `ACME_WEBHOOK_SECRET` without this list. Default: none. Example: `variables: [ACME_CALLBACK_TOKEN]`.
	Variables []string `yaml:"variables"`
}

// A Param declares a value that a route supplies to the provider's signature scheme.
type Param struct {
	// What the value is and where to find it. Default: none. Example: `description: the webhook
	// ID shown in the dashboard`.
	Description string `yaml:"description"`
	// The type of the value. Default: `text`. Example: `type: url`.
	//   - `text`: any text.
	//   - `url`: a URL.
	//   - `email`: an email address.
	//   - `uuid`: a UUID.
	Type string `yaml:"type"`
	// A regular expression that the whole value must match. Default: any value. Example:
	// `pattern: "[0-9]+"`.
	Pattern string `yaml:"pattern"`
	// Whether a route must set the value if there is no `default`. Default: `false`.
	// Example: `required: true`.
	Required bool `yaml:"required"`
	// The value to use if the route sets none. Default: none. Example: `default: Production`.
	Default string `yaml:"default"`
	// The value used to sign samples. Required unless `default` is set. Example: `example:
	// acct_1`.
	Example string `yaml:"example"`
	// Maps risky values to the warning that `oncegate check` prints for them. Default: none.
	// Example: `warnings: {"*": events from any account are accepted}`.
	Warnings map[string]string `yaml:"warnings"`
}

// Retries describes how the provider retries a failed delivery.
type Retries struct {
	// Whether the provider never retries after it has received a response. Routes then forward
	// deliveries during a store outage or an overload. Default: `false`. Example: `never: true`.
	Never bool `yaml:"never"`
	// The time for which the provider, with its default settings, is sure to retry a 503. An event
	// that is unfinished after that time is shown as held, but a later delivery still runs it.
	// Omit it if no source gives a time. Default: unknown, for which oncegate assumes 15 minutes.
	// Example: `for: 3d`.
	For time.Duration `yaml:"for"`
	// The delay before the first retry. Set it only if it exceeds one minute. Example:
	// `first: 5m`.
	First time.Duration `yaml:"first"`
	// A description of the retry schedule. Default: none. Example: `schedule: every hour for 3
	// days`.
	Schedule string `yaml:"schedule"`
	// The statuses after which the provider stops retrying, in the form `410`, `4xx`, `4xx
	// but 429` or `all but 5xx`. Default: none. Example: `final: ["410"]`.
	Final []string `yaml:"final"`
	// Describes when the provider disables a failing endpoint. Default: `unknown`. Example:
	// `disables: after 3 days of failures`.
	Disables string `yaml:"disables"`
	// Whether the failed retries of a single event can be enough to disable the endpoint.
	// Default: `false`. Example: `one_event_disables: true`.
	OneEventDisables bool `yaml:"one_event_disables"`
}

// A Handshake describes a request that is not an event, such as URL verification. It is
// forwarded to the app every time and is never claimed.
type Handshake struct {
	// The name shown in logs. Required. Example: `name: ping`.
	Name string `yaml:"name"`
	// The HTTP methods of the handshake. Default: the route's methods. Example: `methods:
	// [GET]`.
	Methods []string `yaml:"methods"`
	// Forwards the handshake without verification. Anyone can then send it, so `when` must
	// exclude every body and query that the app could treat as an event. Default: `false`.
	// Example: `unsigned: true`.
	Unsigned bool `yaml:"unsigned"`
	// The condition that identifies the handshake. Required. Example: `when: {json: /type,
	// equals: ping}`.
	When keyextract.Condition `yaml:"when"`
	// The query fields that an unsigned GET, HEAD or OPTIONS handshake may have, besides those
	// that `when` and `verify` read. Default: none. Example: `query_fields: [nonce]`.
	QueryFields []string `yaml:"query_fields"`
}

// A Probe is a delivery that apps accept and ignore, such as a ping or an event of an
// invented type with invented IDs. It inherits the sample's method and headers.
type Probe struct {
	// Explains why apps ignore the probe. Example: `description: an event type that Acme
	// does not use`.
	Description string `yaml:"description"`
	// The path and query. Default: the sample's target. Example: `target: /hook?type=test`.
	Target string `yaml:"target"`
	// Headers to add to or override in the sample. Default: none. Example: `header:
	// {X-Event-Type: ping}`.
	Header map[string]string `yaml:"header"`
	// The request body. Default: empty. Example: `body:
	// '{"id":"evt_9000001","type":"oncegate.test"}'`.
	Body string `yaml:"body"`
	// The text to replace to create a new event. Default: the last value of the event key.
	// Example: `event_id: evt_9000001`.
	EventID string `yaml:"event_id"`
	// Whether `event_id` appears base64-encoded, as in `sample`. Default: `false`. Example:
	// `event_id_base64: true`.
	EventIDBase64 bool `yaml:"event_id_base64"`
}

// A Sample is an unsigned example delivery, used by tests and by the send and demo
// commands.
type Sample struct {
	// The HTTP method. Default: the first of `methods`. Example: `method: POST`.
	Method string `yaml:"method"`
	// The path and query. It may contain the same placeholders as `body`. Default: the
	// route's path. Example: `target: /hook?hmac=@signature@`.
	Target string `yaml:"target"`
	// The request headers. Default: `Content-Type: application/json`. Example: `header:
	// {X-Event-Type: paid}`.
	Header map[string]string `yaml:"header"`
	// The request body. Signing replaces the placeholders `@signature@`, `@time@` and
	// `@bodyhash@`. Default: empty. Example: `body: '{"id":"evt_8Hc4m1"}'`.
	Body string `yaml:"body"`
	// The body of a retry of the same event. Default: the same as `body`. Example: `retry:
	// '{"id":"evt_8Hc4m1","attempt":2}'`.
	Retry string `yaml:"retry"`
	// Headers that change on a retry. Default: none. Example: `retry_header: {X-Attempt:
	// "2"}`.
	RetryHeader map[string]string `yaml:"retry_header"`
	// The expected event key of the sample and its retry. Default: none. Example: `key:
	// evt_8Hc4m1`.
	Key string `yaml:"key"`
	// The text to replace to create a new event. Default: the last value of the event key.
	// Example: `event_id: evt_8Hc4m1`.
	EventID string `yaml:"event_id"`
	// Whether `event_id` appears inside base64-encoded data. Its offset and length must be
	// multiples of three bytes. Default: `false`. Example: `event_id_base64: true`.
	EventIDBase64 bool `yaml:"event_id_base64"`
}

// An InboxResponse is the response that an inbox sends after storing an event.
type InboxResponse struct {
	// The HTTP status, from 200 to 299. Default: `200`. Example: `status: 202`.
	Status int `yaml:"status"`
	// The response headers. Default: none. Example: `header: {Content-Type: text/plain}`.
	Header map[string]string `yaml:"header"`
	// The response body. Default: empty. Example: `body: OK`.
	Body string `yaml:"body"`
}
