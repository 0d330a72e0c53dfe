package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// configure replaces the fixture's inbox route with an ordinary one, and adds settings.
func (f undoFixture) configure(secret, more string) {
	file := filepath.Join(f.system, "oncegate.yaml")
	writeFile(f.T, file, "upstream: http://127.0.0.1:1\nstate_dir: "+f.system+
		"\nroutes:\n  stripe:\n    path: /hook\n    provider: stripe\n    secrets: "+secret+"\n"+more)
	writeFile(f.T, filepath.Join(f.system, "init.json"), `{"name": "shop.example", "dir": "/nonexistent", "files": {"`+file+`": {}}}`)
}

func TestFailedEmergencyStopNamesUndo(t *testing.T) {
	const secret = "whsec_of_these_tests_only"
	for name, c := range map[string]struct {
		secret, more, env, flags string
		code                     int
	}{
		"a renamed variable":     {secret: "${RENAMED}", code: exitConfig},
		"a typo":                 {secret: secret, more: "mdoe: [", code: exitConfig},
		"a malformed env file":   {secret: secret, env: "A=two words", code: exitFailed},
		"a missing agent key":    {secret: secret, more: "    agent: track\nagent_key_file: /nonexistent", code: exitConfig},
		"a deleted channel":      {secret: secret, more: "notify: file:/nonexistent", code: exitConfig},
		"a moved folder":         {secret: secret, flags: " --php /nonexistent", code: exitFailed},
		"the restart is refused": {secret: secret, code: exitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			f := newUndoFixture(t)
			f.configure(c.secret, c.more)
			writeFile(t, filepath.Join(f.system, "env"), c.env)
			writeFile(t, filepath.Join(f.system, "systemctl"), "#!/bin/sh\ntest $1 != restart")
			f.do("init --mode off --apply"+c.flags, c.code, "run: oncegate undo\n")
			f.do("undo", exitOK, "Webhooks go straight to the app again")
		})
	}
	t.Run("several sites", func(t *testing.T) {
		f := newUndoFixture(t)
		f.configure("${RENAMED}", "")
		blog := filepath.Join(f.system, "sites", "blog.example")
		if err := os.MkdirAll(blog, 0o700); err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(blog, "init.json"), `{"name": "blog.example"}`)
		f.do("init --mode off --apply --site shop.example", exitConfig, "run: oncegate undo --site shop.example\n")
	})
}

func TestStatusNamesTheModeOfAFailingRoute(t *testing.T) {
	f := newUndoFixture(t)
	f.putDead("stripe")
	for mode, want := range map[string]bool{"off": true, "observe": true, "enforce": false} {
		f.configure("whsec_of_these_tests_only", "mode: "+mode)
		if out := f.do("status", exitFailed, "failing"); strings.Contains(out, "The mode is "+mode) != want {
			t.Errorf("mode %s: status prints:\n%s", mode, out)
		}
	}
}
