package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// maxDotenv limits the bytes in a .env file, and the bytes that all its references insert.
const maxDotenv = 1 << 20

// dotenvSpace contains the characters that are ignored around a name or a value.
const dotenvSpace = " \t\v\f\x00"

var dotenvName = regexp.MustCompile(`^[\pL\pM\pN_.]+$`)

// A dotenvFile is a parsed .env file.
type dotenvFile struct {
	values   map[string]dotenvValue
	unclosed int // the line of a double quote that is never closed, or 0; parsing ended there
}

// A dotenvValue is the value of a variable in a .env file.
type dotenvValue struct {
	text    string
	null    bool
	missing string // an unset variable whose ${NAME} remains in text, or ""
}

// A dotenvError is a syntax error. It never contains text from the file.
type dotenvError struct {
	line int
	msg  string
}

func (e dotenvError) Error() string { return fmt.Sprintf("line %d: %s", e.line, e.msg) }

// DotenvValues returns the variables in the content of a Laravel .env file, except those that are
// null or refer to a variable that the file does not set. An error never contains text from the file.
func DotenvValues(data []byte) (map[string]string, error) {
	file, err := parseDotenv(data, nil)
	if err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for name, value := range file.values {
		if !value.null && value.missing == "" {
			texts[name] = value.text
		}
	}
	return texts, nil
}

// parseDotenv returns the values that Laravel's env() reads from a .env file:
//
//	# A comment
//	BARE=one-word-with-${REFERENCES}  # another comment
//	export SINGLE='literal text on one line'
//	DOUBLE="text with ${REFERENCES}, \"escapes\" and
//	line breaks"
//
// A reference is looked up in env, and then in the earlier lines.
func parseDotenv(data []byte, env map[string]string) (dotenvFile, error) {
	if len(data) > maxDotenv {
		return dotenvFile{}, fmt.Errorf("the file is larger than %d bytes", maxDotenv)
	}
	s := dotenvScanner{rest: dotenvText(DecodeText(data)), env: env, values: map[string]dotenvValue{}}
	file := dotenvFile{values: map[string]dotenvValue{}}
	for line := 1; s.rest != ""; {
		before := s.rest
		err := s.statement()
		if errors.Is(err, errUnclosedQuote) {
			file.unclosed = line // Laravel 8 starts with the variables before this line
			break
		}
		if err != nil {
			return dotenvFile{}, dotenvError{line: line, msg: err.Error()}
		}
		line += strings.Count(before[:len(before)-len(s.rest)], "\n")
	}
	for name, value := range s.values {
		file.values[name] = value.interpreted()
	}
	return file, nil
}

