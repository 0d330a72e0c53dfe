package verify

import (
	"regexp"
	"time"
)

// A Spec is one signature scheme, as a route or a preset writes it. Exactly
// one of the fields up to Any says which scheme it is; the others say how that
// scheme is dressed. A route's Specs must all hold.
type Spec struct {
	// Says that deliveries are not verified at all. It stands alone.
	None bool `yaml:"none"`
	// A keyed hash over the signed text: md5, sha1, sha256, sha384 or sha512.
	HMAC string `yaml:"hmac"`
	// A plain hash over a signed text that holds {secret}: the same hashes.
	Hash string `yaml:"hash"`
	// An Ed25519 signature over the signed text. The secret is the public key.
	Ed25519 bool `yaml:"ed25519"`
	// An ECDSA signature (ASN.1) over this hash of the signed text: sha1, sha256 or sha512. The secret is the public key, unless keys fetches it.
	ECDSA string `yaml:"ecdsa"`
	// An RSA signature (PKCS #1 v1.5) over this hash of the signed text: sha1, sha256 or sha512. The secret is the public key, unless keys fetches it.
	RSA string `yaml:"rsa"`
	// A JSON Web Token in header (or at json, where it holds the event), of this algorithm: HS256, HS384, HS512, RS256 or ES256. What it has to say stands under claims.
	JWT string `yaml:"jwt"`
	// A shared secret that arrives as it is. Nothing is signed.
	Token bool `yaml:"token"`
	// HTTP Basic authentication; the secret is "user:password". Nothing is signed.
	Basic bool `yaml:"basic"`
	// The URL of a verifier of one's own. It is sent the delivery's headers and body in a POST, with Oncegate-Method, Oncegate-Target and Oncegate-Host, and with X-Http-Method-Override: POST in the place of any that came; 2xx means genuine, 4xx forged, anything else that it can't be told now.
	HTTP string `yaml:"http"`
	// Has the provider confirm a form by posting it back, as PayPal's IPN wants it.
	Postback *Postback `yaml:"postback"`
	// Alternatives, one of which must hold.
	Any []Spec `yaml:"any"`

	// The headers that carry signatures; several lines count as one list. A trailing * stands for any ending.
	Header []string `yaml:"header"`
	// Headers that may not stand beside the signature: those of another alternative, from which the event key could be read unsigned.
	Absent []string `yaml:"absent"`
	// A pointer to the signature in the body's JSON, in place of header.
	JSON string `yaml:"json"`
	// A form field that carries the signature, in place of header.
	Form string `yaml:"form"`
	// A query parameter that carries the signature, in place of header.
	Query string `yaml:"query"`
	// What a signature looks like, such as "sha256={hex}". Without it {hex}.
	Format string `yaml:"format"`
	// Separates the items of a list of signatures. Format is split by it too, and each item is held against each of its parts; an item that fits none is ignored.
	List string `yaml:"list"`
	// What the signature is wrapped in.
	Envelope *Envelope `yaml:"envelope"`
	// The template of the signed text. Without it {body}.
	Signed string `yaml:"signed"`
	// The text is signed in lower case.
	Lower bool `yaml:"lower"`
	// What {fields} in signed stands for.
	Fields *Fields `yaml:"fields"`
	// What {headers} in signed stands for.
	Headers *Headers `yaml:"headers"`
	// The form field that holds the JSON document, where the body isn't one itself.
	Within string `yaml:"within"`
	// A pointer to a JSON array whose items are each signed; json and {json:/x} are then read from the item.
	Each string `yaml:"each"`
	// A hash of the body that the signed URL holds.
	BodyHash *BodyHash `yaml:"body_hash"`
	// The time of signing, where the scheme carries one.
	Time *Time `yaml:"time"`
	// What must stand at a place, such as "json:/TopicArn": "{param:topic_arn}"; of several values, separated by blanks, one. A parameter that is * lets anything stand there.
	Equals map[string]string `yaml:"equals"`
	// What a value must look like, by its place, such as "form:MessageSid", "query:id" or "body": a regular expression for the whole of it. An absent value fits, unless {fields} holds its name and what fits. For schemes that join values by what may occur in them: else a signature also holds where their borders are moved, and the key is another.
	Shapes map[string]string `yaml:"shapes"`
	// Either: the signed URL bears its port now and now not.
	Port string `yaml:"port"`
	// Percent-escapes that the sender decodes in the URL before it signs, such as "%3A %2F".
	Decode string `yaml:"decode"`
	// How a secret is written: text (default), hex, base64, whsec, nfkd (text in that normal form of Unicode), or sha1 (the key is the SHA-1 of the text). A public key is PEM, or DER or raw bytes in base64 (default) or hex, or whpk.
	Encoding string `yaml:"encoding"`
	// This scheme's own secrets, in place of the route's.
	Secrets []string `yaml:"secrets"`
	// Takes public keys from pinned hosts, or from certificates under a pinned root.
	Keys *Keys `yaml:"keys"`
	// What a JWT must say.
	Claims *Claims `yaml:"claims"`
}

// Time says where the time of signing stands and how it is judged. Without a
// place it is {time} in the signature.
type Time struct {
	// The header that holds it.
	Header string `yaml:"header"`
	// A pointer to it in the body's JSON.
	JSON string `yaml:"json"`
	// The form field that holds it.
	Form string `yaml:"form"`
	// The query parameter that holds it.
	Query string `yaml:"query"`
	// The unit: s (default), ms, auto (12 digits and more are ms) or rfc3339.
	Unit string `yaml:"unit"`
	// How far it may lie before or after the arrival of the delivery. Without it 5m; 0s: it is signed, and not judged.
	Tolerance *time.Duration `yaml:"tolerance"`
}

