package provider

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
	"oncegate/verify"
)

// Decode decodes and validates the root node of a provider file. The preset is called name
// unless the file sets its own. Decode returns every error with its line and field. If there
// are any, the preset must not be used.
func Decode(root *yaml.Node, name string) (*Preset, strictyaml.Errors) {
	p := &Preset{Name: name, Methods: []string{"POST"}, Mode: "enforce", StableRetries: "unknown", StableResend: "unknown"}
	if errs := strictyaml.Decode(root, p, strictyaml.Options{}); errs != nil {
		return p, errs
	}
	p.Title = cmp.Or(p.Title, p.Name)
	p.Sample = p.Sample.WithDefaults(p.Methods)
	c := checker{root: root}
	c.facts(p)
	c.policies(p)
	c.params(p)
	c.schemes(p)
	c.rules(p)
	c.errs.Sort()
	return p, c.errs
}

// ConfigurableResults returns the Oncegate-Result values whose HTTP status a preset
// may override. All of them are rejections.
func ConfigurableResults() []string {
	return []string{"busy", "held", "malformed", "mismatch", "overload", "settling", "unavailable", "unkeyed", "unknown", "unreached", "unverified"}
}

// A checker collects the validation errors of a decoded preset.
type checker struct {
	root *yaml.Node
	errs strictyaml.Errors
}

// require records an error for field if the condition is false.
func (c *checker) require(ok bool, field, msg string) {
	if !ok {
		c.errs = append(c.errs, strictyaml.FieldError{Line: strictyaml.Line(c.root, field), Field: field, Msg: msg})
	}
}

// oneOf records an error if text is neither empty nor one of the allowed values.
func (c *checker) oneOf(field, text string, words ...string) {
	c.require(text == "" || slices.Contains(words, text), field, "must be one of "+strings.Join(words, ", "))
}

// fixedHost matches an HTTPS URL whose host has no placeholder. Senders control keys and
// tags, so those must not affect where a link leads.
var fixedHost = regexp.MustCompile(`^https://[^/{]+(/|$)`)

func (c *checker) facts(p *Preset) {
	c.require(ValidName(p.Name), "name", "must be 1 to 64 lowercase letters, digits, - or _")
	c.require(p.DashboardURL == "" || fixedHost.MatchString(p.DashboardURL), "dashboard_url", "must be an https URL with a fixed host, such as https://pay.example/events/{key}")
	c.oneOf("confidence", p.Confidence, "high", "medium", "low")
	c.oneOf("stable_retries", p.StableRetries, "yes", "no", "unknown", "none")
	c.oneOf("stable_resend", p.StableResend, "yes", "no", "unknown", "none")
	for i, fact := range p.Checked.Read {
		c.oneOf(fmt.Sprintf("checked.read[%d]", i), fact, Facts()...)
	}
	_, noDay := time.Parse(time.DateOnly, p.Checked.Date)
	_, noMonth := time.Parse("2006-01", p.Checked.Date)
	c.require(p.Checked.Date == "" || noDay == nil || noMonth == nil, "checked.date", "must be a day or a month, as in 2026-12-24")
	c.require(p.SenderTimeout >= 0 && p.SenderTimeout <= time.Hour, "sender_timeout", "must be between 0 and 1h")
	c.require(p.Retries.For >= 0, "retries.for", "must not be negative")
	c.require(!p.Retries.Never || p.Retries.For == 0, "retries.for", "cannot be combined with never")
}

// successEntry matches a status or a class, or a 2xx and a body.
var successEntry = regexp.MustCompile(`^(?:[1-5](?:\d\d|xx)$|2(?:\d\d|xx) \s*\S)`)

