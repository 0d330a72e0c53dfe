// Package schematest generates JSON Schemas for the structs that package strictyaml
// decodes. Tests use it to keep the published schema files up to date.
package schematest

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"oncegate/internal/strictyaml"
)

// A Schema is a JSON Schema object.
type Schema = map[string]any

// A Builder converts Go types to schemas. It is not safe for concurrent use.
type Builder struct {
	// Field returns the schema for a field of the struct type owner. It typically
	// calls Type and adds constraints. It must not be nil.
	Field func(owner reflect.Type, field reflect.StructField) Schema
	// Allows, if not nil, reports whether a mapping of the struct type owner may contain a
	// field, which may belong to a struct that owner inlines.
	Allows func(owner reflect.Type, field reflect.StructField) bool
	// Required lists the required keys of each struct, by names such as "provider.Preset".
	Required map[string][]string
	// Lenient also accepts ${NAME} variables, numbers in string fields, and empty lists.
	Lenient bool

	definitions Schema
}

// Document returns a complete schema for files that decode into the struct type root.
// It uses draft 7, which editors support best.
func (b *Builder) Document(title string, root reflect.Type) Schema {
	b.definitions = Schema{}
	document := b.object(root)
	document["$schema"] = "http://json-schema.org/draft-07/schema#"
	document["title"] = title
	document["definitions"] = b.definitions
	return document
}

// Type returns a new schema for values of type t. Call it only from Field.
func (b *Builder) Type(t reflect.Type) Schema {
	switch t {
	case reflect.TypeFor[time.Duration]():
		return b.Scalar(Schema{"type": "string", "pattern": `^(0|([0-9]+(\.[0-9]+)?(ns|us|ms|s|m|h|d))+)$`}, Schema{"const": 0})
	case reflect.TypeFor[strictyaml.Size]():
		return b.Scalar(Schema{"type": []string{"string", "integer"}, "pattern": `^[0-9]+(([KMG]i?)?B)?$`, "minimum": 0})
	}
	switch t.Kind() {
	case reflect.Pointer:
		return b.Type(t.Elem())
	case reflect.String:
		if b.Lenient {
			return Schema{"type": []string{"string", "number"}}
		}
		return Schema{"type": "string"}
	case reflect.Bool:
		return b.Scalar(Schema{"type": "boolean"})
	case reflect.Int:
		return b.Scalar(Schema{"type": "integer"})
	case reflect.Slice:
		item := b.Type(t.Elem())
		list := Schema{"type": "array", "items": item}
		if !b.Lenient {
			list["minItems"] = 1
		}
		return AnyOf(list, item)
	case reflect.Map:
		return Schema{"type": "object", "additionalProperties": b.Type(t.Elem())}
	}
	// JSON Schema draft 7 ignores keywords next to $ref. Wrap the reference in allOf, so
	// that keywords that the caller adds still apply.
	return Schema{"allOf": []Schema{b.define(t, b.object)}}
}

// define returns a reference to the definition of t, which it builds on first use.
func (b *Builder) define(t reflect.Type, build func(reflect.Type) Schema) Schema {
	name := t.String()
	if _, ok := b.definitions[name]; !ok {
		b.definitions[name] = nil // stops the recursion if t contains itself
		b.definitions[name] = build(t)
	}
	return Schema{"$ref": "#/definitions/" + name}
}

// object returns the schema of a mapping that decodes into the struct type t.
func (b *Builder) object(t reflect.Type) Schema {
	object := b.properties(t)
	object["type"] = "object"
	if required := b.Required[t.String()]; required != nil {
		object["required"] = required
	}
	if object["allOf"] == nil {
		object["additionalProperties"] = false
		return object
	}
	// additionalProperties would reject the properties of the inlined structs.
	var names []string
	for _, field := range reflect.VisibleFields(t) {
		if b.allows(t, field) {
			names = append(names, strictyaml.Name(field))
		}
	}
	object["propertyNames"] = Schema{"enum": names}
	return object
}

// properties describes the fields of the struct type t. An inlined struct has its own
// definition, which all structs that inline it share.
func (b *Builder) properties(t reflect.Type) Schema {
	properties := Schema{}
	schema := Schema{"properties": properties}
	var inlined []Schema
	for field := range t.Fields() {
		switch {
		case field.Anonymous:
			inlined = append(inlined, b.define(field.Type, b.properties))
			schema["allOf"] = inlined
		case b.allows(t, field):
			properties[strictyaml.Name(field)] = b.Field(t, field)
		}
	}
	return schema
}

func (b *Builder) allows(owner reflect.Type, field reflect.StructField) bool {
	if strictyaml.Name(field) == "" {
		return false
	}
	return b.Allows == nil || b.Allows(owner, field)
}

// Scalar is like AnyOf, but also accepts a ${NAME} variable if b is lenient.
func (b *Builder) Scalar(forms ...Schema) Schema {
	if b.Lenient {
		forms = append(forms, Schema{"type": "string", "pattern": `\$\{[A-Za-z0-9_.]+\}`})
	}
	return AnyOf(forms...)
}

// AnyOf returns a schema that accepts each of the forms.
func AnyOf(forms ...Schema) Schema {
	if len(forms) == 1 {
		return forms[0]
	}
	return Schema{"anyOf": forms}
}

// CheckFile fails the test unless file contains the schema want, and returns the
// compiled schema. If update is true, it writes the file first.
func CheckFile(t *testing.T, file string, want Schema, update bool) *jsonschema.Schema {
	t.Helper()
	text, err := json.MarshalIndent(want, "", "  ")
	must(t, err)
	text = append(text, '\n')
	if update {
		must(t, os.WriteFile(file, text, 0o644))
	}
	got, err := os.ReadFile(file)
	must(t, err)
	if !bytes.Equal(got, text) {
		t.Fatalf("%s is out of date; run go test -run %s -update in this package", file, t.Name())
	}
	compiled, err := jsonschema.NewCompiler().Compile(file)
	must(t, err)
	return compiled
}

// FromYAML parses a YAML document into the JSON values that a compiled schema validates.
func FromYAML(t *testing.T, data []byte) any {
	t.Helper()
	var value any
	must(t, yaml.Unmarshal(data, &value))
	text, err := json.Marshal(value)
	must(t, err)
	value, err = jsonschema.UnmarshalJSON(bytes.NewReader(text))
	must(t, err)
	return value
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
