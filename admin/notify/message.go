package notify

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"oncegate/admin/display"
	"oncegate/admin/health"
	"oncegate/config"
)

// maxListed limits how many current and how many resolved problems a message's text lists.
const maxListed = 20

// A message is one notification. A generic webhook receives it as JSON.
type message struct {
	Site     string           `json:"site"`
	Server   string           `json:"server,omitempty"` // set if the problems are those of one server among several
	Subject  string           `json:"subject"`
	Text     string           `json:"text"` // starts with the subject
	Problems []health.Problem `json:"problems,omitempty"`
	Resolved []health.Problem `json:"resolved,omitempty"`

	deadlineNear bool // a provider may be about to stop retrying
}

// withoutValues returns a copy of m that a channel may receive. It lacks the values from events and
// from the app, such as the types, which only the history needs.
func (m *message) withoutValues() *message {
	public := *m
	public.Problems = slices.Clone(m.Problems)
	public.Resolved = slices.Clone(m.Resolved)
	for _, problems := range [][]health.Problem{public.Problems, public.Resolved} {
		for i := range problems {
			problems[i].Types = nil
			problems[i].Examples = nil
			problems[i].Detail = ""
		}
	}
	return &public
}

// render sets the message's site, subject and text.
func (m *message) render(c *config.Config) {
	m.Site = siteName(c)
	var parts []string
	if len(m.Problems) > 0 {
		parts = append(parts, summary(m.Problems))
	}
	if m.deadlineNear {
		parts = append(parts, "the provider may stop retrying soon")
	}
	if len(m.Resolved) > 0 {
		parts = append(parts, "Resolved: "+summary(m.Resolved))
	}
	m.Subject = subjectPrefix(m.Site) + strings.Join(parts, "; ")
	if m.Server != "" {
		m.Subject += " (on " + m.Server + ")"
	}

	var dashboard string
	if c.AdminURL != nil {
		dashboard = strings.TrimSuffix(c.AdminURL.String(), "/")
	}
	var b strings.Builder
	fmt.Fprintln(&b, m.Subject)
	for _, p := range m.Problems[:min(len(m.Problems), maxListed)] {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(p.Lines(dashboard), "\n  "))
		if p.Page != "" && dashboard != "" {
			fmt.Fprintf(&b, "  %s%s\n", dashboard, p.Page)
		}
	}
	for _, p := range m.Resolved[:min(len(m.Resolved), maxListed)] {
		fmt.Fprintf(&b, "\nResolved: %s\n", p.Lines("")[0])
	}
	fmt.Fprintln(&b, health.Site(c.Site).InText("\nFor the full status, run `oncegate status`."))
	if c.AdminURL != nil {
		fmt.Fprintln(&b, "Dashboard:", c.AdminURL)
	}
	m.Text = b.String()
}

// clauseEnd matches the end of a sentence's first clause.
var clauseEnd = regexp.MustCompile(`[,:;.](\s|$)| \(|\n`)

// summary describes the first of the problems in a few words, and counts the others.
func summary(problems []health.Problem) string {
	first := problems[0]
	text := display.Shortened(clauseEnd.Split(first.Reason, 2)[0], 80)
	if first.Route != "" {
		text = first.Route + ": " + text
	}
	if len(problems) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(problems)-1)
	}
	return text
}

func subjectPrefix(site string) string { return "[oncegate " + site + "] " }

// siteName returns the name by which a recipient can tell installations apart.
func siteName(c *config.Config) string {
	if c.PublicURL != nil {
		return c.PublicURL.Host
	}
	if host, err := os.Hostname(); err == nil && c.Namespace == "default" {
		return host
	}
	return c.Namespace
}
