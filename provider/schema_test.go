package provider

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"oncegate/internal/strictyaml/schematest"
)

var update = flag.Bool("update", false, "rewrite generated files")

const schemaFile = "schema.json"

type schema = map[string]any

// TestSchema checks that schema.json is up to date, accepts every built-in preset and
// rejects invalid ones. With -update, it rewrites the file.
func TestSchema(t *testing.T) {
	compiled := schematest.CheckFile(t, schemaFile, presetSchema(), *update)
	for _, p := range all(t) {
		if err := compiled.Validate(presetJSON(t, p.Name)); err != nil {
			t.Errorf("%s does not match the schema: %v", p.Name, err)
		}
	}
	t.Run("rejects invalid presets", func(t *testing.T) {
		for name, change := range map[string]func(schema){
			"unknown setting":                func(s schema) { s["patiense"] = "5s" },
			"no docs":                        func(s schema) { delete(s, "docs") },
			"no payments setting":            func(s schema) { delete(s, "payments") },
			"invalid mode":                   func(s schema) { s["mode"] = "strict" },
			"success status for a rejection": func(s schema) { s["statuses"] = schema{"busy": 200} },
			"an unknown result":              func(s schema) { s["statuses"] = schema{"fresh": 503} },
			"a duration without a unit":      func(s schema) { s["sender_timeout"] = "5" },
		} {
			s, ok := presetJSON(t, "stripe").(schema)
			if !ok {
				t.Fatal("the stripe preset is not a mapping")
			}
			change(s)
			if compiled.Validate(s) == nil {
				t.Errorf("%s: the schema accepted the preset", name)
			}
		}
	})
}

// presetJSON returns a preset's file as JSON values.
func presetJSON(t *testing.T, name string) any {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("presets", name+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	return schematest.FromYAML(t, data)
}

// constraints restricts some fields further than their Go types do.
var constraints = map[string]schema{
	"Preset.name":            {"pattern": "^[a-z0-9]+(-[a-z0-9]+)*$"},
	"Preset.docs":            {"pattern": "^https://"},
	"Preset.confidence":      {"enum": []any{"high", "medium", "low"}},
	"Preset.mode":            {"enum": []any{"enforce", "observe"}},
	"Preset.stable_retries":  {"enum": []any{"yes", "no", "unknown", "none"}},
	"Preset.stable_resend":   {"enum": []any{"yes", "no", "unknown", "none"}},
	"Preset.on_missing_key":  {"enum": []any{"reject", "forward"}},
	"Preset.on_mismatch":     {"enum": []any{"replay", "reject", "run"}},
	"Preset.on_store_outage": {"enum": []any{"reject", "forward"}},
	"Preset.on_overload":     {"enum": []any{"reject", "forward"}},
	"Preset.on_unknown":      {"enum": []any{"retry", "hold"}},
	"Preset.statuses": {
		"propertyNames":        schema{"enum": []any{"busy", "held", "malformed", "mismatch", "overload", "settling", "unavailable", "unkeyed", "unknown", "unreached", "unverified"}},
		"additionalProperties": schema{"type": "integer", "minimum": 400, "maximum": 599},
	},
	"Param.type": {"enum": []any{"text", "url", "email", "uuid"}},
}

var required = map[string][]string{
	"provider.Preset":    {"name", "title", "docs", "payments", "confidence", "sources", "checked", "setup", "notes", "verify", "stable_retries", "stable_resend", "retries", "success", "response", "sample", "probe"},
	"provider.Param":     {"description", "type", "example"},
	"provider.Handshake": {"name", "when"},
	"provider.Sample":    {"method", "header", "body"},
	"provider.Probe":     {"description", "body", "event_id"},
	"provider.Retries":   {"schedule", "disables"},
	"provider.Review":    {"date"},
	"provider.Secret":    {"what"},
	"provider.Vector":    {"secret", "body"},
}

func presetSchema() schema {
	b := &schematest.Builder{Required: required}
	b.Field = func(owner reflect.Type, field reflect.StructField) schema {
		property := b.Type(field.Type)
		maps.Copy(property, constraints[owner.Name()+"."+field.Tag.Get("yaml")])
		return property
	}
	return b.Document("oncegate provider preset", reflect.TypeFor[Preset]())
}
