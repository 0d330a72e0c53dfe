package configfile

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
)

// referenceBlocks maps each page's "<!-- generated: NAME -->" blocks to the structs
// that they document.
var referenceBlocks = map[string]map[string]any{
	"configuration.md": {
		"top level": topLevel{}, "policy": policySpec{}, "route": routeSpec{}, "match": matchSpec{},
		"store": storeSpec{}, "admin token": tokenSpec{}, "encryption key": keySpec{},
		"scope": scopeSpec{}, "claims token": claimsTokenSpec{}, "inbox": inboxSpec{},
		"object": objectSpec{}, "lock": lockSpec{}, "page": pageSpec{},
		"queue": queueSpec{}, "kafka": config.Kafka{}, "sasl": config.SASL{}, "sqs": config.SQS{},
		"rabbitmq": config.RabbitMQ{}, "tls": config.TLS{},
		"selector": keyextract.Selector{}, "condition": keyextract.Condition{},
		"scheme": schemeSpec{}, "time": timeSpec{}, "handler": handlerSpec{},
	},
	"provider-files.md": {
		"preset": provider.Preset{}, "retries": provider.Retries{}, "secret": provider.Secret{}, "checked": provider.Review{},
		"param": provider.Param{}, "sample": provider.Sample{}, "probe": provider.Probe{}, "vector": provider.Vector{},
		"handshake": provider.Handshake{}, "scheme": verify.Spec{}, "time": verify.Time{}, "fields": verify.Fields{},
		"envelope": verify.Envelope{}, "headers": verify.Headers{}, "oauth": verify.OAuth{},
		"body_hash": verify.BodyHash{}, "keys": verify.Keys{}, "claims": verify.Claims{}, "lock": keyextract.Case{},
	},
}

// TestReference checks that the generated blocks of the reference match the field
// comments and tags. With -update, it rewrites the blocks.
func TestReference(t *testing.T) {
	comments := readFieldComments(t)
	for page, blocks := range referenceBlocks {
		file := "../../docs/reference/" + page
		current := readFile(t, file)
		text := current
		for name, spec := range blocks {
			begin, end := "<!-- generated: "+name+" -->\n", "<!-- end -->"
			before, rest, found := strings.Cut(text, begin)
			_, after, closed := strings.Cut(rest, end)
			if !found || !closed {
				t.Errorf("%s has no generated block named %q", page, name)
				continue
			}
			text = before + begin + "\n" + referenceEntries(t, comments, reflect.TypeOf(spec)) + end + after
		}
		if text == current {
			continue
		}
		if !*update {
			t.Errorf("%s is out of date; run go test ./config/configfile -run TestReference -update", page)
		} else if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// referenceEntries returns a Markdown list of the settings that owner declares.
// It also checks that each setting has a description and an example that decodes.
func referenceEntries(t *testing.T, comments fieldComments, owner reflect.Type) string {
	var b strings.Builder
	for field := range owner.Fields() {
		if field.Type == reflect.TypeFor[config.Policy]() {
			b.WriteString(referenceEntries(t, comments, field.Type))
		}
		name := strictyaml.Name(field)
		if name == "" {
			continue
		}
		d := comments.doc(owner, field)
		root, errs := strictyaml.Parse([]byte(d.example))
		if errs == nil {
			errs = strictyaml.Decode(root, reflect.New(owner).Interface(), strictyaml.Options{})
		}
		if d.meaning == "" || errs != nil {
			t.Errorf("%s.%s needs a comment with a valid example; example %q: %v", owner, field.Name, d.example, errs)
		}
		kind := typeName(field.Type)
		if raw, ok := rawFields[owner.Name()+"."+name]; ok {
			kind = raw.typeName
		}
		if places, ok := field.Tag.Lookup("in"); ok {
			kind += "; " + strings.NewReplacer(" ", ", ", "top", "top level").Replace(places)
		}
		fmt.Fprintf(&b, "- **`%s`** (%s)\n\n", name, kind)
		for line := range strings.SplitSeq(d.meaning, "\n") {
			fmt.Fprintln(&b, strings.TrimRight("  "+line, " "))
		}
		b.WriteString("\n  ")
		if d.defaultValue != "" {
			fmt.Fprintf(&b, "Default: %s. ", d.defaultValue)
		}
		fmt.Fprintf(&b, "Example: `%s`\n\n", d.example)
	}
	return b.String()
}

// typeNames contains the types that have their own name or section in the reference.
var typeNames = map[string]string{
	"time.Duration":              "duration",
	"int64":                      "size",
	"keyextract.Selector":        "[selector](configuration.md#selector)",
	"keyextract.Condition":       "[condition](configuration.md#condition)",
	"keyextract.Case":            "[lock rule](#lock)",
	"provider.Handshake":         "[handshake](#handshake)",
	"provider.Sample":            "[sample](provider-files.md#sample)",
	"provider.Probe":             "[probe](provider-files.md#probe)",
	"verify.Spec":                "[signature scheme](#signature-scheme)",
	"configfile.routeSpec":       "[route](#route)",
	"configfile.matchSpec":       "[match condition](#match)",
	"configfile.lockSpec":        "[lock rule](#lock)",
	"configfile.objectSpec":      "[object settings](#objects)",
	"configfile.pageSpec":        "[page](#pages)",
	"configfile.queueSpec":       "[queue](#queue)",
	"configfile.scopeSpec":       "[scope](#scope)",
	"configfile.tokenSpec":       "[token](#admin-tokens)",
	"configfile.claimsTokenSpec": "[token](#claims_tokens)",
	"configfile.keySpec":         "[key](#encryption-at-rest)",
	"config.TLS":                 "[mapping](#tls)",
}

// typeName describes a Go type to someone who writes YAML.
func typeName(t reflect.Type) string {
	if name, ok := typeNames[t.String()]; ok {
		return name
	}
	switch t.Kind() {
	case reflect.Pointer:
		return typeName(t.Elem())
	case reflect.Slice:
		return typeName(t.Elem()) + " or list"
	case reflect.Map:
		return "mapping of name to " + typeName(t.Elem())
	case reflect.String:
		return "string"
	case reflect.Int:
		return "integer"
	case reflect.Bool:
		return "boolean"
	default:
		return "mapping"
	}
}

// The reference promises that a setting's environment variable is its name in upper case.
func TestEnvironmentNames(t *testing.T) {
	exempt := []string{"version", "store", "store.url", "encryption_keys"}
	for prefix, spec := range map[string]any{"": &topLevel{}, "store.": &storeSpec{}} {
		for _, s := range settingsOf(spec) {
			field := prefix + s.name
			if s.value.Kind() == reflect.Map || !s.allowed(atTop) || slices.Contains(exempt, field) {
				continue
			}
			variable := envPrefix + strings.ToUpper(strings.ReplaceAll(field, ".", "_"))
			l := &loader{vars: &variables{env: map[string]string{variable: "x"}}, set: map[string]string{}}
			l.applyEnvironment()
			if by, _ := l.setBy(field); by != variable {
				t.Errorf("%s does not set %s; add it to environment.go", variable, field)
			}
		}
	}
}

func TestReferenceOpeningExampleLoads(t *testing.T) {
	o := writeConfig(t, yamlBlock.FindStringSubmatch(readFile(t, "../../docs/reference/configuration.md"))[1])
	o.Env = append(o.Env, "STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only")
	if c, err := Load(o); err != nil || len(c.Warnings) > 0 {
		t.Errorf("got error %v and warnings %q, want neither", err, value(c).Warnings)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
