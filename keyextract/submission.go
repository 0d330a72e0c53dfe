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

// DigestSubmission is the word of Part.Digest for all that makes a submitted form this
// one and no other.
const DigestSubmission = "submission"

// A Submission refines a part whose Digest is DigestSubmission.
type Submission struct {
	// Caller, if not nil, is digested along. It is a secret, so that who reads the key
	// can't try out which password or card number the form held.
	Caller *Part
	Fields Fields
}

// Fields says which fields tell one submission from another: of a form, or the
// top-level members of a JSON object. The zero value is all of them.
type Fields struct {
	// Fields that may differ between two clicks, such as a token that a script makes anew. `a` covers `a[b]`.
	Except []string `yaml:"except"`
	// The only fields that count, in place of except. Of a body that has none of them, all counts.
	Only []string `yaml:"only"`
}

// meaningHeaders make another request of the same form: by another method, of somebody
// else, for another kind of answer, or (Laravel's Precognition) to be validated only.
var meaningHeaders = []string{
	"X-Http-Method-Override", "X-Http-Method", "X-Method-Override", "Authorization", "Idempotency-Key",
	"Accept", "X-Requested-With", "Precognition", "Precognition-Validate-Only",
}

// A submission is a compiled Submission.
type submission struct {
	caller       *part
	except, only [][]string // names as PHP understands them
}

func (c *compiler) submission(s *Submission) *submission {
	out := &submission{}
	if s == nil {
		return out
	}
	if s.Caller != nil {
		out.caller = new(compiler).part("", *s.Caller, true) // its faults are those of the key's first part
	}
	for i, name := range s.Fields.Except {
		out.except = append(out.except, c.fieldName(fmt.Sprintf("fields.except[%d]", i), name))
	}
	for i, name := range s.Fields.Only {
		out.only = append(out.only, c.fieldName(fmt.Sprintf("fields.only[%d]", i), name))
	}
	if out.except != nil && out.only != nil {
		c.fault("fields.only", "stands in the place of except; say one of them")
	}
	return out
}

// digest never finds a body malformed: one that can't be taken apart in one certain way
// counts as it was sent, which at worst takes a second click for a first.
func (s *submission) digest(doc *Document) (Value, *Error) {
	d, h := doc.delivery, sha256.New()
	if s.caller != nil {
		caller, err := s.caller.read(doc, item{})
		if err != nil {
			return Value{}, err
		}
		writeFramed(h, caller.Text)
	}
	// A cookie holds for every port of its host.
	writeFramed(h, d.Method, (&url.URL{Host: d.Host}).Hostname(), d.Target)
	for _, name := range meaningHeaders {
		writeFramed(h, phpvars.HeaderLines(d.Header, name)...)
	}
	types := phpvars.HeaderLines(d.Header, "Content-Type")
	fields := &fieldDigest{submission: s, hash: sha256.New()}
	switch err := fields.read(doc, types); {
	case err != nil && err.Kind == NoRoom:
		return Value{}, err
	case err == nil && (s.only == nil || fields.named):
		writeFramed(h, "fields", phpvars.MediaType(strings.Join(types, ",")), string(fields.hash.Sum(nil)))
	default:
		writeFramed(h, "bytes", strings.Join(types, ","))
		h.Write(d.Body)
	}
	return Value{Kind: Text, Text: "submission-" + hex.EncodeToString(h.Sum(nil))}, nil
}

// A fieldDigest digests the fields that count, in their order.
type fieldDigest struct {
	*submission
	hash  hash.Hash
	named bool // one of only was there
}

func (f *fieldDigest) read(doc *Document, types []string) *Error {
	body := doc.delivery.Body
	switch boundary, isForm, err := formType(types); {
	case err != nil:
		return err
	case len(doc.delivery.Codings()) > 0:
		return malformed("a compressed body")
	case boundary != "": // which a browser makes anew for each click
		return f.readMultipart(body, boundary)
	case f.except == nil && f.only == nil:
		f.hash.Write(body)
		return nil
	default:
		if err := doc.room(3 * len(body)); err != nil { // for copies of the largest field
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
		f.add(string(p.Name), p.Head, p.Value)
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
		return malformed("no JSON object")
	}
	for n := 0; in.More(); n++ {
		var value json.RawMessage
		token, _ := in.Token() // beside an error there is no name
		name, ok := token.(string)
		if !ok || in.Decode(&value) != nil || n == maxFields {
			return malformed("no JSON object of at most %d members", maxFields)
		}
		f.add(name, []byte(name), value)
	}
	return nil
}

// add digests what stands for a field, if one of this name counts.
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

// writeFramed writes a list so that no other list writes the same.
func writeFramed[T string | []byte](h hash.Hash, list ...T) {
	h.Write(binary.AppendUvarint(nil, uint64(len(list))))
	for _, text := range list {
		h.Write(binary.AppendUvarint(nil, uint64(len(text))))
		h.Write([]byte(text))
	}
}