// Fields turns a form's fields into signed text.
type Fields struct {
	// A pointer to a JSON object of plain values, whose members are the fields; null is the empty text. Without it the body is a form.
	JSON string `yaml:"json"`
	// The order: received (default); sorted by name, byte by byte; or folded, which is sorted whatever the case.
	Order string `yaml:"order"`
	// What stands between a name and its value.
	Pair string `yaml:"pair"`
	// What stands between two fields.
	Join string `yaml:"join"`
	// Names that are left out. A form with a file of another name is refused.
	Except []string `yaml:"except"`
	// The name at which reading stops; nothing may follow it.
	Until string `yaml:"until"`
	// What every name looks like, where nothing stands between names and values: a regular expression for the whole of it.
	Names string `yaml:"names"`
	// Only the values are signed. It needs names, which keeps other fields out.
	Nameless bool `yaml:"nameless"`
	// How values are written: decoded (default); form, as PHP's urlencode does; or php: all fields as PHP's serialize writes an array of strings.
	Encode string `yaml:"encode"`

	names *regexp.Regexp
}

// An Envelope is what a signature is wrapped in. Where it has members, kid names the
// key.
type Envelope struct {
	// One of base64 (around what format says), json (an object in base64), jws (a JWS whose payload, the signed text, is left out).
	Kind string `yaml:"kind"`
	// The member that holds the signature, for json.
	Signature string `yaml:"signature"`
	// The member that lists the signed headers.
	Names string `yaml:"names"`
	// What other members must say.
	Equals map[string]string `yaml:"equals"`
}

// Headers turns the headers that a signature names into signed text.
type Headers struct {
	// What stands between two names in the signature's list.
	Separator string `yaml:"separator"`
	// How one header is written, with {name} and {value}.
	Item string `yaml:"item"`
	// What stands between two of them.
	Join string `yaml:"join"`
	// Headers that the list must name wherever they come, such as that of the event key.
	Covered []string `yaml:"covered"`
}

// BodyHash says where a hash of the body stands.
type BodyHash struct {
	// The query parameter that holds it, in hex.
	Query string `yaml:"query"`
	// The hash: md5, sha1, sha256, sha384 or sha512.
	Hash string `yaml:"hash"`
}

// Keys says where public keys are fetched from: over HTTPS, from these hosts
// alone, without following redirects. With Roots nothing is fetched.
type Keys struct {
	// The place of the URL of an X.509 certificate, such as "header:Paypal-Cert-Url" or "json:/SigningCertURL".
	Certificate string `yaml:"certificate"`
	// Where a JSON Web Key Set stands; or, with post or with {kid} in its path, an API that answers with one key (JWK or PEM) as its member "key". It may hold {param:name}.
	URL string `yaml:"url"`
	// What the API is sent, as members of a JSON object. A value may hold {param:name}, {secret} and {kid}.
	Post map[string]string `yaml:"post"`
	// How the access token is got that the API wants.
	OAuth *OAuth `yaml:"oauth"`
	// The only hosts that keys are fetched from; a * stands for a part of one label.
	Hosts []string `yaml:"hosts"`
	// What the URL's path must begin with.
	Prefix string `yaml:"prefix"`
	// What the URL's path must end with.
	Suffix string `yaml:"suffix"`
	// For a JWT that brings its certificates (x5c): the roots that they may lead to, each in PEM, or as the hex SHA-256 of one that comes along. Revocation is not looked up.
	Roots []string `yaml:"roots"`
	// An extension that the signer's certificate must have, where the root vouches for others too.
	LeafOID string `yaml:"leaf_oid"`
	// An extension that its issuer's must have.
	IssuerOID string `yaml:"issuer_oid"`
}

// OAuth gets an access token by client credentials. The client's secret is the route's
// first.
type OAuth struct {
	// The token endpoint, on one of hosts. It may hold {param:name}.
	URL string `yaml:"url"`
	// The client's ID, or {param:name}.
	ClientID string `yaml:"client_id"`
	// The scope to ask for.
	Scope string `yaml:"scope"`
}

// Claims are what a JWT must say. Values may hold {param:name}.
type Claims struct {
	// Values of iss, one of which must match.
	Issuer []string `yaml:"issuer"`
	// Values of aud, one of which must match. Required where the keys are public.
	Audience []string `yaml:"audience"`
	// Other claims, of text or boolean.
	Equals map[string]string `yaml:"equals"`
	// Texts further in, by a path in which * is any member: "/*/bundleId". Each that is there must be one of the values, separated by blanks; one must be there, unless the path ends in ?.
	Payload map[string]string `yaml:"payload"`
	// The claim that holds the public URL.
	URL string `yaml:"url"`
	// The claim that holds the SHA-256 of the public URL. Beside it, an empty body needs no body_sha256.
	URLSHA256 string `yaml:"url_sha256"`
	// How hashes are written: hex (default) or base64url.
	Encoding string `yaml:"encoding"`
	// The claim that holds the SHA-256 of the body.
	BodySHA256 string `yaml:"body_sha256"`
	// How far iat may lie before or after the arrival. Without it exp is judged, and required.
	MaxAge time.Duration `yaml:"max_age"`
	// The token bears neither iat nor exp.
	Timeless bool `yaml:"timeless"`
}
