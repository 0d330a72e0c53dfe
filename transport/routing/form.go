package routing

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"oncegate/delivery/formparts"
	"oncegate/delivery/phpvars"
)

// ErrForm ends a body that chooses a handler which is a route's.
var ErrForm = errors.New("a field of the form chooses a handler that is a route's")

// Guard returns the body of a request that is on no route. It ends with ErrForm before a form's field goes out of it
// that makes the request a route's: WordPress, PrestaShop and Craft read from a
// form too which handler is meant, and nobody may be led past a route so. Only
// routes that on reports are guarded. A body that can't choose any is returned as
// it is. The beginning of others is read at once, and where that says enough
// ErrForm is returned in the body's place; then nothing is held back but the field
// that is being read.
func (t *Table[R]) Guard(r Request, body io.ReadCloser, on func(R) bool) (io.ReadCloser, error) {
	if !t.matched || body == nil || body == http.NoBody || !isForm(r.Header) {
		return body, nil
	}
	g := &guardedBody{ReadCloser: body, q: lookup{Request: r}}
	g.q.path, g.q.query = cutTarget(r.Target)
	for _, e := range t.entries {
		if on(e.route) && slices.ContainsFunc(e.Match, func(c Condition) bool { return c.Query != "" }) && e.isAt(r) {
			g.watched = append(g.watched, e.Match)
		}
	}
	if len(g.watched) == 0 {
		return body, nil
	}
	types := phpvars.HeaderLines(r.Header, "Content-Type")
	if slices.ContainsFunc(types, func(other string) bool { return other != types[0] }) {
		return nil, ErrForm // which of them the app goes by is its server's choice
	}
	g.scan, g.safe = g.urlencoded, urlencodedBlock
	if phpvars.MediaType(strings.TrimLeft(types[0], " \t")) == "multipart/form-data" {
		boundary, found := formparts.PHPBoundary(types[0])
		if !found {
			return body, nil
		}
		g.scan, g.safe, g.delimiter = g.multipart, multipartBlock, []byte("--"+boundary)
	}
	g.q.noteSayings(t.synth, readings(g.q.path))
	return g, g.prime()
}

// isAt reports whether a request has an entry's path, whatever its conditions.
func (e *entry[R]) isAt(r Request) bool {
	if e.site() {
		return true
	}
	var t Table[bool]
	t.Add(Pattern{Path: e.Path, Prefix: e.Prefix, IgnoreCase: e.IgnoreCase}, true)
	_, ok := t.Find(r)
	return ok
}

// maxField bounds what is held back of a form: a field's name, or the value of a field
// that chooses handlers.
const maxField = 8 << 10

// PHP reads a form in blocks, and runs a request whose body breaks off with what it has. A sender
// who leaves can so cut a field anywhere but in the first block: beyond that, a field is judged
// by its beginnings too.
const (
	urlencodedBlock = 16 << 10
	multipartBlock  = 5 << 10
)

// A guardedBody is a form's body on its way to the app.
type guardedBody struct {
	io.ReadCloser
	q         lookup
	watched   [][]Condition
	delimiter []byte // of a multipart body

	scan  func(end bool) error // moves what may go out from held to ready
	in    []byte
	held  []byte // the end of in
	ready []byte // to go out
	sent  int    // of it
	safe  int    // how much of the first block is yet to be released
	err   error
	chunk [4 << 10]byte
	pass  bool // the urlencoded field that is being read is no business of ours
}

func (g *guardedBody) Read(p []byte) (int, error) {
	if errors.Is(g.err, ErrForm) { // the rest is for nobody
		n, err := g.ReadCloser.Read(p)
		clear(p[:n])
		return n, err
	}
	if g.sent == len(g.ready) {
		g.ready, g.sent = g.ready[:0], 0
	}
	for len(g.ready) == 0 && g.err == nil {
		g.fill()
	}
	if g.sent == len(g.ready) {
		return 0, g.err
	}
	n := copy(p, g.ready[g.sent:])
	g.sent += n
	return n, nil
}

// primed is how much of a form is looked at before the app hears of it. Most forms
// are no larger.
const primed = 64 << 10

// prime reads a form's beginning, or all of it, and reports whether it chooses a
// route's handler.
func (g *guardedBody) prime() error {
	for len(g.ready) < primed && g.err == nil {
		g.fill()
	}
	if errors.Is(g.err, ErrForm) {
		return g.err
	}
	return nil
}

