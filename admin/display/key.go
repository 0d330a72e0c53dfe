package display

import "strings"

// KeyWidth is the length of the longest event key that a table shows whole. A longer key keeps
// enough of its end to show a UUID.
const KeyWidth = 50

const ellipsis = "…"

// ShortKey shortens an event key to limit characters by leaving out a part of its middle. It keeps
// more of the end, which usually has the provider's event ID.
func ShortKey(key string, limit int) string {
	runes := []rune(key)
	if len(runes) <= limit {
		return key
	}
	start := limit / 4
	end := limit - start - 1
	return string(runes[:start]) + ellipsis + string(runes[len(runes)-end:])
}

// CutShortKey returns the start and the end of the key that [ShortKey] shortened to text. ok is
// false if text does not have that form.
func CutShortKey(text string) (start, end string, ok bool) {
	start, end, _ = strings.Cut(text, ellipsis)
	return start, end, start != "" && end != ""
}
