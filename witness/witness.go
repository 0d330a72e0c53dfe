package witness

import (
	"context"
	"fmt"
	"strconv"

	"oncegate/keyextract"
)

// A Result is the conclusion of a witness check.
type Result uint8

const (
	// Unknown means that the check failed and should be repeated.
	Unknown Result = iota
	// Yes means that the event took effect.
	Yes
	// No means that no effect is visible.
	No
	// Retry means that no query applies and the event should be handled as with "on_unknown:
	// retry".
	Retry
	// Hold means that no query applies and the event should be handled as with "on_unknown:
	// hold".
	Hold
)

// String returns the result's name in lowercase.
func (a Result) String() string { return [...]string{"unknown", "yes", "no", "retry", "hold"}[a] }

// Ask uses the first matching rule to check whether the event took effect. If the result is
// Unknown, the error is an *Error.
func (r *Rules) Ask(ctx context.Context, doc *keyextract.Document) (Result, error) {
	for i := range r.rules {
		rule := &r.rules[i]
		if rule.when != nil {
			matches, err := rule.when.Matches(doc)
			if err != nil {
				return Unknown, &Error{i, err}
			}
			if !matches {
				continue
			}
		}
		if rule.other != Unknown {
			return rule.other, nil
		}
		result, err := r.ask(ctx, rule, doc)
		if err != nil {
			return Unknown, &Error{i, err}
		}
		return result, nil
	}
	return Hold, nil
}

func (r *Rules) ask(ctx context.Context, rule *rule, doc *keyextract.Document) (Result, error) {
	found, err := rule.with.Extract(doc)
	if err != nil {
		return Unknown, err
	}
	names := rule.names()
	values := make(map[string]any, len(names))
	for _, name := range names {
		v, ok := found.Named[name]
		if !ok || v.Text == "" {
			return Unknown, fmt.Errorf("%w: %s was not found in the request", ErrValue, name)
		}
		values[name] = rule.value(v)
	}
	if rule.sql != nil {
		return rule.sql.ask(ctx, values)
	}
	return r.web.ask(ctx, rule.http, values)
}

// names returns the names of the values that the rule uses.
func (r *rule) names() []string {
	if r.sql != nil {
		return r.sql.names
	}
	return r.http.names
}

// value converts v to a parameter for the rule's query or URL. MySQL and SQLite receive a
// boolean as a bool, and an integer as an int64 if it fits. Everything else is passed as
// text, which PostgreSQL converts to the required type itself.
func (r *rule) value(v keyextract.Value) any {
	if r.sql == nil || r.sql.db.kind == postgres {
		return v.Text
	}
	switch v.Kind {
	case keyextract.Number:
		if n, err := strconv.ParseInt(v.Text, 10, 64); err == nil {
			return n
		}
	case keyextract.Bool:
		return v.Text == "true"
	}
	return v.Text
}
