package provider

import (
	"time"

	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
	"oncegate/verify"
)

// A Preset is what one provider's file says. Presets are shared: they are only
// read.
type Preset struct {
	// Name is what a route says under provider; the file is named after it.
	Name string `yaml:"name"`
	// Title is the provider's own name for the product.
	Title string `yaml:"title"`
	// Docs is the page where the provider describes its webhooks.
	Docs string `yaml:"docs"`
	// Payments says that it takes payments or moves money, so that an event which
	// runs twice may cost somebody money.
	Payments bool `yaml:"payments"`
	// Confidence is high, medium or low: how sure the facts here are. Sources
	// says where they come from, Unconfirmed what is still open.
	Confidence  string   `yaml:"confidence"`
	Sources     []string `yaml:"sources"`
	Unconfirmed []string `yaml:"unconfirmed"`
	// Checked says when the sources were last read, and which facts they gave.
	Checked Review `yaml:"checked"`
	// Oracle says what proved the signature scheme: the module or package of
	// an SDK, or where a vector was published. Empty: nothing but our own
	// signer.
	Oracle string `yaml:"oracle"`
	// Mode is enforce; when-verified where not every delivery is signed; or observe
	// where there is no safe key or nothing to verify. ObserveWhy says why it is not
	// enforce.
	Mode       string `yaml:"mode"`
	ObserveWhy string `yaml:"observe_why"`
	// Params are what a route must or may say beside its secrets.
	Params map[string]Param `yaml:"params"`
	// Methods are the methods that carry events; POST where none is written.
	Methods []string `yaml:"methods"`

	// Verify lists the signature schemes, all of which must hold.
	Verify []verify.Spec `yaml:"verify"`
	// Secret says what a route gives under secrets, and where it is found.
	Secret Secret `yaml:"secret"`
	// Setup lists what is to be set at the provider.
	Setup []string `yaml:"setup"`

	// Key with Each, Single, Guard and Tags is the key rule, as on a route.
	Key    []keyextract.Part          `yaml:"key"`
	Each   string                     `yaml:"each"`
	Single bool                       `yaml:"single"`
	Guard  []keyextract.Part          `yaml:"guard"`
	Tags   map[string]keyextract.Part `yaml:"tags"`
	// Run is latest where deliveries are notifications that have no key. Object then says what
	// one is about, as a turn's key does, and State that its body holds that object's whole state.
	Run    string            `yaml:"run"`
	Object []keyextract.Part `yaml:"object"`
	State  bool              `yaml:"state"`
	// KeySigned says that the key lies inside the signed bytes. Where a file of one's own
	// leaves it out, it is read from the scheme.
	KeySigned bool `yaml:"key_signed"`
	// StableRetries and StableResend say whether the key stays the same over
	// automatic retries and over resends by hand: yes, no, unknown, or none
	// where there are no retries or resends.
	StableRetries string `yaml:"stable_retries"`
	StableResend  string `yaml:"stable_resend"`
	// CallerRequired says that the route has to name the caller.
	CallerRequired bool `yaml:"caller_required"`
	// Window says that deliveries are the app's own forms, and how long a second one is
	// the same (docs/guides/double-submit.md).
	Window time.Duration `yaml:"window"`
	// DigestTarget says that the payload's digest takes in method and target.
	DigestTarget bool `yaml:"digest_target"`

	// Handshakes are requests of the provider's that are no events.
	Handshakes []Handshake `yaml:"handshakes"`
	// SenderTimeout is how long the provider waits for an answer.
	SenderTimeout time.Duration `yaml:"sender_timeout"`
	// Retries says what it does when it gets no success.
	Retries Retries `yaml:"retries"`
	// Success lists what the provider takes as accepted: "2xx", "200".
	Success []string `yaml:"success"`
	// Statuses maps result words to the status that this provider understands.
	Statuses map[string]int `yaml:"statuses"`
	// OnMissingKey and OnMismatch, OnStoreOutage, OnOverload, OnUnknown and MaxBody are
	// the route's policies, where the usual ones don't suit the provider.
	OnMissingKey  string          `yaml:"on_missing_key"`
	OnMismatch    string          `yaml:"on_mismatch"`
	OnStoreOutage string          `yaml:"on_store_outage"`
	OnOverload    string          `yaml:"on_overload"`
	OnUnknown     string          `yaml:"on_unknown"`
	MaxBody       strictyaml.Size `yaml:"max_body"`
	// ReplayHeaders are headers of the app's answer that the provider wants in each.
	ReplayHeaders []string `yaml:"replay_headers"`
	// UnknownStatuses are the answers after which the outcome is unknown, where 202 is among them.
	UnknownStatuses []string `yaml:"unknown_statuses"`
	// Differs names what changes between two deliveries of one event.
	Differs []string `yaml:"differs"`
	// Answer says what the provider reads in the app's answer.
	Answer string `yaml:"answer"`
	// AnswerRead says that it acts on what the app says there, so that an inbox can't answer
	// in the app's place.
	AnswerRead bool `yaml:"answer_read"`
	// TimeInBody says that the body holds the time of sending, and that receivers are told to
	// refuse an old one.
	TimeInBody bool `yaml:"time_in_body"`
	// Accept is what an inbox answers, where 200 without a body does not do.
	Accept *Acknowledgement `yaml:"accept"`
	// Bare says that refusals have no body, since the provider takes none in any answer.
	Bare bool `yaml:"bare"`
	// Notes say what goes wrong most, the commonest first.
	Notes []string `yaml:"notes"`
	// Sample is one delivery, not yet signed, as business looks. To the app behind
	// a route it is business: send asks before it leaves the machine.
	Sample Sample `yaml:"sample"`
	// Probe is what send sends when nothing else is asked for: a delivery that no
	// handler acts on.
	Probe Probe `yaml:"probe"`
	// Vectors are deliveries that somebody else has signed, which `oncegate providers
	// check` holds the scheme to.
	Vectors []Vector `yaml:"vectors"`

	// File is where a preset of one's own stands; empty for one that is built in.
	File string
}