// dotenvText converts line ends to \n. It replaces each byte
// that is not UTF-8 with a question mark, which is what the app sees.
func dotenvText(data []byte) string {
	var valid strings.Builder
	for len(data) > 0 {
		r, size := utf8.DecodeRune(data)
		if r == utf8.RuneError && size == 1 {
			r = '?'
		}
		valid.WriteRune(r)
		data = data[size:]
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(valid.String())
}

var errUnclosedQuote = errors.New("the double quote is never closed")

// A dotenvScanner consumes a .env file from start to end.
type dotenvScanner struct {
	rest           string // the text that has not been consumed
	env            map[string]string
	values         map[string]dotenvValue // the variables so far, not yet interpreted
	inserted       int                    // the bytes that references have inserted
	quoteInComment bool                   // an earlier comment has an unmatched double quote
}

// until consumes and returns the text before the first of chars, or all remaining text.
func (s *dotenvScanner) until(chars string) string {
	end := strings.IndexAny(s.rest, chars)
	if end < 0 {
		end = len(s.rest)
	}
	text := s.rest[:end]
	s.rest = s.rest[end:]
	return text
}

// accept consumes prefix if it comes next, and reports whether it did.
func (s *dotenvScanner) accept(prefix string) bool {
	rest, found := strings.CutPrefix(s.rest, prefix)
	s.rest = rest
	return found
}

// restOfLine consumes the rest of the line, and returns it without surrounding space.
func (s *dotenvScanner) restOfLine() string {
	text := s.until("\n")
	s.accept("\n")
	return strings.Trim(text, dotenvSpace)
}

// statement consumes a blank line, a comment, an assignment, or a name alone, which unsets
// the variable.
func (s *dotenvScanner) statement() error {
	s.rest = strings.TrimLeft(s.rest, dotenvSpace)
	if s.rest == "" || s.accept("\n") {
		return nil
	}
	if s.accept("#") {
		if strings.Count(s.restOfLine(), `"`)%2 == 1 {
			s.quoteInComment = true
		}
		return nil
	}

	name := s.name()
	if !dotenvName.MatchString(name) {
		// In Laravel 8, one # disables a value of several lines, such as a private key.
		if s.quoteInComment {
			s.restOfLine()
			return nil
		}
		return errors.New("invalid variable name; write NAME=value, with only letters, digits, underscores and dots in the name")
	}
	if !s.accept("=") {
		delete(s.values, name)
		return nil
	}

	value, err := s.value()
	if err != nil {
		return err
	}
	if after := s.restOfLine(); after != "" && after[0] != '#' {
		return errors.New("unexpected text after the value; put quotes around a value that contains spaces")
	}
	s.values[name] = value
	return nil
}

// name consumes a variable's name, and returns it without "export" or quotes.
func (s *dotenvScanner) name() string {
	name := strings.Trim(s.until("=\n"), dotenvSpace)
	if words := strings.Fields(name); len(words) == 2 && words[0] == "export" {
		name = words[1]
	}
	return withoutQuotes(name)
}

// value consumes a bare, single-quoted or double-quoted value.
func (s *dotenvScanner) value() (dotenvValue, error) {
	s.rest = strings.TrimLeft(s.rest, dotenvSpace)
	switch {
	case s.accept(`'`):
		text := s.until("'\n")
		if !s.accept(`'`) {
			return dotenvValue{}, errors.New("the single quote is not closed; use double quotes for a value of several lines")
		}
		return dotenvValue{text: text}, nil
	case s.accept(`"`):
		return s.doubleQuoted()
	default:
		word := strings.TrimRight(s.until(" \t#\n"), dotenvSpace)
		return s.expand(strings.ReplaceAll(word, `\`, `\\`)) // a bare value has no escapes
	}
}

// doubleQuoted consumes a value and its closing double quote.
func (s *dotenvScanner) doubleQuoted() (dotenvValue, error) {
	for i := 0; i < len(s.rest); i++ {
		switch s.rest[i] {
		case '\\':
			i++
		case '"':
			text := s.rest[:i]
			s.rest = s.rest[i+1:]
			return s.expand(text)
		}
	}
	return dotenvValue{}, errUnclosedQuote
}

var dotenvEscapes = map[byte]byte{'"': '"', '\\': '\\', '$': '$', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v', 'f': '\f'}

// expand replaces the escapes and references in text, which must not end in half an escape.
// References can be nested, as in ${KEY_${MODE}}.
func (s *dotenvScanner) expand(text string) (dotenvValue, error) {
	var out []byte
	var starts []int // the offset in out of each ${ that is still open
	var missing string
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '\\':
			i++
			escaped, ok := dotenvEscapes[text[i]]
			if !ok {
				return dotenvValue{}, errors.New(`unknown escape sequence; write \\ for a backslash, or use single quotes`)
			}
			out = append(out, escaped)
		case strings.HasPrefix(text[i:], "${"):
			starts = append(starts, len(out))
			out = append(out, '$')
		case text[i] == '}' && len(starts) > 0:
			start := starts[len(starts)-1]
			starts = starts[:len(starts)-1]
			name := out[start+len("${"):]
			if !variableName.Match(name) {
				out = append(out, '}')
				continue
			}
			value := s.lookup(string(name))
			if value.missing == string(name) && !strings.HasSuffix(text[:i], "${"+value.missing) {
				value.missing = "a nested variable" // the name contains a value, so errors must not show it
			}
			s.inserted += len(value.text)
			if s.inserted > maxDotenv {
				return dotenvValue{}, fmt.Errorf("variables expand to more than %d bytes; use fewer references", maxDotenv)
			}
			out = append(out[:start], value.text...)
			missing = cmp.Or(missing, value.missing)
		default:
			out = append(out, text[i])
		}
	}
	return dotenvValue{text: string(out), missing: missing}, nil
}

// lookup returns the value of a reference. A reference to an unset variable stays as it is.
func (s *dotenvScanner) lookup(name string) dotenvValue {
	if text, ok := s.env[name]; ok {
		return dotenvValue{text: text}
	}
	if value, ok := s.values[name]; ok {
		return value
	}
	return dotenvValue{text: "${" + name + "}", missing: name}
}

// interpreted returns v as env() returns it. The reserved words are listed in
// https://laravel.com/docs/configuration#environment-variable-types.
func (v dotenvValue) interpreted() dotenvValue {
	switch word := strings.ToLower(v.text); word {
	case "null", "(null)":
		return dotenvValue{null: true}
	case "empty", "(empty)":
		return dotenvValue{}
	case "true", "(true)", "false", "(false)":
		return dotenvValue{text: strings.Trim(word, "()")}
	}
	// A value of one line loses a second pair of quotes.
	if !strings.Contains(v.text, "\n") {
		v.text = withoutQuotes(v.text)
	}
	return v
}

// withoutQuotes removes one pair of single or double quotes from around text.
func withoutQuotes(text string) string {
	for _, quote := range []string{`"`, `'`} {
		inner, opened := strings.CutPrefix(text, quote)
		inner, closed := strings.CutSuffix(inner, quote)
		if opened && closed {
			return inner
		}
	}
	return text
}
