package config

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"oncegate/internal/untrusted"
)

// A dotenvValue is a .env variable as Laravel's env() function would return it.
type dotenvValue struct {
	text string
	null bool // the value was null or (null)
	// missing names a variable that text refers to but that was not defined earlier. It is
	// empty if all references were resolved.
	missing string
}

// maxDotenv is the size limit for a .env file, in bytes.
const maxDotenv = 1 << 20

// A dotenvError is a syntax error in a .env file. It never quotes the file, which contains
// secrets.
type dotenvError struct {
	line int
	msg  string
}

func (f dotenvError) Error() string { return fmt.Sprintf("line %d: %s", f.line, f.msg) }

// ReadDotenv returns the variables of a .env file as Laravel reads them. Its error never
// quotes the file.
func ReadDotenv(name string) (map[string]string, error) {
	data, err := untrusted.ReadFile(name, maxDotenv)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	values, err := parseDotenv(data, nil)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	texts := make(map[string]string, len(values))
	for variable, v := range values {
		if !v.null {
			texts[variable] = v.text
		}
	}
	return texts, nil
}

// parseDotenv parses a .env file the way Laravel does, with the syntax of vlucas/phpdotenv
// and the special values of env(). A ${NAME} reference is looked up first in env, the
// process environment, and then in the file.
func parseDotenv(data []byte, env map[string]string) (map[string]dotenvValue, error) {
	if len(data) > maxDotenv {
		return nil, fmt.Errorf("is larger than %d bytes", maxDotenv)
	}
	if !utf8.Valid(data) {
		return nil, errors.New("is not valid UTF-8")
	}
	text := strings.TrimPrefix(string(data), "\uFEFF")
	values, missing := map[string]string{}, map[string]string{}
	// Count the bytes that ${NAME} references insert, so that their total can be limited.
	// Otherwise a small file could exhaust memory by repeating the line A=${A}${A}.
	inserted := 0
	lookup := func(name string) (string, bool) {
		value, ok := env[name]
		if !ok {
			value, ok = values[name]
		}
		inserted += len(value)
		return value, ok && inserted <= maxDotenv
	}
	entries, _ := dotenvEntries(text)
	for _, entry := range entries {
		name, value, defined, err := parseDotenvEntry(entry.text)
		switch {
		case err != nil:
			return nil, dotenvError{line: entry.line, msg: err.Error()}
		case !defined:
			delete(values, name)
		default:
			values[name], missing[name] = value.resolve(lookup)
		}
		if inserted > maxDotenv {
			return nil, dotenvError{line: entry.line, msg: fmt.Sprintf("variables expand to more than %d bytes", maxDotenv)}
		}
	}
	result := make(map[string]dotenvValue, len(values))
	for name, value := range values {
		v := laravelValue(value)
		v.missing = missing[name]
		result[name] = v
	}
	return result, nil
}

// laravelValue interprets text like Laravel's env(), which recognizes null, empty, true and
// false, and strips one remaining pair of quotes.
func laravelValue(text string) dotenvValue {
	switch strings.ToLower(text) {
	case "null", "(null)":
		return dotenvValue{null: true}
	case "empty", "(empty)":
		return dotenvValue{}
	case "true", "(true)":
		return dotenvValue{text: "true"}
	case "false", "(false)":
		return dotenvValue{text: "false"}
	}
	if n := len(text); n >= 2 && (text[0] == '"' || text[0] == '\'') && text[n-1] == text[0] && !strings.Contains(text[1:n-1], "\n") {
		text = text[1 : n-1]
	}
	return dotenvValue{text: text}
}

// dotenvEntry is one NAME=value with the line it begins on.
type dotenvEntry struct {
	text string
	line int
}

var lineBreak = regexp.MustCompile(`\r\n|\n|\r`)

// dotenvEntries splits text into entries, joining multi-line values and skipping comments
// and blank lines. As in phpdotenv, an unclosed quote consumes the rest of the file.
// unclosed is the line of that quote, or 0.
func dotenvEntries(text string) (entries []dotenvEntry, unclosed int) {
	var open []string // the lines of a multi-line value so far
	first := 0
	for i, line := range lineBreak.Split(text, -1) {
		starts := strings.Contains(line, `="`) && !closesQuote(line, true)
		if starts || open != nil {
			if open == nil {
				first = i + 1
			}
			open = append(open, line)
			if !closesQuote(line, starts) {
				continue
			}
			line, open = strings.Join(open, "\n"), nil
		} else {
			first = i + 1
		}
		if trimmed := phpTrim(line); trimmed != "" && trimmed[0] != '#' {
			entries = append(entries, dotenvEntry{text: line, line: first})
		}
	}
	if open != nil {
		unclosed = first
	}
	return entries, unclosed
}

// closesQuote reports whether a double-quoted value ends on this line. It uses phpdotenv's
// heuristic of counting the quotes that follow a character other than a backslash.
func closesQuote(line string, started bool) bool {
	if line == `"` {
		return true
	}
	line = strings.ReplaceAll(line, `\\`, "")
	count := 0
	for i := 1; i < len(line); i++ {
		if line[i] == '"' && line[i-1] != '\\' {
			count++
		}
	}
	if started {
		return count > 1
	}
	return count >= 1
}

// phpTrim is equivalent to PHP's trim function.
func phpTrim(s string) string { return strings.Trim(s, " \t\n\r\x00\x0b") }

var dotenvName = regexp.MustCompile(`^[A-Za-z0-9_.]+$`)

// parseDotenvEntry parses one entry. If it has no equals sign, defined is false and the
// entry unsets the variable.
func parseDotenvEntry(entry string) (name string, value dotenvText, defined bool, err error) {
	name, raw, defined := strings.Cut(entry, "=")
	if defined {
		name, raw = phpTrim(name), phpTrim(raw)
		if name == "" {
			return "", value, false, errors.New("variable name is missing before the equals sign")
		}
	}
	if utf8.RuneCountInString(name) > 8 && strings.HasPrefix(name, "export") && isSpace(name[6:7]) {
		name = strings.TrimLeft(name[6:], " \t\n\r\x00\x0b")
	}
	if n := len(name); utf8.RuneCountInString(name) >= 3 && (name[0] == '"' || name[0] == '\'') && name[n-1] == name[0] {
		name = name[1 : n-1]
	}
	if !dotenvName.MatchString(name) {
		return "", value, false, errors.New("variable name may contain only letters, digits, dots and underscores")
	}
	if raw != "" {
		value, err = scanDotenvValue(raw)
	}
	return name, value, defined, err
}

// isSpace is equivalent to PHP's ctype_space function.
func isSpace(s string) bool { return s != "" && strings.Trim(s, " \t\n\r\v\f") == "" }
