package cli

import (
	"fmt"
	"io"
	"sync"
	"unicode/utf16"
	"unicode/utf8"

	"oncegate/admin/display"
)

// A plainWriter keeps untrusted text from controlling the terminal. It escapes control,
// bidirectional and invisible characters in the form \u001b, which is also valid in JSON
// strings. Line endings and tabs are unchanged. It is safe for concurrent use.
type plainWriter struct {
	w io.Writer

	mu   sync.Mutex // guards rest
	rest []byte     // an incomplete character from the previous Write
}

// Write implements io.Writer.
func (p *plainWriter) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.rest) == 0 && isPlain(b) {
		return p.w.Write(b)
	}
	text := append(p.rest, b...)
	out := make([]byte, 0, len(text)+16)
	var previous rune
	for utf8.FullRune(text) {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\x%02x`, text[0])
		case r == '\r' && len(text) == 1: // the next Write may complete a CRLF
			p.rest = append([]byte(nil), text...)
			_, err := p.w.Write(out)
			return len(b), err
		case r == '\n', r == '\t', display.Visible(previous, r), r == '\r' && text[1] == '\n':
			out = append(out, text[:size]...)
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		default:
			out = fmt.Appendf(out, `\u%04x`, r)
		}
		previous = r
		text = text[size:]
	}
	p.rest = append([]byte(nil), text...)
	if _, err := p.w.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// isPlain reports whether b contains only printable ASCII, newlines and tabs.
func isPlain(b []byte) bool {
	for _, c := range b {
		control := c < ' ' && c != '\n' && c != '\t'
		if control || c > '~' {
			return false
		}
	}
	return true
}
