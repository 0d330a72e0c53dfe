package oracle

import (
	"fmt"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/verify"
)

// A mutation is a delivery with one bit changed.
type mutation struct {
	delivery *delivery.Delivery
	place    string // "body", "target", or the name of a header
	was, now string // the text before and after the change
}

func (m mutation) String() string { return fmt.Sprintf("%s %q", m.place, m.now) }

// at returns the offset of the changed byte.
func (m mutation) at() int {
	for i := range len(m.was) {
		if m.was[i] != m.now[i] {
			return i
		}
	}
	return len(m.was)
}

// mutations returns copies of d that each have one bit flipped: in the body, in a header
// other than Content-Type, or in the URL if that is signed. For a long body that contains no
// signature, it tries only one bit of each byte.
func mutations(f *fixture, d *delivery.Delivery) []mutation {
	all := changed(d, "body", string(d.Body), func(c *delivery.Delivery, now string) bool {
		c.Body = []byte(now)
		return true
	})
	if len(d.Body) > 400 && !strings.Contains(f.Sample.Body, "@signature@") {
		all = slices.DeleteFunc(all, func(m mutation) bool { at := m.at(); return m.was[at]^m.now[at] != 1<<(at%8) })
	}
	for name, values := range d.Header {
		if name == "Content-Type" {
			continue
		}
		all = append(all, changed(d, name, values[0], func(c *delivery.Delivery, now string) bool {
			c.Header = d.Header.Clone()
			c.Header.Set(name, now)
			return sendable(now)
		})...)
	}
	if slices.ContainsFunc(f.Verify, signsTarget) {
		all = append(all, changed(d, "target", d.Target, func(c *delivery.Delivery, now string) bool {
			c.Target = now
			return strings.HasPrefix(now, "/") && !strings.ContainsFunc(now, func(r rune) bool { return r <= ' ' || r > '~' || r == '#' })
		})...)
	}
	return all
}

// changed returns a copy of d for each bit of the text was, with that bit flipped. set
// stores the altered text in the copy. If set returns false, the text cannot be sent over
// HTTP and the copy is left out.
func changed(d *delivery.Delivery, place, was string, set func(*delivery.Delivery, string) bool) (all []mutation) {
	for i := range len(was) * 8 {
		text := []byte(was)
		text[i/8] ^= 1 << (i % 8)
		c := *d
		if set(&c, string(text)) {
			all = append(all, mutation{&c, place, was, string(text)})
		}
	}
	return all
}

// sendable reports whether a text can be a header's value.
func sendable(text string) bool {
	return strings.TrimSpace(text) == text && !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}

func signsTarget(s verify.Spec) bool {
	for _, part := range []string{"{url}", "{path}", "{target}", "{query:"} {
		if strings.Contains(s.Signed, part) {
			return true
		}
	}
	return slices.ContainsFunc(s.Any, signsTarget)
}
