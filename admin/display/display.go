// Package display formats the results of package admin as English sentences and table
// columns. The command line and the dashboard share it, so that they agree.
//
// All output is plain text that may contain data chosen by a sender. Callers must escape it.
package display

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Span formats a duration with its two largest units, such as 45s, 5m02s or 2d23h.
func Span(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", max(0, d)/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", d/time.Minute, d%time.Minute/time.Second)
	case d < day:
		return fmt.Sprintf("%dh%02dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%dd%02dh", d/day, d%day/time.Hour)
}

// Relative formats a time as "in 5m02s" or "45s ago".
func Relative(at time.Time) string {
	if left := time.Until(at); left > 0 {
		return "in " + Span(left)
	}
	return Span(time.Since(at)) + " ago"
}

// UTC formats a time in UTC, to the minute.
func UTC(at time.Time) string { return at.UTC().Format("Jan 2 15:04 UTC") }

func relativeAndUTC(at time.Time) string { return Relative(at) + " (" + UTC(at) + ")" }

// Grouped formats a non-negative number with thousands separators.
func Grouped(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", Grouped(n/1000), n%1000)
}

// Count formats n followed by the singular or plural phrase.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return Grouped(int64(n)) + " " + many
}

// Capital converts the first letter of s to upper case, if it is an ASCII letter.
func Capital(s string) string {
	if s == "" || s[0] < 'a' || s[0] > 'z' {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

// Sentence adds a full stop to text, unless it already ends a sentence. Use it for text that ends with
// a person's words.
func Sentence(text string) string {
	text = strings.TrimSpace(text)
	if last, _ := utf8.DecodeLastRuneInString(text); unicode.Is(unicode.Sentence_Terminal, last) || last == '…' {
		return text
	}
	return text + "."
}

// Visible reports whether r may be shown after the character previous. Control, bidirectional and
// invisible characters may not, because they can disguise text. The exceptions are the zero-width
// joiners inside non-ASCII text, which Persian, Indic scripts and emoji need.
func Visible(previous, r rune) bool {
	if unicode.Is(unicode.Join_Control, r) {
		return previous > unicode.MaxASCII && unicode.IsGraphic(previous)
	}
	return unicode.IsGraphic(r)
}

// Shortened truncates s to limit characters, including an ellipsis.
func Shortened(s string, limit int) string {
	if runes := []rune(s); len(runes) > limit {
		return string(runes[:limit-1]) + "…"
	}
	return s
}
