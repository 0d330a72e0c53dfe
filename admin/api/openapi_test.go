package api

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

var update = flag.Bool("update", false, "regenerate openapi.json")

type object = map[string]any

// openapi.json is generated from the endpoint table, the request and response types, and the
// comments on their fields. Every field must have a comment.
func TestOpenAPIIsUpToDate(t *testing.T) {
	g := newGenerator(t)
	paths := map[string]object{}
	for _, e := range (&Server{}).endpoints(&input{}) {
		if paths[e.path] == nil {
			paths[e.path] = object{}
		}
		paths[e.path][strings.ToLower(e.method)] = g.operation(&e)
	}
	text, err := json.MarshalIndent(object{
		"openapi": "3.1.0", "paths": paths, "security": []object{{"token": []string{}}},
		"info": object{"title": "oncegate admin API", "version": "1", "description": "Inspect and resolve events. Every request needs a token."},
		"components": object{"schemas": g.schemas, "securitySchemes": object{"token": object{
			"type": "http", "scheme": "bearer", "description": "The token in admin.token in the state directory, or one of admin_tokens.",
		}}},
	}, "", "  ")
	text = append(text, '\n')
	if *update && err == nil {
		openAPI, err = text, os.WriteFile("openapi.json", text, 0o644)
	}
	if err != nil || !bytes.Equal(text, openAPI) {
		t.Errorf("openapi.json is out of date (%v); run: go test ./admin/api -update", err)
	}
}

// Successful responses and errors must match the schemas in openapi.json.
func TestOpenAPI(t *testing.T) {
	f := newFixture(t)
	ref := func(key string) string {
		h, err := f.service.ShowKey(t.Context(), "stripe", key, false)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := json.Marshal(h[0].Event.Ref())
		return string(text)
	}
	decision := `{"action":"mark-done","reason":"seen in the books","events":[` + ref("evt_released") + `]}`
	inputs := map[string][]string{ // queries, or bodies
		"GET /v1/events": {
			"", "?limit=1&sorted=true", "?status=unknown,failed&route=stripe&body=true", "?result=observed", "?needs_attention=true&sorted=true",
			"?text=evt&recent=true", "?from=2020-01-01T00:00:00Z&to=2200-01-01T00:00:00Z",
		},
		"GET /v1/history": {"?key=stripe:evt_unknown", "?key=evt_done&body=true", "?key=seen", "?key=evt_released"},
		"GET /v1/report":  {"", "?within=7d&bucket=1d"}, "POST /v1/decisions": {decision, decision},
		"POST /v1/inbox": {`{"name":"stripe","action":"drain","reason":"r"}`},
		"POST /v1/plans": {decision}, "POST /v1/retries": {`{"action":"retry","reason":"r","next_delivery":true,"events":[]}` + "\n" + ref("evt_released")},
		"POST /v1/logins": {`{}`},
	}
	fill := strings.NewReplacer("{scope}", "stripe", "{digest}", f.keys["evt_unknown"].Digest.String())
	// Call the write endpoints first, so that the others have more data to return.
	for _, e := range slices.Backward((&Server{}).endpoints(&input{})) {
		given := inputs[e.method+" "+e.path]
		if given == nil {
			given = []string{""}
		}
		schema, _ := json.Marshal(reference(reflect.TypeOf(e.result)))
		for _, text := range given {
			path, body := fill.Replace(e.path)+text, ""
			if e.body != nil {
				path, body = fill.Replace(e.path), text
			}
			status, response := f.request(t, e.method, path, body, "Authorization", "Bearer "+adminToken)
			if status != 200 {
				t.Fatalf("%s: got %d %s, want 200", path, status, response)
			}
			for decoder := json.NewDecoder(strings.NewReader(response)); decoder.More(); {
				var value json.RawMessage
				if err := decoder.Decode(&value); err != nil {
					t.Fatal(err)
				}
				conforms(t, path, schema, string(value))
			}
		}
	}
	_, response := f.request(t, "GET", "/v1/events?status=no", "", "Authorization", "Bearer "+adminToken)
	conforms(t, "error response", []byte(`{"$ref":"#/components/schemas/Problem"}`), response)
}

type generator struct {
	t        *testing.T
	comments map[string]string // by package.Type.Field
	enums    map[string][]string
	schemas  object
}

func newGenerator(t *testing.T) *generator {
	g := &generator{t: t, comments: map[string]string{}, schemas: object{}, enums: map[string][]string{
		"Event.Status": append(admin.Statuses(), string(admin.StatusAlias), string(admin.StatusAbsent)), "Event.Cause": admin.Causes(),
		"Event.WaitingFor":    {admin.WaitsForApp, admin.WaitsForExpiry, admin.WaitsForDelivery, admin.WaitsForWorker, admin.WaitsForObject, admin.WaitsForOperator},
		"Decision.Action":     {"retry", "mark-done", "discard", "erase", "forget"},
		"Event.RetryMethod":   {"send", "schedule", "next-delivery"},
		"Outcome.RetryMethod": {"send", "schedule", "next-delivery"},
		"Step.RetryMethod":    {"send", "schedule", "next-delivery"},
		"Control.Action":      {admin.ControlPause, admin.ControlResume, admin.ControlDrain},
		"Outcome.Code":        {"stale", "rejected", "not_found", "not_yet", "unavailable", "failed", "skipped"},
		"Problem.Code":        {"failed", "read_only", "overload", "host", "origin", "token"},
	}}
	for _, f := range admin.Failures() {
		g.enums["Problem.Code"] = append(g.enums["Problem.Code"], f.Code)
	}
	for _, dir := range []string{".", "..", "../display", "../health", "../../transport/agentproto", "../../telemetry/deliverylog", "../../telemetry/fleet"} {
		names, _ := filepath.Glob(dir + "/*.go")
		for _, name := range names {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			g.readComments(file)
		}
	}
	return g
}