func (c *checker) policies(p *Preset) {
	c.oneOf("mode", p.Mode, "enforce", "observe")
	c.require(p.Mode != "observe" || p.ModeReason != "", "mode_reason", "is required with mode: observe; explain why the provider cannot be enforced safely")
	c.oneOf("on_missing_key", p.OnMissingKey, "reject", "forward")
	c.oneOf("on_mismatch", p.OnMismatch, "replay", "reject", "run")
	c.oneOf("on_store_outage", p.OnStoreOutage, "reject", "forward")
	c.oneOf("on_overload", p.OnOverload, "reject", "forward")
	c.oneOf("on_unknown", p.OnUnknown, "retry", "hold")
	c.require(p.MaxBody >= 0 && p.MaxBody <= 1<<30, "max_body", "must be at most 1GiB")
	for _, word := range slices.Sorted(maps.Keys(p.Statuses)) {
		c.oneOf("statuses."+word, word, ConfigurableResults()...)
		c.require(p.Statuses[word] >= 400 && p.Statuses[word] <= 599, "statuses."+word, "must be between 400 and 599, so that a rejection does not look like a success")
	}
	for i, entry := range p.Success {
		c.require(successEntry.MatchString(entry), fmt.Sprintf("success[%d]", i), `must be a status, a class such as 2xx, or a 2xx and a body, such as "200 OK*"`)
	}
	c.require(len(p.Methods) > 0, "methods", "is empty; list at least one method, or remove the setting to use POST")
	c.methods("methods", p.Methods)
}

func (c *checker) methods(field string, methods []string) {
	for i, method := range methods {
		token := method != "" && strings.Trim(method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
		c.require(token && method != "CONNECT" && method != "TRACE", fmt.Sprintf("%s[%d]", field, i), "must be an uppercase HTTP method such as POST, other than CONNECT or TRACE")
	}
}

func (c *checker) params(p *Preset) {
	for _, name := range slices.Sorted(maps.Keys(p.Params)) {
		param, at := p.Params[name], "params."+name
		c.oneOf(at+".type", param.Type, "text", "url", "email", "uuid")
		_, err := regexp.Compile(param.Pattern)
		c.require(err == nil, at+".pattern", "is not a valid regular expression")
		c.require(param.Example+param.Default != "", at+".example", "is missing; an example or default is needed to sign the samples")
	}
}

// schemes validates the signature schemes. It compiles them with a placeholder secret and
// ignores errors about that secret.
func (c *checker) schemes(p *Preset) {
	_, err := verify.Compile(p.Verify, verify.Options{
		PublicURL: ExampleURL, Params: p.ExampleParams(),
		Secrets: func() ([]string, error) { return []string{"example"}, nil },
	})
	errs, _ := errors.AsType[verify.SpecErrors](err)
	for _, f := range errs {
		c.require(strings.HasSuffix(f.Field, ".secrets"), "verify"+f.Field, f.Msg)
	}
}

func (c *checker) rules(p *Preset) {
	c.oneOf("run", p.Run, "each", "latest")
	c.require(p.Run != "latest" || len(p.Lock) > 0, "lock", "is required with run: latest; identify the object, for example lock: {key: {form: id}}")
	c.require(len(p.Key) > 0 || p.Mode == "observe" || p.Run == "latest", "key", "is missing; select the event's ID, for example key: {json: /id}, or set mode: observe")
	var events *keyextract.Rules
	var err error
	if len(p.Key)+len(p.Tags) > 0 {
		events, err = keyextract.Compile(p.KeySpec())
		c.addRuleErrors("", err)
	}
	if p.SplitBatches && events != nil {
		if err := events.CanSplit(); err != nil {
			c.require(false, "split_batches", "cannot be used: "+err.Error())
		}
	}
	_, err = keyextract.CompileObjectRules(p.Lock, events)
	c.addRuleErrors("lock", err)
	for i, h := range p.Handshakes {
		at := fmt.Sprintf("handshakes[%d]", i)
		c.require(ValidName(strings.ToLower(h.Name)), at+".name", "must contain only letters, digits, - and _")
		sameName := func(other Handshake) bool { return other.Name == h.Name }
		c.require(!slices.ContainsFunc(p.Handshakes[:i], sameName), at+".name", "is already used by another handshake")
		c.methods(at+".methods", h.Methods)
		if reflect.ValueOf(h.When).IsZero() {
			c.require(false, at+".when", "is missing: without a condition every request would be a handshake")
			continue
		}
		_, err := keyextract.CompileCondition(h.When)
		c.addRuleErrors(at+".when.", err)
	}
}

func (c *checker) addRuleErrors(prefix string, err error) {
	errs, _ := errors.AsType[keyextract.SpecErrors](err)
	for _, e := range errs {
		c.require(false, strings.TrimSuffix(prefix+e.Field, "."), e.Msg)
	}
}
