package keyextract

import (
	"fmt"
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strings"

	"oncegate/delivery"
)

// Values of Selector.As.
const (
	asText     = "text"
	asSFString = "sf-string"
	asSHA256   = "sha256"
	asLower    = "lower"
	asFloat    = "float"
)

// Rules is a compiled Spec. It is immutable and safe for concurrent use.
type Rules struct {
	key []*selector
	// Either each or eachXML is set if deliveries are batches.
	each         [][]string
	eachXML      []string
	inForm       *selector // form field that contains the batch, or nil for the body
	label        string    // describes Spec.Each in errors; empty if deliveries are not batches
	single       bool      // one object is a batch of one
	secondaryKey []*selector
	tags         []namedSelector
}

type namedSelector struct {
	name     string
	selector *selector
}

// Compile validates and compiles s. Any error is of type SpecErrors.
func Compile(s Spec) (*Rules, error) {
	c := &compiler{}
	r := &Rules{}
	if s.Each != "" {
		r.label = "each " + s.Each
		if path, ok := strings.CutPrefix(s.Each, "xml:"); ok {
			c.batchXML = true
			r.eachXML = c.elements("each", path)
		} else if field, ok := strings.CutPrefix(s.Each, "form:"); ok {
			r.inForm, r.each = c.eachForm(field)
		} else {
			r.each = cutAtWildcards(c.pointer("each", s.Each))
		}
		r.single = s.Single
		if s.Single && s.Each != "#" {
			c.errorf("allow_single_event", `requires each: "#"`)
		}
		if len(s.Key) == 0 {
			c.errorf("each", "requires a key to read from each item")
		}
	} else if s.Single {
		c.errorf("allow_single_event", `requires each: "#"`)
	}
	if len(s.Key) == 0 && len(s.SecondaryKey) > 0 {
		c.errorf("secondary_key", "requires key to be set as well")
	}
	c.batch = s.Each != ""
	r.key = c.selectors("key", s.Key, true)
	if c.batch && len(r.key) > 0 && !slices.ContainsFunc(r.key, (*selector).readsItem) {
		c.errorf("key", "no selector reads from the batch item, so all items of a batch would have the same key")
	}
	c.requireVarying("key", r.key)
	c.batch = false
	r.secondaryKey = c.selectors("secondary_key", s.SecondaryKey, true)
	c.requireVarying("secondary_key", r.secondaryKey)
	if len(s.Tags) > maxTags {
		c.errorf("tags", "at most %d tags are allowed, including those of the provider", maxTags)
	}
	r.tags = c.named("tags", s.Tags)
	if len(c.errs) > 0 {
		return nil, c.errs
	}
	r.moveTagsToItems()
	return r, nil
}

// readsItem reports whether the selector's value can differ between a batch's items.
func (sel *selector) readsItem() bool {
	if sel.inItem || slices.ContainsFunc(sel.first, (*selector).readsItem) {
		return true
	}
	return sel.when != nil && sel.when.readsItem()
}

type compiler struct {
	errs  SpecErrors
	batch bool // selectors are relative to a batch item
	// batchXML reports whether the batch is XML rather than JSON.
	batchXML bool
	// batchForm is the form field that contains the batch, if any.
	batchForm string
}

// eachForm compiles the text after "form:" in Spec.Each, which is FIELD or FIELD:/POINTER.
func (c *compiler) eachForm(text string) (*selector, [][]string) {
	name, pointer := text, "#"
	if at := strings.Index(text, ":/"); at >= 0 {
		name, pointer = text[:at], text[at+1:]
	}
	c.batchForm = name
	if name == "" {
		c.errorf("each", "needs a field name, as in form:mandrill_events")
		return nil, nil
	}
	return &selector{name: name, field: c.fieldName("each", name)}, cutAtWildcards(c.pointer("each", pointer))
}

func (c *compiler) errorf(field, format string, args ...any) {
	c.errs = append(c.errs, SpecError{field, fmt.Sprintf(format, args...)})
}

func (c *compiler) named(field string, parts map[string]Selector) []namedSelector {
	var out []namedSelector
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		at := field + "." + name
		if !validName.MatchString(name) {
			c.errorf(at, "the name must be 1 to 64 letters, digits, underscores, dots or hyphens")
		}
		out = append(out, namedSelector{name, c.selector(at, parts[name], false)})
	}
	return out
}