func (g *generator) readComments(file *ast.File) {
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.TypeSpec)
		if !ok {
			continue
		}
		if s, ok := spec.Type.(*ast.StructType); ok {
			for _, f := range s.Fields.List {
				for _, name := range f.Names {
					g.comments[fmt.Sprintf("%s.%s.%s", file.Name, spec.Name, name)] = strings.Join(strings.Fields(f.Doc.Text()+f.Comment.Text()), " ")
				}
			}
		}
	}
}

func (g *generator) operation(e *endpoint) object {
	content := func(kind string, of any) object { return object{kind: object{"schema": g.schema(reflect.TypeOf(of))}} }
	parameters := []object{}
	for _, p := range [][2]string{{"scope", "The event's scope."}, {"digest", "The SHA-256 of the event key, in hex."}} {
		if strings.Contains(e.path, "{"+p[0]+"}") {
			parameters = append(parameters, object{"name": p[0], "in": "path", "required": true, "description": p[1], "schema": object{"type": "string"}})
		}
	}
	for _, p := range e.parameters {
		parameters = append(parameters, object{"name": p.name, "in": "query", "description": p.description, "schema": g.schema(reflect.TypeOf(p.value))})
	}
	kind := "application/json"
	if e.stream != nil {
		kind = streamKind
	}
	o := object{"summary": e.summary, "parameters": parameters, "responses": object{
		"200":     object{"description": "Success.", "content": content(kind, e.result)},
		"default": object{"description": "An error.", "content": content("application/problem+json", Problem{})},
	}}
	if e.body != nil {
		o["requestBody"] = object{"required": true, "content": content(kind, e.body)}
	}
	return o
}

func reference(t reflect.Type) object {
	switch {
	case t.Kind() == reflect.Pointer:
		return reference(t.Elem())
	case t.Kind() != reflect.Struct:
		return object{}
	case strings.HasSuffix(t.PkgPath(), "/admin/health"):
		return object{"$ref": "#/components/schemas/Health" + t.Name()}
	case t == reflect.TypeFor[admin.Step]():
		return object{"$ref": "#/components/schemas/PlanStep"}
	case t == reflect.TypeFor[deliverylog.Response]():
		return object{"$ref": "#/components/schemas/AppResponse"}
	}
	return object{"$ref": "#/components/schemas/" + t.Name()}
}

func (g *generator) schema(t reflect.Type) object {
	switch reflect.Zero(t).Interface().(type) {
	case time.Time, timestamp:
		return object{"type": "string", "format": "date-time"}
	case time.Duration:
		return object{"type": "string"}
	case lock.Digest, lock.Token, lock.Version:
		return object{"type": "string", "pattern": fmt.Sprintf("^[0-9a-f]{%d}$", 2*t.Len())}
	case []byte:
		return object{"type": "string", "contentEncoding": "base64"}
	case json.RawMessage:
		return object{"type": "object"}
	case bool:
		return object{"type": "boolean"}
	case int, int64:
		return object{"type": "integer"}
	case float64:
		return object{"type": "number"}
	}
	switch t.Kind() {
	case reflect.String:
		return object{"type": "string"}
	case reflect.Pointer:
		return g.schema(t.Elem())
	case reflect.Slice:
		return object{"type": "array", "items": g.schema(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": g.schema(t.Elem())}
	}
	ref, properties := reference(t), object{}
	g.schemas[filepath.Base(ref["$ref"].(string))] = object{
		"type": "object", "required": g.fields(t, properties), "properties": properties, "additionalProperties": false,
	}
	return ref
}

// fields adds a struct's fields to properties, and returns the names of the required ones.
func (g *generator) fields(t reflect.Type, properties object) []string {
	required := []string{}
	for f := range t.Fields() {
		name, omit, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous {
			required = append(required, g.fields(f.Type, properties)...)
		}
		if f.Anonymous || name == "-" || !f.IsExported() {
			continue
		}
		schema, comment := g.schema(f.Type), g.comments[t.String()+"."+f.Name]
		if comment == "" {
			g.t.Errorf("%s.%s needs a comment, which becomes its description", t, f.Name)
		}
		schema["description"] = comment
		if words := g.enums[t.Name()+"."+f.Name]; words != nil {
			schema["enum"] = words
		}
		properties[name] = schema
		if omit == "" {
			required = append(required, name)
		}
	}
	return required
}
