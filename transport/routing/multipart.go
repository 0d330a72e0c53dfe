package routing

import (
	"bytes"
	"strings"

	"oncegate/delivery/formparts"
)

// maxHead bounds the head of a part. PHP cuts a line at 5 KiB, and takes the rest for the next.
const maxHead = 4 << 10

// multipart looks at what follows each delimiter, wherever that stands: PHP finds one behind a
// line that it has cut, and after the last.
func (g *guardedBody) multipart(end bool) error {
	for {
		at := bytes.Index(g.held, g.delimiter)
		if at < 0 {
			keep := len(g.delimiter) - 1
			if end {
				keep = 0
			}
			g.release(max(len(g.held)-keep, 0))
			return nil
		}
		g.release(at)
		n, err := g.part(end)
		if n == 0 {
			return err
		}
		g.release(n)
	}
}

// part returns how much may go out of a part that is held from its delimiter on: its head, and
// its value if its field is watched. It is 0 while that is not whole.
func (g *guardedBody) part(end bool) (int, error) {
	size, whole := headSize(g.held)
	head := g.held[:size]
	switch {
	case size > maxHead, bytes.IndexByte(head, 0) >= 0: // at which PHP ends a line, or the head
		return 0, ErrForm
	case !whole && !end:
		return 0, nil
	}
	lines, framed := bytes.CutPrefix(head[len(g.delimiter):], []byte("\r\n"))
	name, plain := formparts.Name(bytes.TrimSuffix(lines, []byte("\r\n\r\n")))
	plain = plain && framed
	if !plain && g.mentioned(unfolded(string(head[len(g.delimiter):])), size > g.safe) {
		return 0, ErrForm
	}
	if !plain || !g.watches(name) {
		return size, nil
	}
	value, _, delimited := bytes.Cut(g.held[size:min(len(g.held), size+maxField)], g.delimiter)
	text, ended := bytes.CutSuffix(value, []byte("\n"))
	switch {
	case len(value) == maxField:
		return 0, ErrForm
	case !delimited && !end:
		return 0, nil
	case delimited && !ended, !delimited && len(value) > 0: // PHP reads more than this, or less
		return 0, ErrForm
	case g.chooses(name, strings.TrimSuffix(string(text), "\r"), false, size+len(value) > g.safe):
		return 0, ErrForm
	}
	return size + len(value), nil
}

// headSize returns how many bytes the lines have up to and with the first empty one, or all.
func headSize(b []byte) (size int, whole bool) {
	for line := range bytes.Lines(b) {
		size += len(line)
		if string(line) == "\n" || string(line) == "\r\n" {
			return size, true
		}
	}
	return size, false
}

// unfolded joins lines as PHP does: one goes on with the last unless it begins a header.
func unfolded(head string) string {
	var b strings.Builder
	for line := range strings.Lines(head) {
		if strings.Contains(line, ":") && strings.TrimLeft(line, " \t\r\v\f") == line {
			b.WriteByte('\n')
		}
		b.WriteString(strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"))
	}
	return b.String()
}

func (g *guardedBody) watches(name string) bool {
	return g.anyWatched(func(c Condition) bool { return names(strings.TrimLeft(name, " "), c.Query) })
}

// mentioned reports whether the name of a watched field stands as a word in a head that is not
// plain. Which name PHP makes of such a head is not asked. Where the head can be cut between
// its lines, it is enough that a word begins with a name that needs no value.
func (g *guardedBody) mentioned(head string, cut bool) bool {
	head = " " + strings.ReplaceAll(head, `\`, "") + " "
	return g.anyWatched(func(c Condition) bool {
		field, open := c.Query, cut && len(c.In) == 0
		for i := 1; i+len(field) < len(head); i++ {
			if !isAlnum(head[i-1]) && (open || !isAlnum(head[i+len(field)])) && alike(head[i:i+len(field)], field) {
				return true
			}
		}
		return false
	})
}

func (g *guardedBody) anyWatched(is func(Condition) bool) bool {
	for _, all := range g.watched {
		for _, c := range all {
			if c.Query != "" && is(c) {
				return true
			}
		}
	}
	return false
}
