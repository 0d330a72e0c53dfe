package setup

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"oncegate/config"
)

func (f fixture) configText(t *testing.T) string {
	file, err := read(f.configFile())
	must(t, err)
	return file.Text
}

// apply plans init's changes for the app in folder, and writes the planned files.
func (f fixture) apply(t *testing.T, folder string, o Options) *Plan {
	t.Helper()
	p, output := f.plan(t, folder, o)
	if p.Config == nil {
		t.Fatalf("planning failed:\n%s", output)
	}
	f.writeFiles(t, p)
	return p
}

func TestModeChangesKeepEditsAndRestoreRouteModes(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", "SHOPIFY_API_SECRET=5d41402abc4b2a76b9719d911017c592\n")
	f.apply(t, "current", Options{Routes: []string{"shopify=/shopify"}})
	edited := "# mode: mine\n\n" + f.configText(t) + "\n  new: {path: /new, provider: stripe, secrets: whsec_of_these_tests_only, mode: observe}   # not yet\n"
	f.write(t, "etc/oncegate.yaml", edited)
	for _, step := range []struct {
		mode config.Mode
		want string
	}{{"enforce", "inbox observe"}, {"off", "off off"}, {"off", "off off"}, {"enforce", "inbox observe"}, {"off", "off off"}, {"observe", "observe observe"}} {
		routes := f.apply(t, "current", Options{Mode: step.mode}).Config.Routes
		if got := routes[0].ModeName() + " " + routes[1].ModeName(); got != step.want {
			t.Errorf("after --mode %s, the routes are %s, want %s", step.mode, got, step.want)
		}
	}
	if got := f.configText(t); got != edited {
		t.Errorf("the file changed from\n%s\nto\n%s", edited, got)
	}
}

func TestEmergencyStopEditsAFileThatWindowsSaved(t *testing.T) {
	for name, save := range map[string]encoding.Encoding{"UTF-8": unicode.UTF8BOM, "UTF-16": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, mainSite+"}")
			f.apply(t, "current", Options{})
			saved, err := save.NewEncoder().String("mode: observe\n" + strings.Replace(f.configText(t), "\nmode:", "\n# mode:", 1))
			must(t, err)
			f.write(t, "etc/oncegate.yaml", saved)
			if got := f.apply(t, "current", Options{Mode: config.ModeOff}).Config.Routes[0].ModeName(); got != "off" {
				t.Errorf("got the mode %s, want off", got)
			}
		})
	}
}

func TestEditedTopLevelModeWarnsAboutRoutesLeftBehind(t *testing.T) {
	const warning = "the top-level mode does not apply"
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", "SHOPIFY_API_SECRET=5d41402abc4b2a76b9719d911017c592\n")
	f.apply(t, "current", Options{Routes: []string{"shopify=/shopify"}})
	check := func(o Options, want bool) {
		t.Helper()
		if _, output := f.plan(t, "current", o); strings.Contains(output, warning) != want {
			t.Errorf("want a warning: %t; got:\n%s", want, output)
		}
	}
	check(Options{}, false)
	f.write(t, "etc/oncegate.yaml", strings.Replace(f.configText(t), "\nmode: observe", "\nmode: enforce", 1))
	check(Options{}, true)
	check(Options{Mode: config.ModeEnforce}, false)
}

func TestSwitchingOffDoesNotCountAsAnEdit(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.apply(t, "current", Options{})
	f.apply(t, "current", Options{Mode: config.ModeOff})
	if p := f.apply(t, "current", Options{Mode: config.ModeEnforce, Routes: []string{"stripe=/more"}}); len(p.NewlyEnforced) != 2 {
		t.Errorf("newly enforced routes: %v, want two", p.NewlyEnforced)
	}
}

func TestSetSettingChangesOnlyTheValue(t *testing.T) {
	for _, c := range []struct{ text, path, want string }{
		{"mode:   'a'  # a\n", "mode", "mode:   off  # a\n"},
		{"a: 1\r\nmode: \"a\"\r\n", "mode", "a: 1\r\nmode: off\r\n"},
		{"mode: ${MODE}", "mode", "mode: off"},
		{"---\n# a\na: 1\n", "mode", "---\n# a\nmode: off\na: 1\n"},
		{"a: {é: ü, mode: a}", "a mode", "a: {é: ü, mode: off}"},
		{"a: {b: 1}", "a mode", "a: {mode: off, b: 1}"},
		{"a:\n   b: 1\n", "a mode", "a:\n   mode: off\n   b: 1\n"},
		{"mode: >-\n  a\n", "mode", ""},
	} {
		if got, err := setSetting(c.text, "off", strings.Fields(c.path)...); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%q became %q, %v; want %q", c.text, got, err, c.want)
		}
	}
}
