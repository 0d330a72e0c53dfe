package config

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/keyextract"
	"oncegate/provider"
)

func TestBatch(t *testing.T) {
	const route = "upstream: http://127.0.0.1:8000\nstate_dir: /srv\nroutes:\n  shop:\n    path: /hook\n    secrets: s3cret-of-tests\n    verify: {hmac: sha256, header: X-Sig}\n    "
	for _, c := range []struct {
		name, more string
		split      bool
		problem    string
	}{
		{"whole without a word", "key: {json: /id}\n    each: /events", false, ""},
		{"whole", "key: {json: /id}\n    each: /events\n    batch: whole", false, ""},
		{"split", "key: {json: /id}\n    each: /events\n    batch: split", true, ""},
		{"another word", "key: {json: /id}\n    each: /events\n    batch: half", false, "batch: must be whole or split"},
		{"N09 a form's field", "key: {json: /id}\n    each: form:mandrill_events\n    batch: split", true, ""},
		{"N09 a form's field, within", "key: [{form: payload, json: /tenant}, {json: /id}]\n    each: form:payload:/events", false, ""},
		{"N09 a form's field without a name", "key: {json: /id}\n    each: \"form:\"", false, "each: names no field"},
		{"N09 a form's field, and the root", "key: [{json: /t, root: true}, {json: /id}]\n    each: form:payload:/events", false, "key[0].root: the body is a form: for what stands beside the batch say {form: payload, json: /t}"},
		{"N09 a form's field, several arrays", "key: {json: /id}\n    each: form:payload:/entry/*/changes\n    batch: split", false, "batch: can't be split: each goes through several arrays"},
		{"no batch", "key: {json: /id}\n    batch: split", false, "batch: can't be split: deliveries are no batches"},
		{"several arrays", "key: {json: /id}\n    each: /entry/*/changes\n    batch: split", false, "batch: can't be split: each goes through several arrays"},
		{"the body's digest in the key", "key: [{json: /id}, {digest: body}]\n    each: /events\n    batch: split", false, "batch: can't be split: the body's digest"},
		{"the body's digest by on_mismatch", "key: {json: /id}\n    each: /events\n    batch: split\n    on_mismatch: run", false, "batch: can't be split: the body's digest"},
		{"B13 mismatch run", "key: {json: /id}\n    each: /events\n    on_mismatch: run", false, "on_mismatch: run can't stand beside each"},
		{"mismatch refused", "key: {json: /id}\n    each: /events\n    on_mismatch: reject", false, "on_mismatch: reject can't stand beside each"},
		{"a witness", "key: {json: /id}\n    each: /events\n    on_unknown: witness\n    witness: {with: {e: {json: /events/0/id}}, http: \"http://127.0.0.1:1/{e}\"}", false, ""},
		{"a witness, and several arrays", "key: {json: /id}\n    each: /entry/*/changes\n    on_unknown: witness\n    witness: {with: {e: {json: /entry/0/changes/0/id}}, http: \"http://127.0.0.1:1/{e}\"}", false, "on_unknown: witness can't be asked about one event of such a batch alone"},
		{"a guard", "key: {json: /id}\n    each: /events\n    secondary_key: {digest: body}", false, "secondary_key: can't stand beside each"},
	} {
		t.Run(c.name, func(t *testing.T) {
			config, err := Load(writeConfig(t, route+c.more+"\n"))
			switch {
			case c.problem == "" && err != nil:
				t.Fatal(err)
			case c.problem != "":
				if err == nil || !strings.Contains(err.Error(), "routes.shop."+c.problem) {
					t.Fatalf("got %v, want a fault: %s", err, c.problem)
				}
				return
			}
			if got := config.Routes[0].SplitBatches; got != c.split {
				t.Errorf("split: %v", got)
			}
		})
	}
}

// TestOneItem: who takes one item's key for the delivery's is told.
func TestOneItem(t *testing.T) {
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
		t.Run("N09 "+key, func(t *testing.T) {
			c, err := Load(writeConfig(t, route+key+"\n"))
			if err != nil {
				t.Fatal(err)
			}
			got := strings.Join(c.Warnings, "\n")
			if (each != "") != strings.Contains(got, "is read from one item of an array") || !strings.Contains(got, each) {
				t.Errorf("warnings %q, want one that says each: %s", got, each)
			}
		})
	}
}

// A route's own key is read from the whole delivery, also where the preset knows batches.
func TestOwnKeyOfBatches(t *testing.T) {
	const route = "upstream: http://127.0.0.1:8000\nstate_dir: /srv\nroutes:\n  shop: {path: /hook, mode: observe, verify: none, provider: %s}\n"
	for more, want := range map[string]string{
		`hubspot, key: {json: /eventId}`:             `say each: "#"`,
		`xero, key: {first: [{json: /resourceId}]}`:  `say each: "/events"`,
		`salesforce, key: {xml: /Id}`:                `say each: "xml:/Envelope/Body/notifications/Notification"`,
		`hubspot, key: {json: /eventId}, each: "#"`:  "",
		`xero, key: {json: /entropy}, each: ""`:      "",
		`hubspot, key: [{const: a}, {digest: body}]`: "",
		`hubspot`: "",
	} {
		c, err := Load(writeConfig(t, fmt.Sprintf(route, more)))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(c.Warnings); strings.Contains(got, "say each") != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%s: warned %s, want %q", more, got, want)
		}
	}
	t.Run("with the preset's each, one object is a batch as the preset says", func(t *testing.T) {
		preset := &provider.Preset{Each: "#", Single: true}
		spec := routeSpec{Key: []keyextract.Selector{{JSON: "/id"}}, Each: new("#")}
		if rules := new(loader).compileRules("routes.shop", spec, preset, policy{}, &Route{}); !rules.Single {
			t.Error("single is dropped")
		}
	})
}