var validName = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,64}$`)

func (c *compiler) selectors(field string, parts []Selector, mayBeOptional bool) []*selector {
	var out []*selector
	for i, s := range parts {
		out = append(out, c.selector(fmt.Sprintf("%s[%d]", field, i), s, mayBeOptional))
	}
	return out
}

// requireVarying records an error if the selectors could yield the same key for every event.
func (c *compiler) requireVarying(field string, parts []*selector) {
	if len(parts) > 0 && !slices.ContainsFunc(parts, func(sel *selector) bool { return !sel.isFixed() }) {
		c.errorf(field, "all events could get the same key; add a selector that does not use const, method or path")
	}
}

func (c *compiler) selector(field string, s Selector, mayBeOptional bool) *selector {
	sel := &selector{optional: s.Optional, as: s.As}
	if s.Optional && !mayBeOptional {
		c.errorf(dotted(field, "optional"), "is allowed only on the top-level selectors of a key")
	}
	whole := s.JSON
	if c.batchXML {
		whole = s.XML
	}
	allowsRoot := c.batch && whole != "" && s.Form == ""
	if s.Root && !allowsRoot {
		c.errorf(dotted(field, "root"), "is allowed only on a json or xml selector in the key of a batch of that format")
	}
	switch s.As {
	case "", asText, asSHA256, asLower, asFloat:
	case asSFString:
		if s.Header == "" {
			c.errorf(dotted(field, "as"), "%s can only be used with header", asSFString)
		}
	default:
		c.errorf(dotted(field, "as"), "must be one of %s, %s, %s, %s, %s", asText, asSFString, asSHA256, asLower, asFloat)
	}
	sources := s.sources()
	switch {
	case len(sources) == 0:
		c.errorf(field, "the selector has no source; set one of %s", allSources)
		return sel
	case len(sources) == 2 && s.JSON != "" && s.Form != "":
	case len(sources) > 1:
		c.errorf(field, "set only one source (or form with json); found: %s", strings.Join(sources, ", "))
		return sel
	}
	c.source(field, s, sel)
	if s.JWS != "" {
		c.jws(dotted(field, "jws"), s.JWS, sel)
	}
	if s.When != nil {
		sel.when = c.condition(dotted(field, "when"), *s.When, 0)
	}
	return sel
}

const allSources = "json, header, cookie, query, form, xml, path, method, const, digest, first"

// sources returns the YAML names of the source fields that are set.
func (s *Selector) sources() []string {
	var set []string
	for _, f := range []struct {
		name string
		set  bool
	}{
		{"json", s.JSON != ""}, {"header", s.Header != ""}, {"cookie", s.Cookie != ""}, {"query", s.Query != ""},
		{"form", s.Form != ""}, {"xml", s.XML != ""}, {"path", s.Path != ""},
		{"method", s.Method}, {"const", s.Const != ""}, {"digest", s.Digest != ""},
		{"first", len(s.First) > 0},
	} {
		if f.set {
			set = append(set, f.name)
		}
	}
	return set
}

// source compiles the source field that is set in s.
func (c *compiler) source(field string, s Selector, sel *selector) {
	switch {
	case s.Form != "":
		sel.in = inForm
		sel.name = s.Form
		sel.label = "form " + s.Form
		sel.field = c.fieldName(dotted(field, "form"), s.Form)
		if s.JSON != "" {
			sel.in = inFormJSON
			sel.label += " json " + s.JSON
			sel.path = c.pointer(dotted(field, "json"), s.JSON)
		}
	case s.JSON != "":
		sel.in = inJSON
		sel.label = "json " + s.JSON
		sel.path = c.pointer(dotted(field, "json"), s.JSON)
		sel.inItem = c.batch && !s.Root
		switch {
		case c.batch && c.batchXML:
			c.errorf(dotted(field, "json"), "cannot be used in an XML batch; use xml")
		case c.batch && c.batchForm != "" && s.Root:
			c.errorf(dotted(field, "root"), "cannot be used when the batch is in a form; use {form: %s, json: %s}", c.batchForm, s.JSON)
		}
	case s.Header != "":
		sel.in = inHeader
		sel.name = textproto.CanonicalMIMEHeaderKey(s.Header)
		sel.label = "header " + s.Header
		if !headerName.MatchString(s.Header) {
			c.errorf(dotted(field, "header"), "is not a valid header name")
		}
	case s.Cookie != "":
		sel.in = inCookie
		sel.name = s.Cookie
		sel.label = "cookie " + s.Cookie
		if !headerName.MatchString(s.Cookie) {
			c.errorf(dotted(field, "cookie"), "is not a valid cookie name")
		}
	case s.Query != "":
		sel.in = inQuery
		sel.label = "query " + s.Query
		sel.field = c.fieldName(dotted(field, "query"), s.Query)
	case s.XML != "":
		sel.in = inXML
		sel.label = "xml " + s.XML
		sel.path = c.elements(dotted(field, "xml"), s.XML)
		sel.inItem = c.batch && c.batchXML && !s.Root
	case s.Path != "":
		sel.in = inPath
		sel.label = "path " + s.Path
		sel.pattern = c.pattern(dotted(field, "path"), s.Path)
	case s.Method:
		sel.in = isMethod
		sel.label = "method"
	case s.Const != "":
		sel.in = isConst
		sel.name = s.Const
		sel.label = "const"
		if textValue(s.Const).Kind == 0 {
			c.errorf(dotted(field, "const"), "must not be blank")
		}
	case s.Digest != "":
		sel.in = isDigest
		sel.label = "digest " + s.Digest
		sel.inItem = c.batch && s.Digest == "item"
		if s.Digest != "body" && !sel.inItem {
			c.errorf(dotted(field, "digest"), "must be body or, in the key of a batch, item")
		}
	default:
		sel.in = isFirst
		sel.label = "first"
		sel.first = c.selectors(dotted(field, "first"), s.First, false)
	}
}

var (
	headerName  = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,256}$")
	elementPath = regexp.MustCompile(`^(/[^/:\s<>&"'=]+){1,32}$`)
)

func (c *compiler) pointer(field, s string) []string {
	path, err := parsePointer(s)
	if err != nil {
		c.errorf(field, "%v", err)
	}
	return path
}

func (c *compiler) elements(field, s string) []string {
	if len(s) > 4096 || !elementPath.MatchString(s) {
		c.errorf(field, "must be a path of element names without namespace prefixes, such as /Envelope/Body/Id")
	}
	return strings.Split(strings.TrimPrefix(s, "/"), "/")
}

func (c *compiler) fieldName(field, s string) []string {
	name := delivery.PHPName(s)
	if name == nil {
		c.errorf(field, "is not a usable field name, because PHP would discard the field")
	}
	return name
}

func (c *compiler) pattern(field, s string) *regexp.Regexp {
	re, err := regexp.Compile(s)
	if err != nil {
		c.errorf(field, "%v", err)
		return nil
	}
	if re.NumSubexp() != 1 {
		c.errorf(field, "must have exactly one capturing group, as in ^/hooks/([^/]+)$")
	}
	return re
}
