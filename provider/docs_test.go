package provider

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestPage checks that the tables in docs/reference/providers.md match the presets. With
// -update, it regenerates them.
func TestPage(t *testing.T) {
	checkPage(t, "../docs/reference/providers.md", list(all(t)))
}

func checkPage(t *testing.T, page, want string) {
	t.Helper()
	data, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "<!-- generated: providers -->\n", "<!-- end -->"
	before, rest, found := strings.Cut(string(data), begin)
	old, after, closed := strings.Cut(rest, end)
	if !found || !closed {
		t.Fatalf("%s has no markers for the generated tables", page)
	}
	if *update {
		if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if old != want {
		t.Errorf("the list in %s differs from the presets; run go test ./provider -run TestPage -update", page)
	}
}

func list(presets []*Preset) string {
	proven := slices.DeleteFunc(slices.Clone(presets), func(p *Preset) bool { return p.TestedAgainst == "" || strings.HasPrefix(p.TestedAgainst, "like ") })
	return fmt.Sprintf("There are %d presets. The signature schemes of %d were tested against an external SDK or a published signature.\n", len(presets), len(proven)) +
		table("Event keys", "provider | payments | key | stable on retry, resend | tested against | last checked", presets, keyCells) +
		table("Retries", "retry window | response timeout | success statuses | does not retry after | disables the endpoint", presets, retryCells) +
		table("Secrets", "signature scheme | secret | where to find it", presets, secretCells)
}

func table(title, columns string, presets []*Preset, cells func(*Preset) []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n### %s\n\n| name | %s |\n|%s\n", title, columns, strings.Repeat("---|", strings.Count(columns, "|")+2))
	for _, p := range presets {
		fmt.Fprintf(&b, "| `%s` |", p.Name)
		for _, cell := range cells(p) {
			fmt.Fprintf(&b, " %s |", strings.ReplaceAll(cmp.Or(cell, "-"), "|", `\|`))
		}
		b.WriteString("\n")
	}
	return b.String()
}

func keyCells(p *Preset) []string {
	key := keyParts(p)
	if key != "" && !p.KeySigned {
		key += " (unsigned)"
	}
	if p.Run == "latest" {
		key = "none: [`run: latest`](../guides/locks.md)"
	}
	title := fmt.Sprintf("[%s](%s)", p.Title, p.Docs)
	if p.Mode != "enforce" {
		title += " (" + p.Mode + ")"
	}
	payments := map[bool]string{true: "yes"}[p.Payments]
	tested := p.TestedAgainst
	if p.SignatureUntested() {
		tested = "**untested**"
	}
	return []string{title, payments, key, marked(p, "key", p.StableRetries+", "+p.StableResend), tested, p.Checked.Date}
}

func retryCells(p *Preset) []string {
	success := strings.Join(p.Success, ", ")
	if strings.Contains(success, "*") {
		success = "`" + strings.Join(p.Success, "`, `") + "`"
	}
	return []string{
		marked(p, "retries", cmp.Or(p.RetriesFor(), "unknown")), marked(p, "timeout", cmp.Or(p.WaitsFor(), "unknown")),
		marked(p, "statuses", success), marked(p, "statuses", strings.Join(p.Retries.Final, ", ")),
		marked(p, "statuses", p.Retries.Disables),
	}
}

func secretCells(p *Preset) []string {
	return []string{marked(p, "signature", p.SignedBy()), p.Secret.What, marked(p, "secret", p.Secret.Where)}
}

// marked appends a footnote mark (†) to text unless the preset's author checked the topic
// fact, such as "retries", against a source. Empty and "unknown" texts get no mark.
func marked(p *Preset, fact, text string) string {
	if text == "" || text == "unknown" || slices.Contains(p.Checked.Read, fact) {
		return text
	}
	return text + " †"
}

// keyParts formats the key's selectors as Markdown code.
func keyParts(p *Preset) string {
	parts := p.KeyLabels()
	for i := range parts {
		parts[i] = "`" + parts[i] + "`"
	}
	return strings.Join(parts, ", ")
}
