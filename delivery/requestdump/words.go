package requestdump

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"unicode/utf16"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// shellWords splits a command into words as Bash does, and knows $'...', which
// browsers write. It expands nothing: a command that would need that is refused,
// since its body can't be known.
func shellWords(text string) (words []string, _ error) {
	text = strings.ReplaceAll(text, "\\\r\n", "\\\n")
	text = strings.TrimSuffix(strings.TrimRight(text, " \t\r\n"), "\\") // it was cut there
	for w, err := range syntax.NewParser(syntax.Variant(syntax.LangBash)).WordsSeq(shallow{strings.NewReader(text)}) {
		var bad syntax.ParseError
		switch {
		case errors.As(err, &bad) && bad.Incomplete:
			return nil, wrong("a quote of the curl command does not end")
		case err != nil:
			return nil, wrong("the curl command has something bare that a shell would act on; quote it: %s", strings.TrimSuffix(err.Error(), "\n"))
		}
		if err := plain(w); err != nil {
			return nil, err
		}
		fields, err := expand.Fields(new(expand.Config), help(w)) // a nil Config is one that all share
		if err != nil {
			return nil, wrong("the curl command: %s", err)
		}
		words = append(words, fields...)
	}
	return words, nil
}

// A shallow reader ends where its caller has recursed far. The parser does so without a limit
// for each "(", and a stack that overflows ends the process.
type shallow struct{ io.Reader }

func (s shallow) Read(p []byte) (int, error) {
	const mostFrames = 500
	if runtime.Callers(mostFrames, make([]uintptr, 1)) > 0 {
		return 0, errors.New("it is nested too deeply")
	}
	return s.Reader.Read(p)
}

// openingBrace finds one that is not escaped. A few of them multiply a word by millions.
var openingBrace = regexp.MustCompile(`(^|[^\\])(\\\\)*\{`)

// plain refuses a word that a shell would expand.
func plain(w *syntax.Word) error {
	for i, part := range w.Parts {
		switch p := part.(type) {
		case *syntax.Lit:
			if i == 0 && strings.HasPrefix(p.Value, "~") || openingBrace.MatchString(p.Value) {
				return wrong(`the curl command has a bare "~" or "{", which a shell may expand; quote it`)
			}
		case *syntax.SglQuoted:
		case *syntax.DblQuoted:
			for _, in := range p.Parts {
				if _, ok := in.(*syntax.Lit); !ok || p.Dollar {
					return wrong(`the curl command has a "$" or "` + "`" + `" in double quotes, which a shell would expand; use single quotes`)
				}
			}
		default:
			return wrong(`the curl command has a bare "$", "` + "`" + `" or "(", which a shell would act on; quote it`)
		}
	}
	return nil
}

// escapes are those in $'...' that need help: quotes, and the two halves of one
// character, as browsers write them.
var escapes = regexp.MustCompile(`\\\\|\\['"?]|\\u([dD][89abAB][0-9a-fA-F]{2})\\u([dD][c-fC-F][0-9a-fA-F]{2})`)

// help writes out the escapes that need it.
func help(w *syntax.Word) *syntax.Word {
	for _, part := range w.Parts {
		if q, ok := part.(*syntax.SglQuoted); ok && q.Dollar {
			q.Value = escapes.ReplaceAllStringFunc(q.Value, func(e string) string {
				switch {
				case e == `\\`:
					return e
				case len(e) == 2:
					return fmt.Sprintf(`\x%02x`, e[1])
				}
				high, _ := strconv.ParseUint(e[2:6], 16, 16) // the pattern has only digits
				low, _ := strconv.ParseUint(e[8:12], 16, 16)
				return string(utf16.DecodeRune(rune(high), rune(low)))
			})
		}
	}
	return w
}
