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
// # Signature format and signed text
//
// Spec.Format and Spec.Signed are literal text with placeholders, which are listed in
// docs/reference/provider-files.md.
//
// An [Envelope], if any, is removed first. A delivery passes if any of its signatures
// matches any secret. Lists of more than 64 items and headers over 8 KiB are rejected.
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
