package configfile

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
)

func TestBatch(t *testing.T) {
	const route = "upstream: http://127.0.0.1:8000\nstate_dir: /srv\nroutes:\n  shop:\n    path: /hook\n    secrets: s3cret-of-tests\n    verify: {hmac: sha256, header: X-Sig}\n    "
	for _, c := range []struct {
		name, more string
		split      bool
		wantErr    string
	}{
		{"whole by default", "key: {json: /id}\n    each: /events", false, ""},
		{"whole", "key: {json: /id}\n    each: /events\n    batch: whole", false, ""},
		{"split", "key: {json: /id}\n    each: /events\n    batch: split", true, ""},
		{"invalid value", "key: {json: /id}\n    each: /events\n    batch: half", false, "batch: must be whole or split"},
		{"form field", "key: {json: /id}\n    each: form:mandrill_events\n    batch: split", true, ""},
		{"pointer into a form field", "key: [{form: payload, json: /tenant}, {json: /id}]\n    each: form:payload:/events", false, ""},
		{"form field without a name", "key: {json: /id}\n    each: \"form:\"", false, "each: needs a field name"},
		{"form field with a root selector", "key: [{json: /t, root: true}, {json: /id}]\n    each: form:payload:/events", false, "key[0].root: cannot be used when the batch is in a form; use {form: payload, json: /t}"},
		{"form field with nested arrays", "key: {json: /id}\n    each: form:payload:/entry/*/changes\n    batch: split", false, "batch: cannot be split: the each setting selects from nested arrays"},
		{"no batch", "key: {json: /id}\n    batch: split", false, "batch: cannot be split: deliveries are not batches"},
		{"several arrays", "key: {json: /id}\n    each: /entry/*/changes\n    batch: split", false, "batch: cannot be split: the each setting selects from nested arrays"},
		{"the body's digest in the key", "key: [{json: /id}, {digest: body}]\n    each: /events\n    batch: split", false, "batch: cannot be split: the key includes the body's digest"},
		{"the body's digest by on_mismatch", "key: {json: /id}\n    each: /events\n    batch: split\n    on_mismatch: run", false, "batch: cannot be split: the key includes the body's digest"},
		{"mismatch run", "key: {json: /id}\n    each: /events\n    on_mismatch: run", false, "on_mismatch: run cannot be combined with each"},
		{"mismatch reject", "key: {json: /id}\n    each: /events\n    on_mismatch: reject", false, "on_mismatch: reject cannot be combined with each"},
		{"secondary key", "key: {json: /id}\n    each: /events\n    secondary_key: {digest: body}", false, "secondary_key: cannot be combined with each"},
	} {
		t.Run(c.name, func(t *testing.T) {
			loaded, err := Load(writeConfig(t, route+c.more+"\n"))
			switch {
			case c.wantErr == "" && err != nil:
				t.Fatal(err)
			case c.wantErr != "":
				if err == nil || !strings.Contains(err.Error(), "routes.shop."+c.wantErr) {
					t.Fatalf("got error %v, want %s", err, c.wantErr)
				}
				return
			}
			if got := loaded.Routes[0].Batch == config.BatchSplit; got != c.split {
				t.Errorf("the route splits batches: %v, want %v", got, c.split)
			}
		})
	}
}

func TestWarnsAboutKeyFromOneArrayItem(t *testing.T) {
	const route = "upstream: http://127.0.0.1:8000\nstate_dir: /srv\nroutes:\n  shop:\n    path: /hook\n    secrets: a-long-enough-secret\n    verify: {hmac: sha256, header: X-Sig}\n    "
	for key, each := range map[string]string{
		"key: {form: mandrill_events, json: /0/_id}":            "form:mandrill_events",
		"key: {form: payload, json: /events/0/id}":              "form:payload:/events",
		"key: {json: /0/id}":                                    `"#"`,
		"key: [{json: /a}, {first: [{json: /events/0}]}]":       "/events",
		"key: {json: /id}":                                      "",
		"key: {form: mandrill_events, json: /0x/_id}":           "",
		"key: {json: /0/id}\n    each: \"#\"":                   "",
		"key: [{json: /id}]\n    tags: {first: {json: /a/0/b}}": "",
	} {
		t.Run(key, func(t *testing.T) {
			c, err := Load(writeConfig(t, route+key+"\n"))
			if err != nil {
				t.Fatal(err)
			}
			got := strings.Join(c.Warnings, "\n")
			if (each != "") != strings.Contains(got, "reads only one item of an array") || !strings.Contains(got, each) {
				t.Errorf("got warnings %q, want a suggestion of each: %s", got, each)
			}
		})
	}
}

// A route with its own key rule does not inherit the provider's "each" setting, which
// locates a batch's events. The key is then read from the whole body, so Load must warn.
func TestWarnsAboutCustomKeyWithoutEach(t *testing.T) {
	const route = "upstream: http://127.0.0.1:8000\nstate_dir: /srv\nroutes:\n  shop: {path: /hook, mode: observe, verify: none, provider: %s}\n"
	for more, want := range map[string]string{
		`hubspot, key: {json: /eventId}`:             `set each: "#"`,
		`xero, key: {first: [{json: /resourceId}]}`:  `set each: "/events"`,
		`salesforce, key: {xml: /Id}`:                `set each: "xml:/Envelope/Body/notifications/Notification"`,
		`hubspot, key: {json: /eventId}, each: "#"`:  "",
		`xero, key: {json: /entropy}, each: ""`:      "",
		`hubspot, key: [{const: a}, {digest: body}]`: "",
		`hubspot`: "",
	} {
		c, err := Load(writeConfig(t, fmt.Sprintf(route, more)))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(c.Warnings); strings.Contains(got, "set each") != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%s: got warnings %s, want %q", more, got, want)
		}
	}
	t.Run("repeating the preset's each keeps allow_single_event", func(t *testing.T) {
		preset := &provider.Preset{Each: "#", Single: true}
		spec := routeSpec{handlerSpec: handlerSpec{Key: []keyextract.Selector{{JSON: "/id"}}}, Each: new("#")}
		var r config.Route
		new(loader).compileRules("routes.shop", spec, preset, &r)
		if !r.WrittenRules.Single {
			t.Error("allow_single_event was not inherited")
		}
	})
}
