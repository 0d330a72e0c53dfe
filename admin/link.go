package admin

import (
	"net/url"
	"slices"
	"strings"
)

// providerURL fills the event's key and tags into a link template. It returns "" if a
// placeholder has no value.
func providerURL(pattern string, e *Event) string {
	var pairs []string
	for _, tag := range append([]string{"key=" + e.Key}, e.Tags...) {
		name, value, _ := strings.Cut(tag, "=")
		if segment := linkSegment(value); segment != "" {
			pairs = append(pairs, "{"+name+"}", segment)
		}
	}
	if parts := keySegments(e.Key); !slices.Contains(parts, "") {
		last := parts[len(parts)-1]
		pairs = append(pairs, "{key.last}", last, "{key.prefix}", strings.TrimSuffix(strings.Join(parts, "/"), last))
	}
	if link := strings.NewReplacer(pairs...).Replace(pattern); !strings.Contains(link, "{") {
		return link
	}
	return ""
}

// keySegments returns the [linkSegment] of each part of an event key.
func keySegments(key string) (segments []string) {
	for part := range strings.SplitSeq(key, "/") {
		value, _ := url.PathUnescape(part) // "" if an optional part is absent
		segments = append(segments, linkSegment(value))
	}
	return segments
}

// linkSegment escapes a value for a URL's path or query, without the # that marks a JSON number.
// It returns "" for a value such as "..", which would lead to another page.
func linkSegment(value string) string {
	value = strings.TrimPrefix(value, "#")
	if strings.Trim(value, ".") == "" {
		return ""
	}
	return strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
}
