package cli

import (
	"fmt"
	"io"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// A plainWriter writes what a terminal takes for text: control characters and those
// that turn or hide what stands around them are written as \u001b, whoever chose
// them. Line ends and tabs are left alone. In JSON these forms mean the same. It may be used concurrently.
type plainWriter struct {
	w io.Writer

	mu   sync.Mutex // guards rest
	rest []byte     // the first bytes of a character whose others have not come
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
	for len(text) > 0 && (utf8.FullRune(text) || len(text) >= utf8.UTFMax) {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\x%02x`, text[0])
		case r == '\r' && len(text) == 1: // a line end may follow
			p.rest = append([]byte(nil), text...)
			_, err := p.w.Write(out)
			return len(b), err
		case r == '\n' || r == '\t' || unicode.IsGraphic(r) || r == '\r' && text[1] == '\n':
			out = append(out, text[:size]...)
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		default:
			out = fmt.Appendf(out, `\u%04x`, r)
		}
		text = text[size:]
	}
	p.rest = append([]byte(nil), text...)
	if _, err := p.w.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// isPlain reports whether there is nothing but ASCII text.
func isPlain(b []byte) bool {
	for _, c := range b {
		if (c < ' ' && c != '\n' && c != '\t') || c > '~' {
			return false
		}
	}
	return true
}
