// Package verify authenticates webhook deliveries, using the exact bytes that arrived.
//
// Each [Spec] describes a signature scheme. [Compile] turns a list of them into a
// [Verifier], which requires every scheme to pass.
//
//	v, err := verify.Compile([]verify.Spec{{
//		HMAC:   "sha256",
//		Header: []string{"Stripe-Signature"},
//		List:   ",",
//		Format: "t={time},v1={hex}",
//		Signed: "{time}.{body}",
//		Time:   &verify.Time{Unit: "s"},
//	}}, verify.Options{Secrets: secrets})
//	...
//	if err := v.Precheck(header); err != nil { ... } // before the body is read
//	if err := v.Verify(ctx, delivery); err != nil { ... }
//
// # Signature format
//
// Spec.Format is literal text with these placeholders:
//
//	{hex}, {HEX}           the signature in hex; the case matters only for signing
//	{base64}, {base64url}  the signature in canonical base64
//	{time}                 the timestamp
//	{names}                the list of signed headers
//	{any}                  text to ignore
//
// An [Envelope], if any, is removed first. A delivery passes if any of its signatures
// matches any secret. Lists of more than 64 items and headers over 8 KiB are rejected.
//
// # Signed text
//
// Spec.Signed is a template with these placeholders:
//
//	{body}                      the raw body
//	{sha256}, {crc32}           the body's SHA-256 (raw bytes) or CRC-32 (decimal)
//	{sorted_json}               the body in RFC 8785 form, up to 1 MiB and 32 levels
//	{method}, {target}, {path}  parts of the request line
//	{url}                       the public URL
//	{header:X}, {form:X}        a header or form field, which must not be repeated
//	{query:X}, {query_lower:X}  a query parameter, as sent or in lowercase
//	{json:/x}                   a JSON value
//	{amount:/x,/currency}       a number with its currency's decimal places
//	{time}                      the timestamp, as sent
//	{secret}, {secret_form}     the secret, raw or URL-encoded (hash and hmac only)
//	{param:X}, {const:X}        a route parameter, or the literal text X
//	{fields}                    all fields, as configured by Spec.Fields
//	{names}, {headers}          the signature's header list, and those headers
//	{listed:X}                  the headers that header X lists
//
// A missing value rejects the delivery, with two exceptions: {json:/x?} becomes empty, and a
// group in square brackets is omitted. Individual values cannot be read from a compressed
// body.
//
// {sorted_json} normalizes numbers, so 1.5 and 1.50 have the same signature. If the event
// key contains a number, select it with "as: float" or restrict it with Spec.Patterns.
//
// # Timestamps
//
// After the signature matches, its timestamp is compared with the delivery's arrival time
// rather than the current time. The tolerance applies in both directions.
//
// # Public keys
//
// For a public-key scheme, the secret is the public key. Tests may use a PEM private key
// instead, which lets package signing create signatures.
//
// Keys can also be fetched, as configured by [Keys]. They are fetched only over HTTPS, from
// allowed hosts with public addresses, and are cached for hours. If a key cannot be fetched,
// the error is [Unavailable].
//
// # Failing closed
//
// Compile fails if a secret is missing, blank or cannot be decoded. If a secret becomes
// invalid later, deliveries are rejected as [Unavailable]. Only Spec.None turns verification
// off.
//
// # Limits
//
// Tokens and Basic authentication identify the sender but do not protect the body. If a
// scheme signs only some values, anyone who captures a delivery can change the others. The
// notes of each preset mention this where it applies.
package verify
