package provider

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"oncegate/verify"
)

// Facts returns the topics of a preset that its author can check against the provider's
// documentation or code. A preset lists the checked topics in Review.Read.
func Facts() []string {
	return []string{"signature", "key", "retries", "timeout", "statuses", "secret", "setup"}
}

// Assumed returns the topics from [Facts], such as "retries", that the preset's author did
// not check against a source.
func (r Review) Assumed() []string {
	return slices.DeleteFunc(Facts(), func(fact string) bool { return slices.Contains(r.Read, fact) })
}

// UntestedAdvice is what to tell the user of a preset for which [Preset.SignatureUntested] is true.
const UntestedAdvice = "the signature scheme is based on documentation and was not tested against the provider's code, " +
	"so observe a real delivery before you enforce"

// SignatureUntested reports whether p is a built-in preset that computes a signature and has no
// TestedAgainst. Such a preset might reject genuine deliveries. A shared token is not computed.
func (p *Preset) SignatureUntested() bool {
	return p.File == "" && p.TestedAgainst == "" && slices.ContainsFunc(p.Verify, computesSignature)
}

func computesSignature(s verify.Spec) bool {
	if len(s.Any) > 0 {
		return slices.ContainsFunc(s.Any, computesSignature)
	}
	return !s.None && !s.Token && !s.Basic && s.HTTP == ""
}

// A Line is one labelled line of a provider's description.
type Line struct{ Label, Text string }

// Describe returns a human-readable description of the preset, with setup information first.
// Each item of a list gets its own Line with the same label.
func (p *Preset) Describe() (lines []Line) {
	add := func(label string, texts ...string) {
		for _, text := range texts {
			if text != "" {
				lines = append(lines, Line{label, text})
			}
		}
	}
	yesNo := map[bool]string{true: "yes", false: "no"}
	add("provider", p.Title)
	add("documentation", p.Docs)
	add("file", p.File)
	add("handles payments", yesNo[p.Payments])
	add("mode", p.Mode)
	add("not enforced because", p.ModeReason)
	if p.SignatureUntested() {
		add("warning", UntestedAdvice)
	}
	add("secret", p.Secret.What)
	add("secret location", p.Secret.Where)
	for _, name := range slices.Sorted(maps.Keys(p.Params)) {
		add("param "+name, p.Params[name].Description)
	}
	add("setup", p.Setup...)
	add("notes", p.Notes...)
	add("signature scheme", p.SignedBy())
	add("signature", eachScheme(p.Verify, signatureLocation)...)
	add("signed content", eachScheme(p.Verify, signedText)...)
	add("event key", cmp.Or(strings.Join(p.KeyLabels(), " + "), "none"))
	add("batch items", p.Each)
	add("run", p.Run)
	for _, rule := range p.Lock {
		label := strings.Join(selectorLabels(rule.Key), " + ")
		if rule.When != nil {
			label += " (some events)"
		}
		add("object lock", label)
	}
	add("key is signed", yesNo[p.KeySigned])
	add("same key on retries", p.StableRetries)
	add("same key on resends", p.StableResend)
	add("changes on retry", p.ChangesOnRetry...)
	add("response timeout", cmp.Or(p.WaitsFor(), "unknown"))
	add("retries", p.Retries.Schedule)
	add("retries for", cmp.Or(p.RetriesFor(), "unknown"))
	add("does not retry after", strings.Join(p.Retries.Final, ", "))
	add("disables the endpoint", cmp.Or(p.Retries.Disables, "unknown"))
	add("success statuses", strings.Join(p.Success, ", "))
	add("response body", p.Response)
	for _, h := range p.Handshakes {
		add("handshake", h.describe())
	}
	add("tags", strings.Join(slices.Sorted(maps.Keys(p.Tags)), ", "))
	add("tested against", cmp.Or(p.TestedAgainst, "-"))
	add("confidence", p.Confidence)
	add("last checked", p.Checked.Date)
	add("checked facts", strings.Join(p.Checked.Read, ", "))
	add("sources", p.Sources...)
	add("assumed facts", strings.Join(p.Checked.Assumed(), ", "))
	add("not confirmed", p.Unconfirmed...)
	return lines
}

func (h Handshake) describe() string {
	text := h.Name
	if len(h.Methods) > 0 {
		text += " by " + strings.Join(h.Methods, ", ")
	}
	if h.Unsigned {
		text += ", not signed"
	}
	return text
}

// SignedBy summarizes the signature schemes, for example "hmac-sha256 or ed25519".
func (p *Preset) SignedBy() string {
	all := make([]string, len(p.Verify))
	for i := range p.Verify {
		all[i] = strings.Join(eachScheme(p.Verify[i:i+1], algorithm), " or ")
	}
	return strings.Join(all, " and ")
}

// eachScheme calls describe for each scheme and alternative, and returns the distinct
// results.
func eachScheme(specs []verify.Spec, describe func(*verify.Spec) string) (texts []string) {
	for i := range specs {
		more := eachScheme(specs[i].Any, describe)
		if more == nil {
			more = []string{describe(&specs[i])}
		}
		for _, text := range more {
			if !slices.Contains(texts, text) {
				texts = append(texts, text)
			}
		}
	}
	return texts
}

func algorithm(s *verify.Spec) string {
	switch {
	case s.HMAC != "":
		return "hmac-" + s.HMAC
	case s.Hash != "":
		return s.Hash
	case s.Ed25519:
		return "ed25519"
	case s.ECDSA != "":
		return "ecdsa-" + s.ECDSA
	case s.RSA != "":
		return "rsa-" + s.RSA
	case s.JWT != "":
		return "jwt-" + s.JWT
	case s.Token:
		return "shared token"
	case s.Basic:
		return "basic"
	case s.HTTP != "":
		return "external verifier"
	}
	return "nothing"
}

func signatureLocation(s *verify.Spec) string {
	var at string
	switch {
	case s.Basic:
		return "header Authorization"
	case len(s.Header) > 0:
		at = "header " + strings.Join(s.Header, " or ")
	case s.JSON != "":
		at = "JSON field " + s.JSON
	case s.Form != "":
		at = "form field " + s.Form
	case s.Query != "":
		at = "query parameter " + s.Query
	}
	if s.Format != "" {
		at += ": " + s.Format
	}
	if s.Envelope != nil {
		at += ", wrapped as " + s.Envelope.Kind
	}
	return at
}

func signedText(s *verify.Spec) string {
	switch {
	case s.None:
		return "nothing"
	case s.HTTP != "":
		return "depends on the external verifier"
	case s.Token, s.Basic:
		return "nothing: the secret itself is sent"
	case s.JWT != "" && s.JSON != "":
		return "a token that contains the event"
	case s.JWT != "" && s.Claims != nil && s.Claims.BodySHA256 != "":
		return "a token that contains the body's SHA-256"
	case s.JWT != "" && s.Signed == "":
		return "only the token, not the body"
	case s.BodyHash != nil:
		return s.Signed + ", which contains the body's hash"
	}
	return strings.ReplaceAll(cmp.Or(s.Signed, "{body}"), "\n", `\n`)
}
