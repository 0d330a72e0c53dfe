package config

import (
	"slices"
	"strings"
)

// A SuccessBody is a range of 2xx statuses, and the body with which they report a success.
type SuccessBody struct {
	Low, High int
	// parts are the normalized texts around the pattern's asterisks. There is at least one.
	parts []string
}

// NewSuccessBody returns the statuses from low to high, with the body that pattern describes. An
// asterisk in pattern stands for any text. Case and the amount of white space do not matter.
func NewSuccessBody(low, high int, pattern string) SuccessBody {
	return SuccessBody{Low: low, High: high, parts: strings.Split(normalizeBody(pattern), "*")}
}

// ChecksBody reports whether the body of the app's response decides if a 2xx is a success.
func (r *Route) ChecksBody() bool { return len(r.SuccessBodies) > 0 }

// BodySucceeds reports whether a response is one of the route's SuccessBodies. body must not be
// compressed. If whole is false, body is only the beginning, and only a pattern that ends in an
// asterisk can match.
func (r *Route) BodySucceeds(status int, body []byte, whole bool) bool {
	text := normalizeBody(string(body))
	return slices.ContainsFunc(r.SuccessBodies, func(b SuccessBody) bool {
		return b.Low <= status && status <= b.High && b.matches(text, whole)
	})
}

func (b SuccessBody) matches(text string, whole bool) bool {
	last := len(b.parts) - 1
	if last == 0 {
		return whole && text == b.parts[0]
	}
	if !whole && b.parts[last] != "" {
		return false
	}
	rest, found := strings.CutPrefix(text, b.parts[0])
	for i := 1; found && i < last; i++ {
		_, rest, found = strings.Cut(rest, b.parts[i])
	}
	return found && strings.HasSuffix(rest, b.parts[last])
}

// normalizeBody returns body in lowercase, with single spaces between its words. It removes all byte
// order marks, because PHP prints one for each included file that has one.
func normalizeBody(body string) string {
	var text strings.Builder
	for word := range strings.FieldsSeq(strings.ReplaceAll(body, "\ufeff", "")) {
		if text.Len() > 0 {
			text.WriteByte(' ')
		}
		text.WriteString(word)
	}
	return strings.ToLower(text.String())
}
