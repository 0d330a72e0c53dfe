package configfile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/provider"
)

// presetRoute returns a configuration with one route for the preset. Its secret may not have
// the format that the preset requires.
func presetRoute(p *provider.Preset, more string) string {
	text := "state_dir: /srv\nupstream: http://127.0.0.1:8000\npublic_url: https://shop.example\nroutes:\n  shop:\n    path: /hook\n    provider: " + p.Name + "\n" + more
	if needsSecret(p.Verify) {
		text += "    secrets: user:s3cret\n"
	}
	if p.CallerRequired {
		text += "    caller: {header: Authorization}\n"
	}
	if len(p.Params) > 0 {
		text += "    params:\n"
	}
	for _, name := range slices.Sorted(maps.Keys(p.Params)) {
		text += fmt.Sprintf("      %s: %q\n", name, p.Params[name].Example)
	}
	return text
}

// Every preset must compile to a route. Errors about the dummy secret are ignored.
func TestEveryPreset(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range presets {
		t.Run(p.Name, func(t *testing.T) {
			c, err := Load(writeConfig(t, presetRoute(p, "")))
			var errs strictyaml.Errors
			errors.As(err, &errs)
			for _, f := range errs {
				if f.Field != "routes.shop.secrets" && !strings.HasPrefix(f.Field, "routes.shop.verify") {
					t.Errorf("got an error that is not about the secret or the signature: %s", f)
				}
			}
			if err != nil {
				return
			}
			r := c.Routes[0]
			if r.ModeName() != p.Mode {
				t.Errorf("mode = %s, want %s", r.ModeName(), p.Mode)
			}
			if len(r.Handshakes) != len(p.Handshakes) {
				t.Errorf("got %d handshakes, want %d", len(r.Handshakes), len(p.Handshakes))
			}
			if !slices.Equal(r.Methods, p.Methods) {
				t.Errorf("methods = %v, want %v", r.Methods, p.Methods)
			}
			if r.NeverRetries != p.Retries.Never {
				t.Errorf("NeverRetries = %v, want %v", r.NeverRetries, p.Retries.Never)
			}
			if p.Mode == "observe" && !strings.Contains(strings.Join(c.Warnings, "\n"), "defaults to mode: observe") {
				t.Errorf("got warnings %q, want one about observe mode", c.Warnings)
			}
		})
	}
}

func TestObservedPreset(t *testing.T) {
	p, err := provider.Get("peach-links")
	if err != nil {
		t.Fatal(err)
	}
	for more, want := range map[string]config.Mode{"": config.ModeObserve, "    mode: off\n": config.ModeOff, "    mode: enforce\n    verify: none\n    key: {form: id}\n": config.ModeEnforce} {
		c, err := Load(writeConfig(t, presetRoute(p, more)))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Routes[0].Mode(); got != want {
			t.Errorf("%q: %s, want %s", more, got, want)
		}
	}
	c, err := Load(writeConfig(t, presetRoute(p, "    mode: enforce\n    key: {form: id}\n")))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(strings.Join(c.Warnings, "\n"), "deliveries are not verified") {
		t.Errorf("got warnings %q, want one about missing verification", c.Warnings)
	}
}

func TestParams(t *testing.T) {
	for _, c := range []struct {
		param provider.Param
		text  string
		want  bool
	}{
		{provider.Param{}, "x", true},
		{provider.Param{}, " ", false},
		{provider.Param{Pattern: "a|b"}, "b", true},
		{provider.Param{Pattern: "a|b"}, "ab", false},
		{provider.Param{Type: "url"}, "https://shop.example/x", true},
		{provider.Param{Type: "url"}, "shop.example", false},
		{provider.Param{Type: "email"}, "me@shop.example", true},
		{provider.Param{Type: "email"}, "Me <me@shop.example>", false},
		{provider.Param{Type: "uuid"}, "123e4567-e89b-12d3-a456-426614174000", true},
		{provider.Param{Type: "uuid"}, "123e4567", false},
	} {
		if got := validParam(c.param, c.text); got != c.want {
			t.Errorf("validParam(%+v, %q) = %v", c.param, c.text, got)
		}
	}
	preset := &provider.Preset{Params: map[string]provider.Param{
		"needed": {Required: true, Description: "what is needed"}, "chosen": {Default: "usual"}, "free": {}, "shaped": {Pattern: "[0-9]+", Description: "digits"},
	}}
	l := &loader{}
	got := l.params("r", routeSpec{Params: map[string]string{"shaped": "x", "other": "y"}}, preset)
	if got["chosen"] != "usual" || len(got) != 3 {
		t.Errorf("got %v, want the two given parameters and the default for chosen", got)
	}
	want := "r.params.other: is not a parameter of this provider; its parameters are chosen, free, needed, shaped\n" +
		"r.params.shaped: has an invalid value; expected: digits\nr.params.needed: is missing: what is needed"
	if l.errs.Error() != want {
		t.Errorf("got:\n%s\nwant:\n%s", l.errs, want)
	}
}
