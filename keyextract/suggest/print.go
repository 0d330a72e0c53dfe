package suggest

import (
	"fmt"
	"strconv"
	"strings"

	"oncegate/keyextract/fields"
)

// Rule returns the key rule as lines of YAML, for a route or a provider file.
func (p Proposal) Rule() string {
	var b strings.Builder
	if p.Each != "" {
		fmt.Fprintf(&b, "each: %s\n", scalar(p.Each))
	}
	b.WriteString("key:\n")
	for _, part := range p.Key {
		var pairs []string
		for _, place := range fields.Sources(part) {
			pairs = append(pairs, place[0]+": "+scalar(place[1]))
		}
		if part.Optional {
			pairs = append(pairs, "optional: true")
		}
		fmt.Fprintf(&b, "  - {%s}\n", strings.Join(pairs, ", "))
	}
	return b.String()
}

// scalar quotes name if YAML requires it.
func scalar(name string) string {
	if strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789/_.-") != "" {
		return strconv.QuoteToASCII(name)
	}
	return name
}

// Name returns the field's label, such as "json /id".
func (f Field) Name() string { return f.name }

// Verdict describes what would happen if this field alone were the key.
func (f Field) Verdict() string {
	var problems []string
	if f.Split != nil {
		problems = append(problems, "one event would have two keys: "+strings.Join(f.Split, ", "))
	}
	if f.Shared != nil {
		problems = append(problems, "two events would share the key: "+strings.Join(f.Shared, ", "))
	}
	if f.Selector.Optional {
		problems = append(problems, "absent from some captures")
	}
	switch {
	case problems != nil:
		return strings.Join(problems, "; ")
	case f.role == perAttempt:
		return "differs between events, but its name suggests that it changes on retries"
	case !f.retried:
		return "differs between events, but may change on retries: no retry was captured"
	}
	return "stable over retries, differs between events"
}
