package routing

import (
	"bytes"
	"strings"

	"oncegate/delivery"
)

// multipart checks the buffered data of a multipart form for fields that select a protected
// route. It treats every occurrence of the boundary as the start of a part, because PHP also
// recognizes boundaries inside long lines and after the closing one.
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

// part checks the multipart part at the start of g.held and returns how many bytes may go to
// the app. These are its headers, plus its value if a protected route has a condition on the
// field. It returns 0 if it needs more data.
func (g *guardedBody) part(end bool) (int, error) {
	size, whole := headerSize(g.held)
	head := g.held[:size]
	switch {
	case size > delivery.MaxPartHeaders, bytes.IndexByte(head, 0) >= 0: // PHP ends a line or the headers at a NUL
		return 0, ErrForm
	case !whole && !end:
		return 0, nil
	}
	lines, framed := bytes.CutPrefix(head[len(g.delimiter):], []byte("\r\n"))
	name, plain := delivery.PartName(bytes.TrimSuffix(lines, []byte("\r\n\r\n")))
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
	case delimited && !ended, !delimited && len(value) > 0: // PHP would see a different value
		return 0, ErrForm
	case g.selectsRoute(name, strings.TrimSuffix(string(text), "\r"), false, size+len(value) > g.safe):
		return 0, ErrForm
	}
	return size + len(value), nil
}

// headerSize returns the length of b up to and including its first empty line. If there is
// none, it returns len(b) and false.
func headerSize(b []byte) (size int, whole bool) {
	for line := range bytes.Lines(b) {
		size += len(line)
		if string(line) == "\n" || string(line) == "\r\n" {
			return size, true
		}
	}
	return size, false
}

// unfolded joins header lines as PHP does: any line that does not start a header continues
// the previous one.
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
	return g.anyWatched(func(c Condition) bool { return refersTo(strings.TrimLeft(name, " "), c.Query) })
}

// mentioned reports whether the headers of a multipart part contain, as a whole word, the
// name of a field that can select a protected route. It is used for unusually formatted
// headers, where we cannot predict which field name PHP will find. If the client could cut
// the headers short and the route accepts any value, a word that only starts with the name
// counts too.
func (g *guardedBody) mentioned(head string, truncatable bool) bool {
	head = " " + strings.ReplaceAll(head, `\`, "") + " "
	return g.anyWatched(func(c Condition) bool {
		field, open := c.Query, truncatable && len(c.In) == 0
		for i := 1; i+len(field) < len(head); i++ {
			if isAlnum(head[i-1]) {
				continue
			}
			endsWord := open || !isAlnum(head[i+len(field)])
			if endsWord && equalIgnoringPunctuation(head[i:i+len(field)], field) {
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
