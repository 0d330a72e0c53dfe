package keyextract

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"
	"net/url"
	"slices"
	"strings"

	"oncegate/delivery/formparts"
	"oncegate/delivery/phpvars"
)

// DigestSubmission is the Selector.Digest value that hashes a form submission.
const DigestSubmission = "submission"

// A Submission configures a selector whose Digest is DigestSubmission.
type Submission struct {
	// Caller, if not nil, selects a visitor's secret, such as a session cookie, that is
	// hashed together with the form. Without it, someone who can read the event key could
	// recover a password or card number from the form by hashing guesses.
	Caller *Selector
	Fields Fields
}

// Fields selects the form fields or top-level JSON members that distinguish submissions.
// The zero value selects all of them.
type Fields struct {
	// Fields to ignore because they may change between two clicks. `a` also matches `a[b]`.
	// Default: none. Example: `except: [g-recaptcha-response]`.
	Except []string `yaml:"except"`
	// The only fields to compare, instead of `except`. If the body has none of them, the
	// whole body is compared. Default: all fields. Example: `only: [cart_id]`.
	Only []string `yaml:"only"`
}

// meaningHeaders are hashed together with a form, because two submissions that differ in one
// of these headers are not duplicates. They can change the HTTP method, the user or the
// response format, or ask the app only to validate the form (Laravel Precognition).
var meaningHeaders = []string{
	"X-Http-Method-Override", "X-Http-Method", "X-Method-Override", "Authorization", "Idempotency-Key",
	"Accept", "X-Requested-With", "Precognition", "Precognition-Validate-Only",
}

// A submission is a compiled Submission.
type submission struct {
	caller       *selector
	except, only [][]string // names as PHP understands them
}

func (c *compiler) submission(s *Submission) *submission {
	out := &submission{}
	if s == nil {
		return out
	}
	if s.Caller != nil {
		// Ignore errors in the selector that identifies the user. The same selector is part
		// of the event key, and compiling the key reports them.
		out.caller = new(compiler).selector("", *s.Caller, true)
	}
	for i, name := range s.Fields.Except {
		out.except = append(out.except, c.fieldName(fmt.Sprintf("fields.except[%d]", i), name))
	}
	for i, name := range s.Fields.Only {
		out.only = append(out.only, c.fieldName(fmt.Sprintf("fields.only[%d]", i), name))
	}
	if out.except != nil && out.only != nil {
		c.errorf("fields.only", "cannot be combined with except; set only one of them")
	}
	return out
}

// digest hashes the submission. If the body cannot be parsed unambiguously, it hashes the
// raw bytes instead of failing. At worst, a double click then goes undetected.
func (s *submission) digest(doc *Document) (Value, *Error) {
	d, h := doc.delivery, sha256.New()
	if s.caller != nil {
		caller, err := s.caller.read(doc, item{})
		if err != nil {
			return Value{}, err
		}
		writeFramed(h, caller.Text)
	}
	// Hash the host without its port. Browsers send the same session cookie to every port of
	// a host, so a different port does not mean a different submission.
	writeFramed(h, d.Method, (&url.URL{Host: d.Host}).Hostname(), d.Target)
	for _, name := range meaningHeaders {
		writeFramed(h, phpvars.HeaderLines(d.Header, name)...)
	}
	types := phpvars.HeaderLines(d.Header, "Content-Type")
	fields := &fieldDigest{submission: s, hash: sha256.New()}
	switch err := fields.read(doc, types); {
	case err != nil && err.Kind == NoCapacity:
		return Value{}, err
	case err == nil && (s.only == nil || fields.named):
		writeFramed(h, "fields", phpvars.MediaType(strings.Join(types, ",")), string(fields.hash.Sum(nil)))
	default:
		writeFramed(h, "bytes", strings.Join(types, ","))
		h.Write(d.Body)
	}
	return Value{Kind: Text, Text: "submission-" + hex.EncodeToString(h.Sum(nil))}, nil
}

// A fieldDigest hashes the selected fields in the order in which they were sent.
type fieldDigest struct {
	*submission
	hash  hash.Hash
	named bool // the body contains a field listed in only
}

func (f *fieldDigest) read(doc *Document, types []string) *Error {
	body := doc.delivery.Body
	switch boundary, isForm, err := formType(types); {
	case err != nil:
		return err
	case len(doc.delivery.Codings()) > 0:
		return malformed("the body is compressed")
	case boundary != "": // browsers generate a new boundary for each click
		return f.readMultipart(body, boundary)
	case f.except == nil && f.only == nil:
		f.hash.Write(body)
		return nil
	default:
		if err := doc.reserve(3 * len(body)); err != nil { // for copies of the largest field
			return err
		}
		if isForm {
			return f.readURLEncoded(body)
		}
		return f.readJSON(body)
	}
}

func (f *fieldDigest) readMultipart(body []byte, boundary string) *Error {
	parts, err := formparts.Split(body, boundary)
	if err != nil {
		return malformed("%v", err)
	}
	for _, p := range parts {
		f.add(string(p.Name), p.Headers, p.Value)
	}
	return nil
}

func (f *fieldDigest) readURLEncoded(body []byte) *Error {
	if bytes.Count(body, []byte("&")) >= maxFields {
		return malformed("more than %d fields", maxFields)
	}
	for pair := range bytes.SplitSeq(body, []byte("&")) {
		name, value, _ := bytes.Cut(pair, []byte("="))
		f.add(urlDecode(string(name)), name, value)
	}
	return nil
}

func (f *fieldDigest) readJSON(body []byte) *Error {
	in := json.NewDecoder(bytes.NewReader(body))
	if first, _ := in.Token(); first != json.Delim('{') || !json.Valid(body) {
		return malformed("the body is not a JSON object")
	}
	for n := 0; in.More(); n++ {
		var value json.RawMessage
		token, _ := in.Token() // on error, the type assertion below fails
		name, ok := token.(string)
		if !ok || in.Decode(&value) != nil || n == maxFields {
			return malformed("the JSON object is invalid or has more than %d members", maxFields)
		}
		f.add(name, []byte(name), value)
	}
	return nil
}

// add hashes a field unless the fields.except or fields.only setting excludes it. The
// _method field, which overrides the HTTP method, is always hashed.
func (f *fieldDigest) add(name string, head, value []byte) {
	variable := phpvars.Name(name)
	covers := func(other []string) bool {
		return len(other) <= len(variable) && slices.Equal(other, variable[:len(other)])
	}
	named := variable != nil && slices.ContainsFunc(f.only, func(other []string) bool { return phpvars.Overlap(other, variable) })
	f.named = f.named || named && len(value) > 0
	if named || name == "_method" || f.only == nil && !slices.ContainsFunc(f.except, covers) {
		writeFramed(f.hash, head, value)
	}
}

// writeFramed writes list with length prefixes, so that different lists never produce the
// same bytes.
func writeFramed[T string | []byte](h hash.Hash, list ...T) {
	h.Write(binary.AppendUvarint(nil, uint64(len(list))))
	for _, text := range list {
		h.Write(binary.AppendUvarint(nil, uint64(len(text))))
		h.Write([]byte(text))
	}
}
