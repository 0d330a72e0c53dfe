package keyextract

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode"
)

// MaxKeyText is the maximum length of an event key or secondary key, in bytes.
const MaxKeyText = 16 << 10

// absent is written into a key in place of a missing optional value, except at the start of
// the key. No real value has this encoding, because a "%" in a value is written as %25.
const absent = "%-"

const upperHex = "0123456789ABCDEF"

// appendKeyText appends the encoding of a string or number to dst. Different values have
// different encodings, which consist of visible ASCII other than "/".
func appendKeyText(dst []byte, v Value) []byte {
	if v.Kind == Number {
		return append(append(dst, '#'), v.Text...)
	}
	for i := 0; i < len(v.Text); i++ {
		c := v.Text[i]
		leadingHash := c == '#' && i == 0
		if c < 0x21 || c > 0x7e || c == '%' || c == '/' || leadingHash {
			dst = append(dst, '%', upperHex[c>>4], upperHex[c&15])
			continue
		}
		dst = append(dst, c)
	}
	return dst
}

// Escape returns the form in which a string appears in a key.
func Escape(s string) string { return string(appendKeyText(nil, Value{Kind: Text, Text: s})) }

// joinKey encodes values as a key. It omits leading absent (zero) values, and returns "" if
// all are absent.
func joinKey(values []Value) string {
	size := 0
	for _, v := range values {
		size += len(v.Text) + len(absent)
	}
	dst := make([]byte, 0, size)
	for _, v := range values {
		if len(dst) == 0 && v == (Value{}) {
			continue
		}
		if len(dst) > 0 {
			dst = append(dst, '/')
		}
		if v == (Value{}) {
			dst = append(dst, absent...)
			continue
		}
		dst = appendKeyText(dst, v)
	}
	return string(dst)
}

// textValue returns s as a Value, or the zero Value if s has no visible characters.
func textValue(s string) Value {
	for _, r := range s {
		if !unicode.IsSpace(r) && !unicode.IsControl(r) && !unicode.Is(unicode.Cf, r) {
			return Value{Kind: Text, Text: s}
		}
	}
	return Value{}
}

func digestText(b []byte) string {
	sum := sha256.Sum256(b)
	return "sha256-" + hex.EncodeToString(sum[:])
}

// Limits on the number of tags and on the bytes in each value.
const (
	maxTags     = 16
	maxTagValue = 256
)

// tagText replaces invalid and unprintable characters in s, and truncates it to maxTagValue
// bytes.
func tagText(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, s)
	if len(s) <= maxTagValue {
		return s
	}
	end := 0
	for i := range s {
		if i > maxTagValue {
			break
		}
		end = i
	}
	return s[:end]
}