// A Vector is a signed delivery from a provider's documentation, SDK or sandbox.
type Vector struct {
	// Secret is what it was signed with, and never a live one; where keys are fetched,
	// the public key in PEM.
	Secret string `yaml:"secret"`
	// Params take the place of the parameters' examples.
	Params map[string]string `yaml:"params"`
	// URL is where it was sent to, where that is signed.
	URL string `yaml:"url"`
	// Method, Header and Body are the request, byte for byte.
	Method string            `yaml:"method"`
	Header map[string]string `yaml:"header"`
	Body   string            `yaml:"body"`
	// Key is the event key that must be found in it, if that is to be tried.
	Key string `yaml:"key"`
}

// A Review is the last reading of a preset's sources.
type Review struct {
	// Date is its day, 2026-12-24, or its month.
	Date string `yaml:"date"`
	// Read lists the facts that the sources gave: signature, key, retries, timeout,
	// statuses, secret, setup. Any other is recalled or assumed.
	Read []string `yaml:"read"`
}

// A Secret describes what a provider's deliveries are verified with.
type Secret struct {
	// What says which of the provider's keys it is, and how it looks.
	What string `yaml:"what"`
	// Where says where the provider shows it or takes it.
	Where string `yaml:"where"`
}

// A Param is a value that the provider's scheme needs from the route.
type Param struct {
	// About says in one line what it is and where the provider shows it.
	About string `yaml:"about"`
	// Type is text, url, email or uuid.
	Type string `yaml:"type"`
	// Pattern is a regular expression that the whole value must match.
	Pattern string `yaml:"pattern"`
	// Required says that a route must give it, unless there is a Default.
	Required bool   `yaml:"required"`
	Default  string `yaml:"default"`
	// Example is a value to sign samples with.
	Example string `yaml:"example"`
	// Warnings are what check says of values that are allowed and dangerous, by value.
	Warnings map[string]string `yaml:"warnings"`
}

// Retries says what the provider does when it gets no success.
type Retries struct {
	// Never says that a failed delivery is not sent again.
	Never bool `yaml:"never"`
	// For is how long after the first try the last one comes.
	For time.Duration `yaml:"for"`
	// First is how long after the first try the second one comes, where that is more than a minute.
	First time.Duration `yaml:"first"`
	// Schedule is the provider's, in its own words.
	Schedule string `yaml:"schedule"`
	// Final are statuses after which it gives up: "410", "4xx", "4xx but 429",
	// "any answer".
	Final []string `yaml:"final"`
	// Disables says when failures make it switch the endpoint off: a phrase, never
	// or unknown.
	Disables string `yaml:"disables"`
}

// A Handshake is a request that is no event: it reaches the app every time and
// is never claimed.
type Handshake struct {
	// What it is called in logs and evidence.
	Name string `yaml:"name"`
	// The methods it comes with. Without them the route's own.
	Methods []string `yaml:"methods"`
	// It carries no signature, and is let through wherever when holds: that has to rule out what the app would take for an event, in body and query.
	Unsigned bool `yaml:"unsigned"`
	// What it looks like.
	When keyextract.Condition `yaml:"when"`
}

// A Probe is a delivery that the app takes and does nothing about: of a type that
// the provider doesn't have, or its own ping, with IDs that nobody has. Method,
// and the headers that it doesn't name, are the sample's.
type Probe struct {
	// Ignored says in one line why no handler acts on it.
	Ignored string `yaml:"ignored"`
	// Target, Header and Body take the place of the sample's.
	Target string            `yaml:"target"`
	Header map[string]string `yaml:"header"`
	Body   string            `yaml:"body"`
	// Rename and RenameBase64 are as in Sample.
	Rename       string `yaml:"rename"`
	RenameBase64 bool   `yaml:"rename_base64"`
}

// A Sample is one delivery of the provider's, for send, demo and tests.
type Sample struct {
	// Method, Target, Header and Body are the request, not yet signed: a POST of JSON
	// unless they say otherwise. @signature@, @time@ and @bodyhash@ mark what the scheme
	// puts into body or target.
	Method string            `yaml:"method"`
	Target string            `yaml:"target"`
	Header map[string]string `yaml:"header"`
	Body   string            `yaml:"body"`
	// Retry is the same event as the provider sends it again, where the body
	// changes, and RetryHeader the headers that do; Key is the event key of both.
	Retry       string            `yaml:"retry"`
	RetryHeader map[string]string `yaml:"retry_header"`
	Key         string            `yaml:"key"`
	// Rename is the text in it that makes it this event and no other, where that
	// is not the last part of the key. RenameBase64 says that it stands in base64,
	// at a place and of a length that three bytes divide.
	Rename       string `yaml:"rename"`
	RenameBase64 bool   `yaml:"rename_base64"`
}

// An Acknowledgement is an answer that is given in the app's place.
type Acknowledgement struct {
	Status int               `yaml:"status"` // 0: 200
	Header map[string]string `yaml:"header"`
	Body   string            `yaml:"body"`
}
