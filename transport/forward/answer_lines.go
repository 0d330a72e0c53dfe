package forward

import (
	"bufio"
	"bytes"
	"errors"
	"net/http"
	"net/textproto"
	"strings"
	"sync"

	"golang.org/x/net/http/httpguts"
)

var errAmbiguous = errors.New("the answer's head can be read in more than one way")

// blocks holds the buffers that heads are read into.
var blocks = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}

// readBlock reads lines up to and with the first empty one, and no further; at
// most so many bytes.
func readBlock(in *bufio.Reader, most int) (string, error) {
	pooled := blocks.Get().(*[]byte)
	b := (*pooled)[:0]
	defer func() {
		if cap(b) <= 2*inline {
			*pooled = b
		}
		blocks.Put(pooled)
	}()
	for start := 0; ; {
		piece, err := in.ReadSlice('\n')
		b = append(b, piece...)
		switch {
		case len(b) > most:
			return "", errHeadTooLarge
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case err != nil:
			return "", unexpected(err)
		}
		switch line := b[start:]; {
		case len(line) == 1, len(line) == 2 && line[0] == '\r':
			return string(b), nil
		case line[0] == '\r' && len(bytes.Trim(line, "\r\n")) == 0:
			return "", errAmbiguous // some see the end here
		}
		start = len(b)
	}
}

// chomp takes the end off a line.
func chomp(line string) string {
	line = strings.TrimSuffix(line, "\n")
	return strings.TrimSuffix(line, "\r")
}

// parseLines makes header lines of a block's text. What is none is dropped: odd
// is asked first, since a line that others could take for one that decides must
// not be, and its error ends the parsing. A value may hold any byte but NUL and
// CR, as for nginx. Lines that begin with blanks go on with the one before.
func parseLines(text string, odd func(line string) error) (http.Header, error) {
	n := min(max(strings.Count(text, "\n")-1, 0), 1000) // less the empty one
	h := make(http.Header, n)
	values := make([]string, 0, n)
	for text != "" {
		var line string
		line, text = cutLine(text)
		if line == "" {
			continue // the block's end
		}
		name, value, colon := strings.Cut(line, ":")
		value = textproto.TrimString(value)
		if !colon || !httpguts.ValidHeaderFieldName(name) || strings.IndexByte(value, 0) >= 0 || strings.IndexByte(value, '\r') >= 0 {
			if err := odd(line); err != nil {
				return nil, err
			}
			continue
		}
		name = textproto.CanonicalMIMEHeaderKey(name)
		if had := h[name]; had != nil || len(values) == cap(values) {
			h[name] = append(had, value)
			continue
		}
		values = append(values, value)
		h[name] = values[len(values)-1 : len(values) : len(values)]
	}
	return h, nil
}

// cutLine cuts the first line off a text, joined with those that go on with it.
func cutLine(text string) (line, rest string) {
	line, rest, _ = strings.Cut(text, "\n")
	line = strings.TrimSuffix(line, "\r")
	if rest == "" || rest[0] != ' ' && rest[0] != '\t' {
		return line, rest
	}
	var b strings.Builder
	b.WriteString(textproto.TrimString(line))
	for rest != "" && (rest[0] == ' ' || rest[0] == '\t') {
		line, rest, _ = strings.Cut(rest, "\n")
		b.WriteByte(' ')
		b.WriteString(textproto.TrimString(chomp(line)))
	}
	return b.String(), rest
}

// reads reports whether a line that is none could be taken for one of the names
// given, in lower case: with blanks or other signs about the name, without its
// colon, or after a CR that ends a line for some.
func reads(line string, names ...string) bool {
	for piece := range strings.SplitSeq(line, "\r") {
		head, _, _ := strings.Cut(piece, ":")
		head = strings.ToLower(head)
		first := strings.TrimLeft(head, " \t\x00")
		if i := strings.IndexFunc(first, notOfName); i >= 0 {
			first = first[:i]
		}
		whole := strings.Map(func(r rune) rune {
			if notOfName(r) {
				return -1
			}
			return r
		}, head)
		for _, name := range names {
			if first == name || whole == name {
				return true
			}
		}
	}
	return false
}

func notOfName(r rune) bool { return (r < 'a' || r > 'z') && r != '-' }