// fill reads a little more, and looks at it.
func (g *guardedBody) fill() {
	n, err := g.ReadCloser.Read(g.chunk[:])
	g.in = append(append(g.in[:0], g.held...), g.chunk[:n]...)
	g.held = g.in
	if choice := g.scan(err == io.EOF); choice != nil {
		g.err, g.held, g.ready, g.sent = choice, nil, nil, 0
		return
	}
	g.err = err
}

// release lets the first n bytes that are held go out.
func (g *guardedBody) release(n int) {
	g.ready = append(g.ready, g.held[:n]...)
	g.held = g.held[n:]
	g.safe = max(g.safe-n, 0)
}

// urlencoded looks at fields as they end.
func (g *guardedBody) urlencoded(end bool) error {
	for len(g.held) > 0 {
		i := bytes.IndexByte(g.held, '&')
		whole := i >= 0 || end
		n := len(g.held)
		if i >= 0 {
			n = i + 1
		}
		field := strings.TrimSuffix(string(g.held[:n]), "&")
		switch {
		case g.pass:
		case g.strange(field, whole):
			g.pass = true
		case !whole && len(g.held) <= maxField:
			return nil
		default:
			name, value, _ := strings.Cut(field, "=")
			if !whole || g.chooses(decodeField(name), value, true, len(field) > g.safe) {
				return ErrForm
			}
		}
		g.release(n)
		if i >= 0 {
			g.pass = false
		}
	}
	return nil
}

// strange reports whether a field, of which the beginning at least is known, is
// certain to have none of the names.
func (g *guardedBody) strange(field string, whole bool) bool {
	name, _, named := strings.Cut(field, "=")
	cut := len(name) > g.safe
	name = strings.TrimLeft(decodeField(name), " ")
	for _, all := range g.watched {
		for _, c := range all {
			if c.Query == "" {
				continue
			}
			if named || whole {
				if names(name, c.Query) || cut && c.fitsCutName(name) {
					return false
				}
				continue
			}
			n := min(len(cutEscape.ReplaceAllString(name, "")), len(c.Query))
			if alike(name[:n], c.Query[:n]) {
				return false
			}
		}
	}
	return true
}

// cutEscape is an escape of which the end has not come yet.
var cutEscape = regexp.MustCompile(`%[0-9a-fA-F]?$`)

// names reports whether a decoded name, without blanks in front, is that of a
// field, or of a part of it, to PHP.
func names(name, field string) bool {
	if len(name) < len(field) || !alike(name[:len(field)], field) {
		return false
	}
	return name == field || phpvars.Overlap(phpvars.Name(name), phpvars.Name(field))
}

func alike(a, b string) bool {
	for i := range len(a) {
		if a[i] != b[i] && (isAlnum(a[i]) || isAlnum(b[i])) {
			return false
		}
	}
	return true
}

// fitsCutName reports whether a beginning of a name fits, which is a field without a value.
func (c *Condition) fitsCutName(name string) bool {
	return len(c.In) == 0 && len(name) >= len(c.Query) && alike(name[:len(c.Query)], c.Query)
}

// cutValue returns that of a condition's values which a beginning of a value may be taken for,
// or else the value.
func (c *Condition) cutValue(value string, escapes bool) string {
	bones, sure := skeleton(value)
	for _, in := range c.In {
		want, known := skeleton(in)
		if escapes {
			want = strings.TrimRight(want, "234567") // apps leave a 4 of half a %41
		}
		if sure && known && strings.HasPrefix(bones, want) {
			return in
		}
	}
	return value
}

// chooses notes a field, and reports whether the request is a route's with it or, if it can be
// cut, with a beginning of it.
func (g *guardedBody) chooses(name, value string, escaped, cut bool) bool {
	name, escapes := strings.TrimLeft(name, " "), escaped && strings.Contains(value, "%")
	if escaped {
		value = decodeField(value)
	}
	for _, all := range g.watched {
		for _, c := range all {
			switch {
			case c.Query == "":
			case cut && (names(name, c.Query) || c.fitsCutName(name)):
				g.q.stated = append(g.q.stated, [2]string{c.Query, c.cutValue(value, escapes)})
			case names(name, c.Query):
				g.q.stated = append(g.q.stated, [2]string{c.Query, value})
			}
		}
	}
	if len(g.q.stated) > 64 { // a form that names it so often means no good
		return true
	}
	return slices.ContainsFunc(g.watched, func(all []Condition) bool { return g.q.fit(all) > unfit })
}
