package configfile

import (
	"io/fs"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/internal/strictyaml/schematest"
)

// rawFields describes the settings whose Go type is yaml.Node, so that their schema cannot
// be derived from the type. forms lists what such a setting accepts. Each entry is either a
// JSON Schema or a Go value from whose type one is generated.
var rawFields = map[string]struct {
	typeName string
	forms    []any
}{
	"topLevel.store":          {"string or [mapping](#store)", []any{"", storeSpec{}}},
	"topLevel.presets":        {"mapping of name to [provider file](provider-files.md)", []any{schematest.Schema{"type": "object", "additionalProperties": schematest.Schema{"type": "object"}}}},
	"routeSpec.lock":          {"`auto`, [lock rule](#lock) or list", []any{[]lockSpec{}, schematest.Schema{"const": lockAuto}}},
	"routeSpec.verify":        {"[signature scheme](#signature-scheme), list or `none`", []any{[]schemeSpec{}, schematest.Schema{"const": "none"}}},
	"inboxSpec.give_up_after": {"duration or mapping", []any{time.Duration(0), giveUpSpec{}}},
}

// configSchema builds the schema for oncegate.yaml. It marks no setting as required,
// because the environment, a preset or a parent scope can supply most of them.
func configSchema(comments fieldComments) schematest.Schema {
	b := &schematest.Builder{Lenient: true}
	places := map[reflect.Type]place{
		reflect.TypeFor[topLevel]():  atTop,
		reflect.TypeFor[routeSpec](): onRoute,
		reflect.TypeFor[queueSpec](): onQueue,
		reflect.TypeFor[scopeSpec](): onScope,
	}
	b.Allows = func(owner reflect.Type, field reflect.StructField) bool {
		at, ok := places[owner]
		return !ok || setting{tag: field.Tag}.allowed(at)
	}
	b.Field = func(owner reflect.Type, field reflect.StructField) schematest.Schema {
		d := comments.doc(owner, field)
		schema := fieldSchema(b, owner, field, d.values)
		if d.defaultValue != "" {
			d.meaning += "\n\nDefault: " + d.defaultValue + "."
		}
		if d.meaning != "" {
			schema["description"] = d.meaning
		}
		return schema
	}
	return b.Document("oncegate configuration", reflect.TypeFor[topLevel]())
}

func fieldSchema(b *schematest.Builder, owner reflect.Type, field reflect.StructField, values []string) schematest.Schema {
	var forms []schematest.Schema
	for _, form := range rawFields[owner.Name()+"."+field.Tag.Get("yaml")].forms {
		schema, ok := form.(schematest.Schema)
		if !ok {
			schema = b.Type(reflect.TypeOf(form))
		}
		forms = append(forms, schema)
	}
	switch {
	case forms != nil:
		return schematest.AnyOf(forms...)
	case field.Type == reflect.TypeFor[config.SASLMechanism]():
		// List the SASL mechanisms as examples, not as an enum, because other spellings such
		// as SCRAM-SHA-256 are valid too.
		return schematest.Schema{"type": "string", "examples": values}
	case values != nil && typeName(field.Type) == "string":
		return b.Scalar(schematest.Schema{"enum": values})
	}
	return b.Type(field.Type)
}

// TestSchema checks that oncegate.schema.json is up to date, accepts valid
// configurations and rejects typos. With -update, it rewrites the file.
func TestSchema(t *testing.T) {
	schema := schematest.CheckFile(t, "../../docs/reference/oncegate.schema.json", configSchema(readFieldComments(t)), *update)
	validate := func(t *testing.T, text string) error { return schema.Validate(schematest.FromYAML(t, []byte(text))) }

	examples := exampleConfigs(t)
	examples["short forms"] = []string{"mode: ${MODE}\nlease: ${LEASE}\nproxy_protocol: ${PROXY_PROTOCOL}\napp_limit: 0\nmax_body: 1024\nredact: []"}
	for name, texts := range examples {
		t.Run("accepts "+name, func(t *testing.T) {
			for _, text := range texts {
				if err := validate(t, text); err != nil {
					t.Error(err)
				}
			}
		})
	}

	// The schema must accept each template if its @ is replaced by right, and reject it if
	// the @ is replaced by wrong.
	for _, c := range []struct{ template, right, wrong string }{
		{"@: http://app", "upstream", "upstrem"},
		{"on_unknown: @", "hold", "held"},
		{"lease: @", "30s", "30"},
		{"max_body: @", "5MiB", "5mb"},
		{"probe_exact_url: @", "true", "sure"},
		{"store: {@: sqlite}", "url", "uri"},
		{"routes: {a: {@: x}}", "secrets", "secret"},
		{"routes: {a: {mode: @}}", "enforce", "enforced"},
		{"routes: {a: {verify: @}}", "none", "nothing"},
		{"routes: {a: {verify: {hmac: @}}}", "sha256", "sha265"},
		{"routes: {a: {key: [{@: /id}]}}", "json", "jsn"},
		{"routes: {a: {give_up_after: {@: 3}}}", "tries", "try"},
		{"queues: {q: {kafka: {@: t}}}", "topic", "topics"},
		{"routes: {a: {@: 5s}}", "wait", "sender_timeout"},
		{"routes: {a: {verify: {@: true}}}", "token", "ed25519"},
		{"scopes: {jobs: {@: 0}}", "max_unknown_attempts", "max_body"},
		{"scopes: {jobs: {on_unknown: @}}", "hold", "holds"},
	} {
		t.Run("rejects "+c.wrong, func(t *testing.T) {
			if err := validate(t, strings.Replace(c.template, "@", c.right, 1)); err != nil {
				t.Error(err)
			}
			if text := strings.Replace(c.template, "@", c.wrong, 1); validate(t, text) == nil {
				t.Errorf("the schema accepts %q", text)
			}
		})
	}
}

var (
	yamlBlock    = regexp.MustCompile("(?s)```yaml\n(.*?)```")
	configMarker = regexp.MustCompile(`(?m)^(routes|queues|scopes|admin_tokens|encryption_keys):`)
)

// exampleConfigs returns the configurations in the manifests and the documentation. The
// result is keyed by file name.
func exampleConfigs(t *testing.T) map[string][]string {
	examples := map[string][]string{}
	visit := func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == DefaultPath:
			examples[path] = []string{readFile(t, path)}
		case filepath.Ext(path) == ".md":
			for _, block := range yamlBlock.FindAllStringSubmatch(readFile(t, path), -1) {
				if configMarker.MatchString(block[1]) {
					examples[path] = append(examples[path], block[1])
				}
			}
		}
		return nil
	}
	for _, root := range []string{"../../README.md", "../../docs", "../../deploy"} {
		before := len(examples)
		if err := filepath.WalkDir(root, visit); err != nil {
			t.Fatal(err)
		}
		if len(examples) == before {
			t.Errorf("found no example configuration in %s", root)
		}
	}
	return examples
}
