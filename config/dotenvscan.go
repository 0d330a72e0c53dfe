package config

import (
	"errors"
	"regexp"
	"strings"
	"sync"
)

// dotenvText is a value whose ${NAME} references have not been expanded yet.
type dotenvText struct {
	chars string
	vars  []int // ascending offsets of each $ that may start a reference
}

var dotenvVariable = regexp.MustCompile(`^\$\{([A-Za-z0-9_.]+)\}`)

// resolve expands references from right to left, as phpdotenv does, so one variable's value
// can become part of another's name. An undefined reference is left in place, and its name
// is returned as missing.
func (t dotenvText) resolve(lookup func(string) (string, bool)) (s, missing string) {
	s = t.chars
	for i := len(t.vars) - 1; i >= 0; i-- {
		at := t.vars[i]
		m := dotenvVariable.FindStringSubmatch(s[at:])
		if m == nil {
			continue
		}
		if value, ok := lookup(m[1]); ok {
			s = s[:at] + value + s[at+len(m[0]):]
		} else {
			missing = m[1]
		}
	}
	return s, missing
}

// dotenvToken matches the next token of any non-empty value. It is compiled lazily because
// the compiled form uses megabytes of memory.
var dotenvToken = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:[\r\n]{1,1000}|[\t\v\f ]{1,1000}|[\\'"#$]|[^\s\v\\'"#$]{1,1000})`)
})

// A scanState is a state of phpdotenv's value parser.
type scanState int

const (
	scanInitial scanState = iota
	scanUnquoted
	scanSingle
	scanDouble
	scanEscape
	scanSpace // after the value, where only whitespace or a comment may follow
	scanComment
)

var (
	errDotenvQuote  = errors.New("quote is not closed")
	errDotenvEscape = errors.New(`invalid escape in double quotes; use \" \\ \$ \f \n \r \t or \v`)
	errDotenvSpace  = errors.New("unexpected text after the value; put quotes around a value that contains spaces")
)

// scanDotenvValue reads a value that is trimmed and not empty.
func scanDotenvValue(raw string) (dotenvText, error) {
	var b strings.Builder
	var vars []int
	state := scanInitial
	for raw != "" {
		token := dotenvToken().FindString(raw)
		raw = raw[len(token):]
		chars, isVar, next, err := scanDotenvToken(state, token)
		if err != nil {
			return dotenvText{}, err
		}
		if isVar {
			vars = append(vars, b.Len())
		}
		b.WriteString(chars)
		state = next
	}
	switch state {
	case scanSingle, scanDouble, scanEscape:
		return dotenvText{}, errDotenvQuote
	}
	return dotenvText{chars: b.String(), vars: vars}, nil
}

// scanDotenvToken processes one token. It returns the characters to append to the value,
// whether they may start a reference, and the next state.
func scanDotenvToken(state scanState, token string) (chars string, isVar bool, next scanState, err error) {
	switch state {
	case scanInitial, scanUnquoted:
		switch {
		case state == scanInitial && token == "'":
			return "", false, scanSingle, nil
		case state == scanInitial && token == `"`:
			return "", false, scanDouble, nil
		case token == "#":
			return "", false, scanComment, nil
		case state == scanUnquoted && isSpace(token):
			return "", false, scanSpace, nil
		}
		return token, token == "$", scanUnquoted, nil
	case scanSingle:
		if token == "'" {
			return "", false, scanSpace, nil
		}
		return token, false, scanSingle, nil
	case scanDouble:
		switch token {
		case `"`:
			return "", false, scanSpace, nil
		case `\`:
			return "", false, scanEscape, nil
		}
		return token, token == "$", scanDouble, nil
	case scanEscape:
		if token == `"` || token == `\` || token == "$" {
			return token, false, scanDouble, nil
		}
		if i := strings.IndexByte("fnrtv", token[0]); i >= 0 {
			return "\f\n\r\t\v"[i:i+1] + token[1:], false, scanDouble, nil
		}
		return "", false, state, errDotenvEscape
	case scanSpace:
		switch {
		case token == "#":
			return "", false, scanComment, nil
		case !isSpace(token):
			return "", false, state, errDotenvSpace
		}
	}
	return "", false, state, nil
}
