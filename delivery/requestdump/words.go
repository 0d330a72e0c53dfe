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

// shellWords splits a command into words as Bash does, including the $'...' quoting that
// browsers use. It rejects commands that need shell expansion, because their result depends
// on the user's shell.
func shellWords(text string) (words []string, _ error) {
	text = strings.ReplaceAll(text, "\\\r\n", "\\\n")
	text = strings.TrimSuffix(strings.TrimRight(text, " \t\r\n"), "\\") // the command was copied up to a line continuation
	for w, err := range syntax.NewParser(syntax.Variant(syntax.LangBash)).WordsSeq(depthLimitedReader{strings.NewReader(text)}) {
		var bad syntax.ParseError
		switch {
		case errors.As(err, &bad) && bad.Incomplete:
			return nil, formatError("the curl command has an unterminated quote")
		case err != nil:
			return nil, formatError("the curl command has an unquoted shell operator; quote it: %s", strings.TrimSuffix(err.Error(), "\n"))
		}
		if err := rejectExpansion(w); err != nil {
			return nil, err
		}
		fields, err := expand.Fields(new(expand.Config), normalizeEscapes(w)) // a nil Config would share global state
		if err != nil {
			return nil, formatError("the curl command: %s", err)
		}
		words = append(words, fields...)
	}
	return words, nil
}

// A depthLimitedReader fails when the call stack is too deep. The shell parser recurses for
// each "(" without a limit, and a stack overflow would crash the process.
type depthLimitedReader struct{ io.Reader }

func (s depthLimitedReader) Read(p []byte) (int, error) {
	const maxFrames = 500
	if runtime.Callers(maxFrames, make([]uintptr, 1)) > 0 {
		return 0, errors.New("the command is nested too deeply")
	}
	return s.Reader.Read(p)
}

// openingBrace matches an unescaped "{". Brace expansion can turn one word into millions.
var openingBrace = regexp.MustCompile(`(^|[^\\])(\\\\)*\{`)

// rejectExpansion returns an error if a shell would expand w.
func rejectExpansion(w *syntax.Word) error {
	for i, part := range w.Parts {
		switch p := part.(type) {
		case *syntax.Lit:
			if i == 0 && strings.HasPrefix(p.Value, "~") || openingBrace.MatchString(p.Value) {
				return formatError(`the curl command has an unquoted "~" or "{", which a shell may expand; quote it`)
			}
		case *syntax.SglQuoted:
		case *syntax.DblQuoted:
			for _, in := range p.Parts {
				if _, ok := in.(*syntax.Lit); !ok || p.Dollar {
					return formatError(`the curl command has a "$" or "` + "`" + `" in double quotes, which a shell would expand; use single quotes`)
				}
			}
		default:
			return formatError(`the curl command has an unquoted "$", "` + "`" + `" or "(", which a shell would act on; quote it`)
		}
	}
	return nil
}

// escapes matches the $'...' escapes that the shell library does not decode as needed:
// quotes, and the UTF-16 surrogate pairs that browsers write.
var escapes = regexp.MustCompile(`\\\\|\\['"?]|\\u([dD][89abAB][0-9a-fA-F]{2})\\u([dD][c-fC-F][0-9a-fA-F]{2})`)

// normalizeEscapes rewrites escaped quotes, question marks and UTF-16 surrogate pairs in the
// $'...' parts of w, so that the shell library decodes them correctly.
func normalizeEscapes(w *syntax.Word) *syntax.Word {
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
