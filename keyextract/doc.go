// Package keyextract extracts the event key, tags and other values from a delivery.
//
// A [Spec] describes the values with [Selector]s. Compile it once, then apply it to each
// delivery:
//
//	rules, err := keyextract.Compile(keyextract.Spec{
//		Key: []keyextract.Selector{{JSON: "/account", Optional: true}, {JSON: "/id"}},
//	})
//	...
//	values, err := rules.Extract(keyextract.Parse(delivery)) // values.Keys[0] == "acct_1/evt_1"
//
// A [Document] parses the body only once, however many rules read it.
//
// # Missing keys
//
// If two events share a key, the second is lost. The package therefore prefers no key to a
// doubtful one. Extraction fails with [ErrMissing] if a selected value is absent, null,
// blank, a boolean, an object or an array. A blank string has only whitespace, control and
// format characters. An optional selector allows absent, null and blank values.
//
// # Key format
//
// A key is at most [MaxKeyText] bytes of visible ASCII. Its values are joined with "/" and
// encoded so that different values never produce the same key:
//
//   - In a string, "%", "/", a leading "#" and bytes outside visible ASCII are
//     percent-encoded. Case, whitespace and Unicode form are preserved.
//   - A JSON number is written as "#" and its literal text, so 1, 1.0 and "1" are three
//     different keys.
//   - An absent optional value is omitted at the start of the key, and written as "%-"
//     elsewhere.
//
// # Ambiguous requests
//
// The key must be the value that the app sees, so requests are parsed the way PHP parses
// them. If parsers could disagree, extraction fails with [ErrMalformed]:
//
//   - JSON: a member on the pointer's path is duplicated, or the value or a neighbouring
//     name is invalid UTF-8. A byte order mark, trailing data and more than 512 levels of
//     nesting are also errors. In an empty body, every value is absent.
//   - Queries and forms: several fields set the same PHP variable (a.b, "a b" and a_b are
//     the same), except that a form may repeat an identical value. More than 1000 fields, a
//     raw "#" in the URL, and a form that could also be JSON are errors too. If the
//     Content-Type is not a form type, every form field is absent.
//   - Headers: the header is repeated, or another header maps to the same CGI variable, as
//     X_Id does for X-Id.
//   - XML: an element on the path is duplicated. Declarations in a document type, unknown
//     entities, UTF-16, and more than 256 levels or 100,000 elements are also errors.
//   - Compression: the Content-Encoding is a format other than gzip or deflate, or the body
//     expands beyond 32 MiB, or beyond both 1 MiB and 100 times its size.
//
// Only the parts of the request that a rule uses are parsed. A rule that reads only headers
// accepts any body.
//
// # Batches
//
// If Spec.Each is set, the key's JSON or XML selectors are relative to each item, and each
// item yields a key. Extraction fails if the batch is empty, has more than 10,000 items, or
// has an item without a key. All other values are read from the whole body.
//
// # JSON in a form field
//
// Some providers, such as GitHub, send JSON either as the body or in a form field. This rule
// accepts both:
//
//	first: [{form: payload, json: /id}, {json: /id}]
//
// Put the form selector first. It finds nothing in a JSON body, whereas the JSON selector
// would report a form as malformed.
package keyextract
