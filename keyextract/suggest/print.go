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
		for _, place := range fields.Places(part) {
			pairs = append(pairs, place[0]+": "+scalar(place[1]))
		}
		if part.Optional {
			pairs = append(pairs, "optional: true")
		}
		fmt.Fprintf(&b, "  - {%s}\n", strings.Join(pairs, ", "))
	}
	return b.String()
}

// scalar quotes a name unless YAML takes it as it is.
func scalar(name string) string {
	if strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789/_.-") != "" {
		return strconv.QuoteToASCII(name)
	}
	return name
}

// Name says where the field stands.
func (f Field) Name() string { return f.name }

// Verdict says what would come of the field as the whole key.
func (f Field) Verdict() string {
	var faults []string
	if f.Split != nil {
		faults = append(faults, "one event would have two keys: "+strings.Join(f.Split, ", "))
	}
	if f.Shared != nil {
		faults = append(faults, "two events would share the key: "+strings.Join(f.Shared, ", "))
	}
	if f.Part.Optional {
		faults = append(faults, "absent from some")
	}
	switch {
	case faults != nil:
		return strings.Join(faults, "; ")
	case f.role == perTry:
		return "differs between events, but by its name belongs to the try"
	}
	return "stable over retries, differs between events"
}
